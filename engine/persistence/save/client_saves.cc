#include "engine/persistence/save/client_saves.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/config/config.h"
#include "engine/config/config_table.h"
#include "engine/config/storage_rules.h"
#include "engine/core/core.h"
#include "engine/core/primary_position.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/disk/disk_limit.h"
#include "engine/persistence/disk/disk_meter.h"
#include "engine/persistence/save/dump_file.h"
#include "engine/persistence/save/rdb_image_writer.h"
#include "engine/persistence/save/save_scheduler.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {
namespace {

constexpr std::string_view kDumpIsNotRenewed =
    "it is out of date. With 'redis-compatible yes', SAVE, BGSAVE and explicit 'save' rules keep "
    "it "
    "current";

// Fails a write that would make a cache delete keys. The store's own files may grow meanwhile, so
// each measurement covers only half of the room that it finds. A file that no client has asked for
// must not cost a write or the history either, so it leaves as much room as it takes.
class FileBesideStore final : public File {
 public:
  FileBesideStore(File& file, DiskLimit& disk, bool is_optional)
      : file_(file), disk_(disk), is_optional_(is_optional) {}

  Status WriteAt(uint64_t offset, std::span<const std::string_view> parts) override {
    uint64_t bytes = 0;
    for (const std::string_view part : parts) bytes += part.size();
    if (bytes > granted_bytes_)
      granted_bytes_ = std::max(HF_TRY(FindRoom(offset, bytes)) / 2, bytes);
    granted_bytes_ -= bytes;
    return file_.WriteAt(offset, parts);
  }
  Result<size_t> ReadAt(uint64_t offset, std::span<char> buffer) override {
    return file_.ReadAt(offset, buffer);
  }
  Status Sync() override { return file_.Sync(); }
  Status Truncate(uint64_t size) override { return file_.Truncate(size); }
  Result<uint64_t> Size() override { return file_.Size(); }

 private:
  Result<uint64_t> FindRoom(uint64_t offset, uint64_t bytes) {
    if (!is_optional_) return disk_.CheckRoomBesideStore(bytes, "the RDB file");
    disk_.meter().Measure();
    const DiskLedger ledger = disk_.Ledger();
    const uint64_t room = ledger.ForOtherFiles();
    const uint64_t kept = ledger.usage().history + offset;
    if (room >= kept + 2 * bytes) return (room - kept) / 2;
    return MakeError(ErrorCode::kNoSpace, "the volume has too little room for a new file");
  }

  File& file_;
  DiskLimit& disk_;
  const bool is_optional_;
  uint64_t granted_bytes_ = 0;
};

}  // namespace

ClientSaves::ClientSaves(Core& core, const DataDirectory& directory, SaveScheduler& scheduler,
                         RdbImageWriter& images, DumpFile& dump, DiskLimit& disk)
    : core_(core),
      directory_(directory),
      scheduler_(scheduler),
      images_(images),
      dump_(dump),
      disk_(disk),
      last_save_ms_(scheduler.last_save_ms()) {}

bool ClientSaves::WritesDump() const {
  return !core_.in_memory() && config::WritesDump(core_.config());
}

bool ClientSaves::CanSaveOwnFiles() const {
  return directory_.has_tier() || core_.log().active() != nullptr;
}

// The snapshots in a private folder do not survive, so they are no save by themselves.
bool ClientSaves::InvolvesDump() const {
  return WritesDump() || directory_.is_private() || (dump_.is_known() && CanSaveOwnFiles());
}

// A file that the store has written is one that a job has asked for.
bool ClientSaves::RulesRenewDump() const {
  const config::Config& config = core_.config();
  const bool has_explicit_rules =
      config.IsSet("save") ||
      config.Text("save") != config.DefaultAt(config::RowIndex("save")).text;
  return WritesDump() && (has_explicit_rules || dump_.is_own());
}

bool ClientSaves::HasOwnCopy() const {
  return !directory_.is_private() && !scheduler_.HasUnlistedData() &&
         (directory_.has_tier() || scheduler_.SyncedPosition().has_value());
}

Status ClientSaves::StartServing() {
  return thread_.joinable() ? Status() : StartThread(thread_, [this] { Serve(); });
}

