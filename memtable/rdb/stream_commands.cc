#include "memtable/rdb/stream_commands.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <queue>
#include <utility>
#include <vector>

#include "holdfast/check.h"
#include "memtable/rdb/filling_command.h"
#include "memtable/rdb/stream_command.h"
#include "memtable/stream/stream_groups.h"
#include "memtable/stream/stream_items.h"
#include "memtable/tree/tree_residency.h"

namespace holdfast::memtable {
namespace {

// A queue of ascending IDs. It stores their differences, which usually take two to four bytes.
class IdQueue {
 public:
  bool empty() const { return size_ == 0; }
  const StreamId& front() const { return front_; }
  const StreamId& back() const { return back_; }

  void Push(const StreamId& id) {
    if (size_++ == 0) {
      front_ = back_ = id;
      return;
    }
    HF_CHECK(id > back_);
    PutVarint(id.ms - back_.ms);
    PutVarint(id.ms == back_.ms ? id.seq - back_.seq : id.seq);
    back_ = id;
  }
  StreamId Pop() {
    HF_CHECK(size_ > 0);
    const StreamId popped = front_;
    if (--size_ == 0) return popped;
    const uint64_t ms = GetVarint();
    front_ = {front_.ms + ms, GetVarint() + (ms == 0 ? front_.seq : 0)};
    return popped;
  }

 private:
  static constexpr int kBits = 7;
  static constexpr uint8_t kMore = 1 << kBits;

  void PutVarint(uint64_t number) {
    for (; number >= kMore; number >>= kBits)
      bytes_.push_back(static_cast<uint8_t>(number | kMore));
    bytes_.push_back(static_cast<uint8_t>(number));
  }
  uint64_t GetVarint() {
    uint64_t number = 0;
    for (int shift = 0;; shift += kBits) {
      const uint64_t byte = bytes_[read_++];
      number |= (byte % kMore) << shift;
      if (byte < kMore) return number;
    }
  }

  std::vector<uint8_t> bytes_;
  size_t read_ = 0;
  uint64_t size_ = 0;
  StreamId front_;
  StreamId back_;
};

// The IDs that are pending in any group. All are added before the first is taken.
class PendingIds {
 public:
  // The IDs of one group are added in ascending order.
  void Add(const StreamId& id) {
    if (queues_.empty() || id <= queues_.back().back()) {
      fronts_.emplace(id, queues_.size());
      queues_.emplace_back();
    }
    queues_.back().Push(id);
  }
  // Takes the lowest ID, unless it is above `most`. Each ID is given only once.
  std::optional<StreamId> TakeUpTo(const StreamId& most) {
    if (fronts_.empty() || fronts_.top().first > most) return std::nullopt;
    const StreamId id = fronts_.top().first;
    while (!fronts_.empty() && fronts_.top().first == id) {
      const size_t index = fronts_.top().second;
      fronts_.pop();
      queues_[index].Pop();
      if (!queues_[index].empty()) fronts_.emplace(queues_[index].front(), index);
    }
    return id;
  }

 private:
  using Front = std::pair<StreamId, size_t>;
  std::vector<IdQueue> queues_;
  std::priority_queue<Front, std::vector<Front>, std::greater<>> fronts_;
};

// The caller uses the public functions in the order in which they are declared.
class StreamWriter {
 public:
  // By the time of EndEntries, `stream` has the head, the groups and the consumers.
  StreamWriter(std::string_view key, const CollectionView& stream, const UseCommand& use)
      : key_(key), stream_(stream), use_(use) {}

  void NotePending(const StreamId& id) { pending_.Add(id); }

  // Takes the next entries: all of the stream's, or those of one page.
  void AddEntries(const CollectionView& records) {
    EntryWalk entries(records, {}, kLastStreamId);
    for (StreamEntry entry; entries.Next(entry);) {
      while (const auto id = pending_.TakeUpTo(entry.id)) {
        if (*id != entry.id) AddMissing(*id);
      }
      has_entries_ = true;
      ++added_;
      Begin("XADD").AddEntry(entry).Use(use_);
    }
  }

