#include "memtable/rdb/stream_commands.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/check.h"
#include "holdfast/number.h"
#include "memtable/rdb/filling_command.h"
#include "memtable/stream_groups.h"
#include "memtable/stream_items.h"
#include "memtable/tree_residency.h"

namespace holdfast::memtable {
namespace {

// Arguments that are made, behind those that are at hand.
class StreamCommand {
 public:
  StreamCommand& Add(std::string_view text) {
    args_.push_back(text);
    return *this;
  }
  StreamCommand& AddNumber(int64_t number) { return Keep(IntegerText(number).view()); }
  StreamCommand& AddId(const StreamId& id) { return Keep(StreamIdText(id).view()); }
  StreamCommand& AddElement(const char* code) {
    const Element element = ReadElement(code);
    return element.is_integer ? AddNumber(element.integer) : Add(element.bytes);
  }
  void Use(const UseCommand& use) {
    use(args_);
    args_.clear();
    texts_.clear();
  }

 private:
  StreamCommand& Keep(std::string_view text) { return Add(texts_.emplace_back(text)); }

  std::vector<std::string_view> args_;
  std::deque<std::string> texts_;  // they stay where they are
};

class StreamWriter {
 public:
  // `stream` has all records that stand before the entries. It need not have the entries.
  StreamWriter(std::string_view key, const CollectionView& stream, const UseCommand& use)
      : key_(key), stream_(stream), use_(use), head_(HeadOf(stream)), groups_(GroupsOf(stream)) {
    CollectPending();
  }

  // Takes the next entries: all of the stream's, or those of one page.
  void AddEntries(const CollectionView& records) {
    EntryWalk entries(records, {}, kLastStreamId);
    for (StreamEntry entry; entries.Next(entry);) {
      for (; !pending_.empty() && pending_.back() <= entry.id; pending_.pop_back()) {
        if (pending_.back() != entry.id) AddMissing(pending_.back());
      }
      if (!first_) first_ = entry.id;
      Begin("XADD").AddId(entry.id);
      ForEachField(entry, [&](const char* name, const char* value) {
        command_.AddElement(name).AddElement(value);
      });
      command_.Use(use_);
    }
  }

  void Finish() {
    for (; !pending_.empty(); pending_.pop_back()) AddMissing(pending_.back());
    if (head_.length == 0 && missing_.empty())
      Begin("XADD").Add("MAXLEN").Add("0").Add("0-1").Add("x").Add("y").Use(use_);
    for (const StreamGroup& group : groups_) AddGroupWithPending(group);
    RemoveMissing();
    SetRest();
  }

 private:
  StreamCommand& Begin(std::string_view name) { return command_.Add(name).Add(key_); }

  void CollectPending() {
    for (const StreamGroup& group : groups_) {
      PendingWalk walk(stream_, group.number, {});
      for (PendingEntry entry; walk.Next(entry);) pending_.push_back(entry.id);
    }
    std::ranges::sort(pending_, std::greater());
    pending_.erase(std::ranges::unique(pending_).begin(), pending_.end());
  }

  // An id that is pending but has no entry gets one until it has been claimed.
  void AddMissing(const StreamId& id) {
    missing_.push_back(id);
    Begin("XADD").AddId(id).Add("x").Add("y").Use(use_);
  }

  void AddGroupWithPending(const StreamGroup& group) {
    command_.Add("XGROUP").Add("CREATE").Add(key_).Add(group.name).AddId(group.last_id);
    command_.Add("ENTRIESREAD").AddNumber(group.entries_read).Use(use_);
    const std::vector<StreamConsumer> consumers = ConsumersOf(stream_, group.number);
    for (const StreamConsumer& consumer : consumers) {
      command_.Add("XGROUP").Add("CREATECONSUMER").Add(key_).Add(group.name).Add(consumer.name);
      command_.Use(use_);
    }
    std::vector<PendingEntry> alike;
    PendingWalk pending(stream_, group.number, {});
    for (PendingEntry entry; pending.Next(entry);) {
      const bool goes_along = !alike.empty() && alike.size() < kMostCommandItems &&
                              alike.back().consumer == entry.consumer &&
                              alike.back().delivered_ms == entry.delivered_ms &&
                              alike.back().deliveries == entry.deliveries;
      if (!goes_along) Claim(group, alike);
      alike.push_back(entry);
    }
    Claim(group, alike);
  }

  // Entries that one consumer got at one time, as often.
  void Claim(const StreamGroup& group, std::vector<PendingEntry>& alike) {
    if (alike.empty()) return;
    const auto consumer = ConsumerAt(stream_, group.number, alike[0].consumer);
    HF_CHECK(consumer.has_value());
    Begin("XCLAIM").Add(group.name).Add(consumer->name).Add("0");
    for (const PendingEntry& entry : alike) command_.AddId(entry.id);
    command_.Add("TIME").AddNumber(alike[0].delivered_ms).Add("RETRYCOUNT");
    command_.AddNumber(static_cast<int64_t>(alike[0].deliveries));
    command_.Add("JUSTID").Add("FORCE").Use(use_);
    alike.clear();
  }

  // XDEL leaves a trace that nothing takes away: what stands before all entries is trimmed.
  void RemoveMissing() {
    if (missing_.empty()) return;
    auto behind = first_ ? std::ranges::lower_bound(missing_, *first_) : missing_.end();
    while (behind != missing_.end()) {
      Begin("XDEL");
      for (size_t i = 0; i < kMostCommandItems && behind != missing_.end(); ++i, ++behind)
        command_.AddId(*behind);
      command_.Use(use_);
    }
    Begin("XTRIM").Add("MAXLEN").AddNumber(static_cast<int64_t>(head_.length)).Use(use_);
  }

  void SetRest() {
    Begin("XSETID").AddId(head_.last_id).Add("ENTRIESADDED");
    command_.AddNumber(static_cast<int64_t>(head_.entries_added));
    command_.Add("MAXDELETEDID").AddId(head_.max_deleted_id).Use(use_);
  }

  const std::string_view key_;
  const CollectionView& stream_;
  const UseCommand& use_;
  const StreamHead head_;
  const std::vector<StreamGroup> groups_;
  std::vector<StreamId> pending_;  // The ids that the entries have not reached yet, descending.
  std::vector<StreamId> missing_;
  std::optional<StreamId> first_;
  StreamCommand command_;
};

}  // namespace

void ForEachStreamCommand(std::string_view key, const CollectionView& stream,
                          const UseCommand& use) {
  StreamWriter writer(key, stream, use);
  writer.AddEntries(stream);
  writer.Finish();
}

Status ForEachStreamCommand(std::string_view key, const PageTree& pages, const UseCommand& use) {
  const PageOrder order = PageOrder::Of(ValueType::kStream, {});
  Collection front;  // The pages up to the first one with entries.
  const CollectionView view(front);
  std::optional<StreamWriter> writer;
  HF_TRY_STATUS(ForEachPage(pages, [&](std::string_view page) {
    if (!writer) {
      const uint64_t first = front.pages.empty() ? 0 : order.KeyOf(page.data() + kRunHeaderBytes);
      front.pages.Append(first, MakeBlock(page));
      if (EntriesInRun(page) > 0) writer.emplace(key, view, use);
    }
    if (writer) writer->AddEntries(CollectionView(page));
    return Status();
  }));
  if (!writer) writer.emplace(key, view, use);
  writer->Finish();
  return {};
}

}  // namespace holdfast::memtable
