#include "server/cluster/raft/libraft.h"

#include <fmt/core.h>

#include <string>
#include <string_view>

#ifdef HF_WITH_LIBRAFT

#include <dlfcn.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <type_traits>

#include "holdfast/check.h"

// The library's header is written for C alone. Its static assertions define types inside sizeof.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wpragmas"
#pragma GCC diagnostic ignored "-Wunknown-warning-option"
#pragma GCC diagnostic ignored "-Wkeyword-macro"
extern "C" {
#define static_assert(...)  // NOLINT
#include <raft.h>
#undef static_assert
}
#pragma GCC diagnostic pop

#endif

namespace holdfast::cluster {
namespace {

std::unexpected<Error> LibraftMissing(std::string_view reason) {
  return MakeError(ErrorCode::kUnsupported,
                   fmt::format("a cluster needs libraft 0.22.1, but {}. On Debian 12, install the "
                               "packages libraft0 and libraft-dev from bookworm-backports",
                               reason));
}

}  // namespace

#ifndef HF_WITH_LIBRAFT

Status CheckLibraft() { return LibraftMissing("this program was built without it"); }

Result<std::unique_ptr<RaftCore>> RaftCore::Create(const CoreOptions& /*options*/) {
  return std::unexpected(CheckLibraft().error());
}

#else

namespace {

// This many entries may be on their way to one follower.
constexpr unsigned kMostEntriesInFlight = 512;
// The versions of libraft's messages that have all of their fields.
constexpr unsigned char kVoteVersion = 2;
constexpr unsigned char kResultVersion = 2;
constexpr char kNoAddress[] = "";

// The library's functions. It is never unloaded.
struct Functions {
  decltype(&raft_init) init = nullptr;
  decltype(&raft_close) close = nullptr;
  decltype(&raft_seed) seed = nullptr;
  decltype(&raft_step) step = nullptr;
  decltype(&raft_timeout) timeout = nullptr;
  decltype(&raft_match_index) match_index = nullptr;
  decltype(&raft_transferee) transferee = nullptr;
  decltype(&raft_set_election_timeout) set_election_timeout = nullptr;
  decltype(&raft_set_heartbeat_timeout) set_heartbeat_timeout = nullptr;
  decltype(&raft_set_install_snapshot_timeout) set_install_snapshot_timeout = nullptr;
  decltype(&raft_set_pre_vote) set_pre_vote = nullptr;
  decltype(&raft_set_max_inflight_entries) set_max_inflight_entries = nullptr;
  decltype(&raft_configuration_init) configuration_init = nullptr;
  decltype(&raft_configuration_add) configuration_add = nullptr;
  decltype(&raft_configuration_encode) configuration_encode = nullptr;
  decltype(&raft_configuration_close) configuration_close = nullptr;
  decltype(&raft_malloc) allocate = nullptr;
  decltype(&raft_free) release = nullptr;
  decltype(&raft_strerror) error_text = nullptr;
};

// The option --disable-v0 of the library's build changes the layout of its structures.
bool HasLayoutOfHeader(const Functions& functions) {
  std::vector<raft> room(2);  // The library's structure may be the larger one.
  raft* instance = room.data();
  if (functions.init(instance, nullptr, nullptr, 1, kNoAddress) != 0) return false;
  const bool matches = instance->id == 1;
  functions.close(instance, nullptr);
  return matches;
}

// The library exports no version number. Version 0.22.0 has the same file name and functions, but
// takes the event RAFT_RECEIVE for another one, and so does not answer a message.
bool AnswersMessages(const Functions& functions) {
  const auto instance = std::make_unique<raft>();
  if (functions.init(instance.get(), nullptr, nullptr, 1, kNoAddress) != 0) return false;
  instance->tracer = nullptr;
  // NOLINTNEXTLINE(bugprone-invalid-enum-default-initialization): the type is set before use.
  raft_message message{};
  message.type = RAFT_REQUEST_VOTE;
  message.server_id = 2;
  message.server_address = kNoAddress;
  message.request_vote.term = 1;
  message.request_vote.pre_vote = true;
  // NOLINTNEXTLINE(bugprone-invalid-enum-default-initialization): the type is set before use.
  raft_event event{};
  event.type = RAFT_RECEIVE;
  event.receive.message = &message;
  raft_update update{};
  const bool answers =
      functions.step(instance.get(), &event, &update) == 0 && update.messages.n == 1;
  functions.close(instance.get(), nullptr);
  return answers;
}

// LibraftCore relies on the library to keep a configuration that it is given, and to return the
// caller's own array of entries. The library's source after the release 0.22.1 copies both, but has
// the same version number.
bool KeepsItsArguments(const Functions& functions) {
  const auto instance = std::make_unique<raft>();
  if (functions.init(instance.get(), nullptr, nullptr, 1, kNoAddress) != 0) return false;
  instance->tracer = nullptr;
  raft_snapshot_metadata snapshot{1, 1, {}, 1};
  functions.configuration_init(&snapshot.configuration);
  HF_CHECK(functions.configuration_add(&snapshot.configuration, 1, "1", RAFT_VOTER) == 0);
  // NOLINTNEXTLINE(bugprone-invalid-enum-default-initialization): the type is set before use.
  raft_event event{};
  event.type = RAFT_START;
  event.start = {1, 0, &snapshot, 2, nullptr, 0};
  raft_update update{};
  const bool leads =
      functions.step(instance.get(), &event, &update) == 0 && instance->state == RAFT_LEADER;
  bool keeps = leads && instance->configuration.servers == snapshot.configuration.servers;
  if (leads && !keeps) functions.configuration_close(&snapshot.configuration);
  raft_entry entry{instance->current_term, RAFT_COMMAND, {}, instance.get()};
  event.type = RAFT_SUBMIT;
  event.submit = {&entry, 1};
  keeps = keeps && functions.step(instance.get(), &event, &update) == 0 &&
          update.entries.batch == &entry;
  functions.close(instance.get(), nullptr);
  return keeps;
}

Result<Functions> LoadFunctions() {
  void* library = ::dlopen("libraft.so.0", RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
  if (library == nullptr) return LibraftMissing("libraft.so.0 cannot be loaded");
  bool complete = true;
  const auto find = [&]<typename Function>(Function& function, const char* name) {
    function = reinterpret_cast<Function>(::dlsym(library, name));
    complete = complete && function != nullptr;
  };
  Functions all;
  find(all.init, "raft_init");
  find(all.close, "raft_close");
  find(all.seed, "raft_seed");
  find(all.step, "raft_step");
  find(all.timeout, "raft_timeout");
  find(all.match_index, "raft_match_index");
  find(all.transferee, "raft_transferee");
  find(all.set_election_timeout, "raft_set_election_timeout");
  find(all.set_heartbeat_timeout, "raft_set_heartbeat_timeout");
  find(all.set_install_snapshot_timeout, "raft_set_install_snapshot_timeout");
  find(all.set_pre_vote, "raft_set_pre_vote");
  find(all.set_max_inflight_entries, "raft_set_max_inflight_entries");
  find(all.configuration_init, "raft_configuration_init");
  find(all.configuration_add, "raft_configuration_add");
  find(all.configuration_encode, "raft_configuration_encode");
  find(all.configuration_close, "raft_configuration_close");
  find(all.allocate, "raft_malloc");
  find(all.release, "raft_free");
  find(all.error_text, "raft_strerror");
  if (complete && !HasLayoutOfHeader(all))
    return LibraftMissing(
        "the installed library was built with other options than the one that this program was "
        "compiled for, such as --disable-v0");
  if (!complete || !AnswersMessages(all)) return LibraftMissing("the installed version is older");
  if (!KeepsItsArguments(all)) {
    return LibraftMissing(
        "the installed library behaves differently, as the source after that release does. If you "
        "build it yourself, use the tag v0.22.1");
  }
  return all;
}

const Result<Functions>& LoadedFunctions() {
  // It is never destroyed, because a node may be used while the process exits.
  // NOLINTNEXTLINE(readability-identifier-naming): the reference is to a constant.
  static const Result<Functions>& kFunctions = *new Result<Functions>(LoadFunctions());
  return kFunctions;
}

// These fill in one of libraft's messages, except for the entries of AppendEntries.
void Translate(const AppendEntries& from, raft_message& to) {
  to.type = RAFT_APPEND_ENTRIES;
  to.append_entries.term = from.term;
  to.append_entries.prev_log_index = from.previous_index;
  to.append_entries.prev_log_term = from.previous_term;
  to.append_entries.leader_commit = from.commit_index;
}

void Translate(const AppendResult& from, raft_message& to) {
  to.type = RAFT_APPEND_ENTRIES_RESULT;
  to.append_entries_result = {kResultVersion,  from.term, from.rejected_index,
                              from.last_index, 0,         0};
}

void Translate(const RequestVote& from, raft_message& to) {
  to.type = RAFT_REQUEST_VOTE;
  to.request_vote = {kVoteVersion,    from.term,      to.server_id,
                     from.last_index, from.last_term, from.disrupts_leader,
                     from.pre_vote};
}

void Translate(const VoteResult& from, raft_message& to) {
  to.type = RAFT_REQUEST_VOTE_RESULT;
  to.request_vote_result = {kVoteVersion, from.term, from.granted, from.pre_vote, 0, 0};
}

void Translate(const TimeoutNow& from, raft_message& to) {
  to.type = RAFT_TIMEOUT_NOW;
  to.timeout_now = {0, from.term, from.last_index, from.last_term};
}

std::variant<Message, EntryRange, SnapshotNeeded> TranslateBack(const raft_message& message,
                                                                uint64_t own_term) {
  switch (message.type) {
    case RAFT_APPEND_ENTRIES: {
      const raft_append_entries& append = message.append_entries;
      return EntryRange{append.prev_log_index, append.prev_log_term,
                        append.prev_log_index + append.n_entries};
    }
    case RAFT_APPEND_ENTRIES_RESULT: {
      const raft_append_entries_result& result = message.append_entries_result;
      return AppendResult{result.term, result.rejected, result.last_log_index};
    }
    case RAFT_REQUEST_VOTE: {
      const raft_request_vote& request = message.request_vote;
      return RequestVote{request.term, request.last_log_index, request.last_log_term,
                         request.pre_vote, request.disrupt_leader};
    }
    case RAFT_REQUEST_VOTE_RESULT: {
      // The library answers a pre-vote with the candidate's term. A candidate with the longest log
      // and an old term would then never learn why it is refused, and nobody could be elected.
      const raft_request_vote_result& result = message.request_vote_result;
      const uint64_t term =
          result.vote_granted ? result.term : std::max<uint64_t>(result.term, own_term);
      return VoteResult{term, result.vote_granted, result.pre_vote};
    }
    case RAFT_TIMEOUT_NOW:
      return TimeoutNow{message.timeout_now.term, message.timeout_now.last_log_index,
                        message.timeout_now.last_log_term};
    case RAFT_INSTALL_SNAPSHOT:
      break;
  }
  return SnapshotNeeded{};
}

class LibraftCore final : public RaftCore {
 public:
  LibraftCore(const Functions& functions, const CoreOptions& options) : library_(functions) {
    HF_CHECK(library_.init(&raft_, nullptr, nullptr, options.id, kNoAddress) == 0);
    raft_.tracer = nullptr;  // The default tracer formats into a buffer that all threads share.
    library_.seed(&raft_, options.seed);
    library_.set_election_timeout(&raft_, options.election_timeout_ms);
    library_.set_heartbeat_timeout(&raft_, options.heartbeat_ms);
    // After a newer checkpoint the library ignores a follower until this time has passed. Another
    // offer does no harm to a transfer that is under way.
    library_.set_install_snapshot_timeout(&raft_, options.election_timeout_ms);
    library_.set_pre_vote(&raft_, true);
    library_.set_max_inflight_entries(&raft_, kMostEntriesInFlight);
  }
  ~LibraftCore() override { library_.close(&raft_, nullptr); }
  LibraftCore(const LibraftCore&) = delete;
  LibraftCore& operator=(const LibraftCore&) = delete;

  void SetTime(uint64_t now_ms) override {
    HF_CHECK(now_ms >= now_ms_);
    now_ms_ = now_ms;
  }

  Result<CoreUpdate> Start(const Vote& vote, const RaftLog& log, uint64_t snapshot_index,
                           bool may_lead) override {
    const uint64_t base = LastIndexWithoutTerm(log);
    HF_CHECK(log.base_index() <= snapshot_index && snapshot_index <= log.last_index());
    std::vector<raft_entry> entries(log.last_index() - base);
    for (size_t i = 0; i < entries.size(); ++i)
      entries[i] = {log.TermOf(base + 1 + i), RAFT_COMMAND, {}, nullptr};
    // The library looks only at the newest two members notes after the snapshot.
    std::string notes[2];
    uint64_t index = log.last_index();
    for (size_t i = 0; i < std::size(notes) && index > snapshot_index; ++i) {
      const MembersEntry note = log.MembersAt(index);
      if (note.index <= snapshot_index) break;
      notes[i] = Encode(note.members);
      entries[note.index - base - 1].type = RAFT_CHANGE;
      entries[note.index - base - 1].buf = {notes[i].data(), notes[i].size()};
      index = note.index - 1;
    }
    raft_snapshot_metadata metadata{};
    if (snapshot_index != 0) metadata = MetadataAt(snapshot_index, log);
    raft_event event = NewEvent(RAFT_START);
    event.start = {vote.term, vote.voted_for, snapshot_index != 0 ? &metadata : nullptr,
                   base + 1,  entries.data(), static_cast<unsigned>(entries.size())};
    // The library does not elect a node that it takes for no member.
    const raft_id id = std::exchange(raft_.id, may_lead ? raft_.id : ~raft_.id);
    Result<CoreUpdate> update = Step(event);
    raft_.id = id;
    return update;
  }

  Result<CoreUpdate> Receive(NodeId from, const Message& message) override {
    // NOLINTNEXTLINE(bugprone-invalid-enum-default-initialization): the type is set before use.
    raft_message translated{};
    translated.server_id = from;
    translated.server_address = kNoAddress;
    std::visit(
        [&translated](const auto& content) {
          if constexpr (requires { Translate(content, translated); })
            Translate(content, translated);
        },
        message);
    HF_CHECK(translated.type >= RAFT_APPEND_ENTRIES);
    raft_event event = NewEvent(RAFT_RECEIVE);
    event.receive.message = &translated;
    if (translated.type == RAFT_REQUEST_VOTE) return StepAsVoter(event);
    const auto* append = std::get_if<AppendEntries>(&message);
    if (append == nullptr || append->entries.empty()) return Step(event);
    // The library frees this block unless it asks for the entries to be stored.
    void* block = library_.allocate(1);
    HF_CHECK(block != nullptr);
    DescribeEntries(append->entries, block);
    translated.append_entries.entries = entries_.data();
    translated.append_entries.n_entries = static_cast<unsigned>(entries_.size());
    Result<CoreUpdate> update = Step(event);
    if (update && update->entry_count > 0) library_.release(block);
    return update;
  }

  // The library asks for pre-votes only before a candidate's first election. A candidate that is
  // cut off after that would keep raising its term, and depose the leader when it returns.
  Result<CoreUpdate> Timeout() override {
    if (state() == RaftState::kCandidate && now_ms_ >= timeout_ms()) {
      raft_.candidate_state.in_pre_vote = true;
      raft_.candidate_state.disrupt_leader = false;
    }
    raft_event event = NewEvent(RAFT_TIMEOUT);
    return Step(event);
  }

  Result<CoreUpdate> Persisted(uint64_t index) override {
    HF_CHECK(index > persisted_index() && state() != RaftState::kCandidate);
    raft_event event = NewEvent(RAFT_PERSISTED_ENTRIES);
    event.persisted_entries.index = index;
    return Step(event);
  }

  Result<CoreUpdate> CommitMembers(const Members& members) override {
    HF_CHECK(uncommitted_members_index() != 0);
    raft_event event = NewEvent(RAFT_CONFIGURATION);
    event.configuration = {uncommitted_members_index(), NewConfiguration(members)};
    return Step(event);
  }

  Result<CoreUpdate> Snapshot(uint64_t index, const RaftLog& log) override {
    HF_CHECK(index >= raft_.trail.snapshot.index && index >= log.base_index());
    // The library forgets entries only at a snapshot, and asserts that its index is a new one.
    if (index == raft_.trail.snapshot.index) {
      HF_CHECK(index > log.base_index());
      --raft_.trail.snapshot.index;
    }
    raft_event event = NewEvent(RAFT_SNAPSHOT);
    event.snapshot = {MetadataAt(index, log),
                      static_cast<unsigned>(index - LastIndexWithoutTerm(log))};
    return Step(event);
  }

  Result<CoreUpdate> Submit(const Entry& entry) override {
    HF_CHECK(state() == RaftState::kLeader && !transferring() && entry.term == raft_.current_term);
    DescribeEntries({&entry, 1}, this);  // The library only requires a block that is not null.
    HF_CHECK(entries_[0].type != RAFT_CHANGE || uncommitted_members_index() == 0);
    raft_event event = NewEvent(RAFT_SUBMIT);
    event.submit = {entries_.data(), 1};
    return Step(event);
  }

  Result<CoreUpdate> Transfer(NodeId to) override {
    HF_CHECK(state() == RaftState::kLeader && !transferring() && to != raft_.id);
    raft_event event = NewEvent(RAFT_TRANSFER);
    event.transfer.server_id = to;
    return Step(event);
  }

  RaftState state() const override {
    if (raft_.state == RAFT_LEADER) return RaftState::kLeader;
    return raft_.state == RAFT_CANDIDATE ? RaftState::kCandidate : RaftState::kFollower;
  }
  Vote vote() const override { return {raft_.current_term, raft_.voted_for}; }
  uint64_t commit_index() const override { return raft_.commit_index; }
  uint64_t persisted_index() const override { return raft_.last_stored; }
  uint64_t uncommitted_members_index() const override {
    return raft_.configuration_uncommitted_index;
  }
  uint64_t timeout_ms() const override { return library_.timeout(&raft_); }
  uint64_t leader_match_index() const override {
    return state() == RaftState::kFollower ? raft_.follower_state.match : 0;
  }
  uint64_t MatchIndex(NodeId id) const override {
    raft_index index = 0;
    return library_.match_index(&raft_, id, &index) == 0 ? index : 0;
  }
  bool transferring() const override { return library_.transferee(&raft_) != 0; }

 private:
  raft_event NewEvent(raft_event_type type) const {
    // NOLINTNEXTLINE(bugprone-invalid-enum-default-initialization): the type is set before use.
    raft_event event{};
    event.time = now_ms_;
    event.type = type;
    return event;
  }

  // The library takes ownership of the result when it is passed in an event. It demands distinct
  // addresses, which it never uses.
  raft_configuration NewConfiguration(const Members& members) const {
    raft_configuration configuration{};
    library_.configuration_init(&configuration);
    for (const Member& member : members.list) {
      const int added =
          library_.configuration_add(&configuration, member.id, std::to_string(member.id).c_str(),
                                     member.votes ? RAFT_VOTER : RAFT_STANDBY);
      HF_CHECK(added == 0);
    }
    return configuration;
  }

  std::string Encode(const Members& members) const {
    raft_configuration configuration = NewConfiguration(members);
    raft_buffer buffer{};
    HF_CHECK(library_.configuration_encode(&configuration, &buffer) == 0);
    std::string bytes(static_cast<const char*>(buffer.base), buffer.len);
    library_.release(buffer.base);
    library_.configuration_close(&configuration);
    return bytes;
  }

  raft_snapshot_metadata MetadataAt(uint64_t index, const RaftLog& log) const {
    const MembersEntry note = log.MembersAt(index);
    HF_CHECK(log.TermOf(index) != 0 && note.index != 0);
    return {index, log.TermOf(index), NewConfiguration(note.members), note.index};
  }

  // The library would give a members note that is not the first entry a wrong index.
  void DescribeEntries(std::span<const Entry> entries, void* block) {
    entries_.clear();
    for (const Entry& entry : entries) {
      raft_entry& described = entries_.emplace_back(entry.term, RAFT_COMMAND, raft_buffer{}, block);
      if (KindOf(entry.payload) != EntryKind::kMembers) continue;
      const Result<Members> members = ParseMembersNote(entry.payload);
      HF_CHECK(entries_.size() == 1 && members.has_value());
      encoded_members_ = Encode(*members);
      described.type = RAFT_CHANGE;
      described.buf = {encoded_members_.data(), encoded_members_.size()};
    }
  }

  // Raft requires a member to vote even if it has not yet stored the note that made it a voter.
  // The library refuses that, and a cluster that needs this vote would never elect a leader again.
  Result<CoreUpdate> StepAsVoter(raft_event& event) {
    const std::span servers(raft_.configuration.servers, raft_.configuration.n);
    const auto self = std::ranges::find(servers, raft_.id, &raft_server::id);
    if (self == servers.end()) return Step(event);
    const int role = std::exchange(self->role, RAFT_VOTER);
    Result<CoreUpdate> update = Step(event);
    self->role = role;
    return update;
  }

  Result<CoreUpdate> Step(raft_event& event) {
    raft_update update{};
    if (const int failed = library_.step(&raft_, &event, &update); failed != 0) {
      return MakeError(ErrorCode::kCorruption,
                       fmt::format("the cluster's log contradicts this node's (libraft: {})",
                                   library_.error_text(failed)));
    }
    HF_CHECK((update.flags & (RAFT_UPDATE_SNAPSHOT)) == 0);
    CoreUpdate result;
    if ((update.flags & (RAFT_UPDATE_ENTRIES)) != 0) {
      result.first_index = update.entries.index;
      result.adds_barrier = update.entries.batch == &raft_.barrier;
      result.entry_count = result.adds_barrier ? 0 : update.entries.n;
      if (result.adds_barrier) library_.release(raft_.barrier.batch);
    }
    for (const raft_message& message : std::span(update.messages.batch, update.messages.n))
      result.messages.emplace_back(message.server_id, TranslateBack(message, raft_.current_term));
    return result;
  }

  const Functions& library_;
  raft raft_{};
  uint64_t now_ms_ = 0;
  std::vector<raft_entry> entries_;  // These two hold the arguments of the current step.
  std::string encoded_members_;
};

}  // namespace

Status CheckLibraft() {
  if (!LoadedFunctions()) return std::unexpected(LoadedFunctions().error());
  return {};
}

Result<std::unique_ptr<RaftCore>> RaftCore::Create(const CoreOptions& options) {
  HF_TRY_STATUS(CheckLibraft());
  return std::make_unique<LibraftCore>(*LoadedFunctions(), options);
}

#endif

}  // namespace holdfast::cluster