Status ClientSaves::Request(bool schedule) {
  if (core_.loading()) return MakeError(ErrorCode::kUnavailable, commands::kLoadingText);
  if (stopped_) return MakeError(ErrorCode::kUnavailable, "ERR the store is closing");
  if (!schedule && served_ < requests_)
    return MakeError(ErrorCode::kBusy, "ERR Background save already in progress");
  if (const Status started = StartServing(); !started)
    return MakeError(started.error().code, "ERR " + started.error().message);
  ++requests_;
  changed_.NotifyAll();
  return {};
}

Result<std::string> ClientSaves::Start(bool schedule) {
  if (!InvolvesDump()) return scheduler_.StartSave(schedule, SaveOrigin::kClientSave);
  const MutexLock lock(mutex_);
  HF_TRY_STATUS(Request(schedule));
  return served_ + 1 < requests_ ? "Background saving scheduled" : "Background saving started";
}

Status ClientSaves::Save(bool schedule) {
  if (!InvolvesDump()) return scheduler_.Save(SaveOrigin::kClientSave);
  const MutexLock lock(mutex_);
  HF_TRY_STATUS(Request(schedule));
  for (const uint64_t request = requests_; served_ < request;) changed_.Wait(mutex_);
  return outcome_;
}

uint64_t ClientSaves::Changes() const { return core_.statistics().Sum().changes; }

bool ClientSaves::RenewsDumpAtStop() const {
  const config::Config& config = core_.config();
  return dump_.is_known() && WritesDump() && config.Bool("redis-compatible") &&
         !config.SavePoints().empty() && core_.role() == nullptr;
}

// A write that was admitted before the pause may come too late for the first file.
void ClientSaves::RenewDump() {
  for (int attempt = 0; attempt < 2 && dump_.HasKnownFile(); ++attempt) {
    const uint64_t changes = Changes();
    {
      const MutexLock lock(mutex_);
      if (has_written_dump_ && changes_in_dump_ == changes) return;
      renews_ = true;
    }
    core_.Report(LogLevel::kNotice, "Renewing " + core_.config().Path("dbfilename"));
    if (!Save(/*schedule=*/true)) return SetAside("it is out of date, and could not be renewed");
  }
}

void ClientSaves::NoteCurrent(uint64_t changes) {
  changes_in_dump_ = changes;
  predates_start_ = false;
  has_warned_ = false;
  rules_begin_ns_ = core_.clock().MonotonicNs();
  seen_snapshot_ms_ = scheduler_.last_save_ms();
}

void ClientSaves::NoteLoaded() {
  const uint64_t changes = Changes();
  const bool had_replay = scheduler_.HasUnsavedChanges();
  DumpWatch::Activity activity;
  {
    const MutexLock lock(mutex_);
    NoteCurrent(changes);
    predates_start_ = dump_.had_own_data();
    had_replay_ = predates_start_ && had_replay;
    paid_off_ns_ = rules_begin_ns_;
    activity = ActivityOfStore(changes);
  }
  dump_.watch().Look(activity);
}

// Without a log, a change becomes a part of the data set only with the next snapshot.
DumpWatch::Activity ClientSaves::ActivityOfStore(uint64_t changes) {
  if (core_.config().Bool("appendonly")) logged_changes_ = changes;
  return {.logged_changes = logged_changes_, .last_save_ms = scheduler_.last_save_ms()};
}

// The rules count from the last RDB file, as in Redis. Snapshots have other causes too, and a store
// without a cold tier takes none.
bool ClientSaves::IsRuleDue(uint64_t changes, int64_t now_ns) const {
  constexpr int64_t kNsPerSecond = 1'000'000'000;
  const uint64_t missing = changes - std::min(changes, changes_in_dump_.value_or(changes));
  if (missing == 0 && !predates_start_) return false;
  const bool follows_snapshot = scheduler_.last_save_ms() != seen_snapshot_ms_ && !RulesRenewDump();
  const uint64_t most_missing = predates_start_ ? UINT64_MAX : missing;
  const int64_t seconds = (now_ns - rules_begin_ns_) / kNsPerSecond;
  return std::ranges::any_of(core_.config().SavePoints(), [&](const config::SavePoint& rule) {
    return follows_snapshot ||
           (std::cmp_greater_equal(most_missing, rule.changes) && seconds >= rule.seconds);
  });
}