  void EndEntries() {
    head_ = HeadOf(stream_);
    while (const auto id = pending_.TakeUpTo(kLastStreamId)) AddMissing(*id);
    if (head_.length == 0 && !has_missing_)
      Begin("XADD").Add("MAXLEN").Add("0").AddPlaceholder({0, 1}).Use(use_);
  }

  void AddGroup(const StreamGroup& group) {
    Claim();
    command_.Add("XGROUP").Add("CREATE").Add(key_).Add(group.name).AddId(group.last_id);
    command_.Add("ENTRIESREAD").AddNumber(group.entries_read).Use(use_);
    for (const StreamConsumer& consumer : ConsumersOf(stream_, group.number)) {
      command_.Add("XGROUP").Add("CREATECONSUMER").Add(key_).Add(group.name).Add(consumer.name);
      command_.Use(use_);
    }
  }

  // The group has been added.
  void AddPending(const StreamGroup& group, const PendingEntry& entry) {
    const bool goes_along = !alike_.empty() && alike_.size() < kMostCommandItems &&
                            claiming_.number == group.number &&
                            alike_.back().consumer == entry.consumer &&
                            alike_.back().delivered_ms == entry.delivered_ms &&
                            alike_.back().deliveries == entry.deliveries;
    if (!goes_along) Claim();
    claiming_ = group;
    alike_.push_back(entry);
  }

  void Finish() {
    Claim();
    RemoveMissing();
    SetRest();
  }

 private:
  StreamCommand& Begin(std::string_view name) { return command_.Add(name).Add(key_); }

  // An id that is pending but has no entry gets one until it has been claimed.
  void AddMissing(const StreamId& id) {
    has_missing_ = true;
    ++added_;
    if (has_entries_) to_delete_.Push(id);
    Begin("XADD").AddPlaceholder(id).Use(use_);
  }

  // Entries that one consumer got at one time, as often.
  void Claim() {
    if (alike_.empty()) return;
    const auto consumer = ConsumerAt(stream_, claiming_.number, alike_[0].consumer);
    HF_CHECK(consumer.has_value());
    Begin("XCLAIM").Add(claiming_.name).Add(consumer->name).Add("0");
    for (const PendingEntry& entry : alike_) command_.AddId(entry.id);
    command_.Add("TIME").AddNumber(alike_[0].delivered_ms).Add("RETRYCOUNT");
    command_.AddNumber(static_cast<int64_t>(alike_[0].deliveries));
    command_.Add("JUSTID").Add("FORCE").Use(use_);
    alike_.clear();
  }

  // XDEL leaves a trace that nothing takes away: what stands before all entries is trimmed.
  void RemoveMissing() {
    if (!has_missing_) return;
    while (!to_delete_.empty()) {
      Begin("XDEL");
      for (size_t i = 0; i < kMostCommandItems && !to_delete_.empty(); ++i)
        command_.AddId(to_delete_.Pop());
      command_.Use(use_);
    }
    Begin("XTRIM").Add("MAXLEN").AddNumber(static_cast<int64_t>(head_.length)).Use(use_);
  }

  void SetRest() {
    Begin("XSETID").AddId(head_.last_id).Add("ENTRIESADDED");
    command_.AddNumber(static_cast<int64_t>(head_.entries_added));
    command_.Add("MAXDELETEDID").AddId(head_.max_deleted_id).Use(use_);
    // Redis 8.8 has lowered each group's counter to the number of entries that had been added.
    for (const StreamGroup& group : GroupsOf(stream_)) {
      if (std::cmp_less_equal(group.entries_read, added_)) continue;
      command_.Add("XGROUP").Add("SETID").Add(key_).Add(group.name).AddId(group.last_id);
      command_.Add("ENTRIESREAD").AddNumber(group.entries_read).Use(use_);
    }
  }

  const std::string_view key_;
  const CollectionView& stream_;
  const UseCommand& use_;
  StreamHead head_;
  PendingIds pending_;  // The entries have not reached these yet.
  IdQueue to_delete_;   // These are missing, and lie behind the first entry.
  uint64_t added_ = 0;  // This counts the entries and the missing ones.
  bool has_entries_ = false;
  bool has_missing_ = false;
  StreamGroup claiming_;
  std::vector<PendingEntry> alike_;  // The next XCLAIM gives these to a consumer of `claiming_`.
  StreamCommand command_;
};

// Calls `take` for each record of a pending entry. Returns whether the page ends with such a record
// or with a later one.
template <typename Take>
bool ForEachPendingRecord(std::string_view page, const Take& take) {
  RecordTag tag = RecordTag::kHead;
  for (const char* item : ItemsIn(page, KindOf(ValueType::kStream))) {
    tag = TagOf(RecordOf(item));
    if (tag == RecordTag::kPending) take(RecordOf(item));
  }
  return tag >= RecordTag::kPending;
}

// Reads the pages a second time, up to the last pending entry.
Status AddStoredPending(const PageTree& pages, std::vector<StreamGroup> groups, uint64_t left,
                        StreamWriter& writer) {
  if (left == 0) return {};
  std::ranges::sort(groups, {}, &StreamGroup::number);
  auto group = groups.begin();
  const Status walked = ForEachPage(pages, [&](std::string_view page) -> Status {
    ForEachPendingRecord(page, [&](std::string_view record) {
      while (group != groups.end() &&
             RecordKey::Pending(group->number, kLastStreamId).Compare(record) > 0) {
        ++group;
      }
      if (group != groups.end()) writer.AddPending(*group, PendingEntry::Of(record));
      --left;
    });
    if (left > 0) return {};
    return MakeError(ErrorCode::kNotFound, "this only ends the walk");
  });
  return left == 0 ? Status() : walked;
}

}  // namespace

void ForEachStreamCommand(std::string_view key, const CollectionView& stream,
                          const UseCommand& use) {
  StreamWriter writer(key, stream, use);
  const std::vector<StreamGroup> groups = GroupsOf(stream);
  for (const StreamGroup& group : groups) {
    PendingWalk pending(stream, group.number, {});
    for (PendingEntry entry; pending.Next(entry);) writer.NotePending(entry.id);
  }
  writer.AddEntries(stream);
  writer.EndEntries();
  for (const StreamGroup& group : groups) {
    writer.AddGroup(group);
    PendingWalk pending(stream, group.number, {});
    for (PendingEntry entry; pending.Next(entry);) writer.AddPending(group, entry);
  }
  writer.Finish();
}

Status ForEachStreamCommand(std::string_view key, const PageTree& pages, const UseCommand& use,
                            const std::function<Status()>& proceed) {
  const PageOrder order = PageOrder::Of(ValueType::kStream, {});
  Collection front;  // The pages that have the head, the groups and the consumers.
  const CollectionView view(front);
  StreamWriter writer(key, view, use);
  bool has_front = false;
  uint64_t pending = 0;
  HF_TRY_STATUS(ForEachPage(pages, [&](std::string_view page) {
    if (!has_front) {
      const uint64_t first = front.pages.empty() ? 0 : order.KeyOf(page.data() + kRunHeaderBytes);
      front.pages.Append(first, MakeBlock(page));
    }
    has_front = ForEachPendingRecord(page, [&](std::string_view record) {
      writer.NotePending(PendingEntry::Of(record).id);
      ++pending;
    });
    writer.AddEntries(CollectionView(page));
    return proceed != nullptr ? proceed() : Status();
  }));
  writer.EndEntries();
  const std::vector<StreamGroup> groups = GroupsOf(view);
  for (const StreamGroup& group : groups) writer.AddGroup(group);
  HF_TRY_STATUS(AddStoredPending(pages, groups, pending, writer));
  writer.Finish();
  return {};
}

}  // namespace holdfast::memtable