void ClientSaves::Tick() {
  if (core_.loading() || core_.in_memory()) return;
  const uint64_t changes = Changes();
  DumpWatch::Activity activity;
  {
    const MutexLock lock(mutex_);
    if (stopped_ || !changes_in_dump_) return;
    activity = ActivityOfStore(changes);
    if (dump_.is_known() && !is_rule_due_ && served_ == requests_) {
      is_rule_due_ = IsRuleDue(changes, core_.clock().MonotonicNs()) && StartServing();
      seen_snapshot_ms_ = activity.last_save_ms;
      if (is_rule_due_) changed_.NotifyAll();
    }
  }
  dump_.watch().Look(activity);
}

// A file that is not renewed goes at the final snapshot, as at any other.
void ClientSaves::NoteClosed(bool had_own_copy) {
  const uint64_t changes = Changes();
  DumpWatch::Activity activity;
  bool is_outdated = false;
  {
    const MutexLock lock(mutex_);
    if (!changes_in_dump_) return;
    activity = ActivityOfStore(changes);
    is_outdated = changes > *changes_in_dump_ || (predates_start_ && had_replay_);
  }
  if (is_outdated && had_own_copy && dump_.is_known() && !WritesDump() &&
      !core_.config().SavePoints().empty() && scheduler_.save_at_stop() != SaveAtStop::kNo &&
      directory_.CheckOwnership()) {
    if (const Status retired = dump_.Retire(kDumpIsNotRenewed); !retired)
      core_.Report(LogLevel::kWarning, retired.error().message);
  }
  dump_.watch().End(activity);
}

void ClientSaves::Serve() {
  NameThisThread("client-save");
  while (true) {
    std::optional<uint64_t> requests;
    Occasion occasion = Occasion::kClient;
    {
      const MutexLock lock(mutex_);
      while (!stopped_ && served_ == requests_ && !is_rule_due_) changed_.Wait(mutex_);
      if (stopped_ && served_ == requests_) return;
      if (served_ < requests_) requests = requests_;
      if (requests && std::exchange(renews_, false)) occasion = Occasion::kStop;
    }
    if (requests) {
      ServeRequests(*requests, occasion);
    } else {
      FollowRule();
    }
  }
}

void ClientSaves::ServeRequests(uint64_t requests, Occasion occasion) {
  const uint64_t changes = Changes();
  Status outcome = SaveOnce(occasion);
  if (!outcome) {
    std::string& message = outcome.error().message;
    core_.Report(LogLevel::kWarning, fmt::format("The save failed, so {} is not current: {}",
                                                 core_.config().Path("dbfilename"), message));
    if (!message.starts_with("ERR ")) message.insert(0, "ERR ");
  }
  const MutexLock lock(mutex_);
  HF_CHECK(served_ < requests);
  if (outcome) {
    last_save_ms_ = core_.clock().NowMs();
    has_written_dump_ = true;
    NoteCurrent(changes);
  }
  outcome_ = std::move(outcome);
  served_ = requests;
  is_rule_due_ = false;
  changed_.NotifyAll();
}

// A client's save takes over, and the data of a full synchronization is not whole yet.
bool ClientSaves::MayFollowRule() const {
  if (scheduler_.closing().load() || core_.position().Get().position.incomplete) return false;
  const MutexLock lock(mutex_);
  return served_ == requests_;
}

void ClientSaves::FollowRule() {
  const bool applies = MayFollowRule() && dump_.HasKnownFile();
  if (applies && !RulesRenewDump()) {
    SetAside(kDumpIsNotRenewed);
  } else if (applies) {
    if (const Status renewed = RenewByRule(); !renewed && MayFollowRule()) {
      SetAside(
          fmt::format("it is out of date, and the 'save' rules cannot renew it: {}. SAVE and "
                      "BGSAVE write it again",
                      renewed.error().message));
    }
  }
  const MutexLock lock(mutex_);
  rules_begin_ns_ = core_.clock().MonotonicNs();
  is_rule_due_ = false;
}

// The renewals may run ahead of their share, so that a few slow ones do not end them.
Status ClientSaves::RenewByRule() {
  constexpr int64_t kPartOfTime = 10;
  constexpr int64_t kLongestAdvanceNs = 60'000'000'000;
  const int64_t started_ns = core_.clock().MonotonicNs();
  {
    const MutexLock lock(mutex_);
    if (paid_off_ns_ - started_ns > kLongestAdvanceNs)
      return MakeError(ErrorCode::kBusy, "that takes more than a tenth of the time");
  }
  const uint64_t changes = Changes();
  Status renewed = SaveOnce(Occasion::kRule);
  const MutexLock lock(mutex_);
  paid_off_ns_ = std::max(paid_off_ns_, started_ns) +
                 (kPartOfTime * (core_.clock().MonotonicNs() - started_ns));
  if (!renewed) return renewed;
  NoteCurrent(changes);
  has_written_dump_ = true;
  // A job that has just sent BGSAVE waits for a newer file than this one.
  if (served_ == requests_) last_save_ms_ = core_.clock().NowMs();
  outcome_ = {};
  return {};
}

// The file stays if it is the only copy of the data.
void ClientSaves::SetAside(std::string_view reason) {
  Status retired = directory_.CheckOwnership();
  if (retired && !HasOwnCopy())
    retired = MakeError(ErrorCode::kUnavailable, "the next start needs its data");
  if (retired) retired = dump_.Retire(reason);
  {
    const MutexLock lock(mutex_);
    if (retired || std::exchange(has_warned_, true)) return;
  }
  core_.Report(LogLevel::kWarning,
               fmt::format("{} stays in its place although {}. It cannot be set aside: {}",
                           core_.config().Path("dbfilename"), reason, retired.error().message));
}

// This makes the log as new as the RDB file, at a fraction of the cost of a rewrite.
Status ClientSaves::SyncLog() const {
  constexpr std::chrono::milliseconds kPause{5};
  constexpr int kMostPauses = 6000;
  const SaveScheduler::Mark mark = scheduler_.TakeMark();
  core_.log().RequestSync();
  for (int pauses = 0; !scheduler_.IsDurable(mark); ++pauses) {
    if (pauses == kMostPauses || !MayFollowRule())
      return MakeError(ErrorCode::kUnavailable, "the AOF has not been synced");
    std::this_thread::sleep_for(kPause);
  }
  return {};
}

// A start prefers the store's own files to an RDB file that it knows, so they are saved before the
// new file takes its place.
Status ClientSaves::SaveOnce(Occasion occasion) {
  HF_TRY_STATUS(directory_.CheckOwnership());
  bool saved = false;
  const auto save = [&] {
    saved = true;
    if (occasion == Occasion::kRule)
      return directory_.has_tier() ? scheduler_.SaveAfterOthers(SaveOrigin::kRule) : SyncLog();
    return scheduler_.SaveAfterOthers(occasion == Occasion::kStop ? SaveOrigin::kShutdown
                                                                  : SaveOrigin::kClientSave);
  };
  if (!WritesDump()) {
    if (directory_.is_private() && !config::PersistsByItself(core_.config())) {
      return MakeError(ErrorCode::kUnsupported,
                       "this store has nowhere to save to: set save-writes-rdb and dbfilename");
    }
    HF_TRY_STATUS(save());
    return dump_.Retire(kDumpIsNotRenewed);
  }
  return dump_.Replace([&](File& file) -> Status {
    bool is_incomplete = false;
    RdbImageRequest request;
    request.take_snapshot = save;
    if (occasion == Occasion::kRule) request.keep_going = [this] { return MayFollowRule(); };
    request.at_cut = [&] {
      is_incomplete = core_.position().Get().position.incomplete;
      return std::vector<std::pair<std::string, std::string>>();
    };
    // At a stop, the file may be all that is left of a cache in a private folder.
    FileBesideStore checked(file, disk_, /*is_optional=*/occasion == Occasion::kRule);
    const bool is_last_copy = directory_.is_private() && core_.clients().HoldsWrites();
    HF_TRY_STATUS(images_.WriteTo(is_last_copy ? file : checked, request));
    if (is_incomplete)
      return MakeError(ErrorCode::kUnavailable, "a full synchronization is replacing the data");
    return !saved && CanSaveOwnFiles() ? save() : Status();
  });
}

void ClientSaves::Stop() {
  std::thread thread;
  {
    const MutexLock lock(mutex_);
    stopped_ = true;
    thread = std::move(thread_);
  }
  changed_.NotifyAll();
  if (thread.joinable()) thread.join();
}

UnixMs ClientSaves::LastSaveMs() const {
  const UnixMs snapshot_ms = InvolvesDump() ? 0 : scheduler_.last_save_ms();
  const MutexLock lock(mutex_);
  return std::max(last_save_ms_, snapshot_ms);
}

void ClientSaves::FillFigures(commands::LogFigures& figures) const {
  const bool involves_dump = InvolvesDump();
  const MutexLock lock(mutex_);
  figures.save_scheduled |= served_ < requests_ || is_rule_due_;
  figures.dump_failed = involves_dump && !outcome_;
}

}  // namespace holdfast
