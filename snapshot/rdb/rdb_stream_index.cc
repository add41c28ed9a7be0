#include "snapshot/rdb/rdb_stream_index.h"

#include <algorithm>
#include <string_view>
#include <unordered_set>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

using memtable::StreamDamage;
using memtable::StreamPartReader;

// The buffers for the lists of all groups and consumers of a stream take about this much together.
constexpr uint64_t kListBufferBytes = uint64_t{512} << 10;
constexpr uint64_t kLeastBufferBytes = 64;

// The lists get their shares of the memory in proportion to their sizes.
uint64_t BufferBytes(const RdbStreamIndex& stream, const RdbList& list) {
  HF_CHECK(!stream.groups.empty());
  const RdbStreamIndex::Group& last = stream.groups.back();
  const uint64_t end = last.consumers.empty() ? last.pending.end : last.consumers.back().ids.end;
  const uint64_t refills = (end - stream.groups.front().pending.begin) / kListBufferBytes + 1;
  return std::max((list.end - list.begin) / refills, kLeastBufferBytes);
}

template <typename Named>
bool HasDuplicateName(const std::vector<Named>& all) {
  std::unordered_set<std::string_view> names;
  return !std::ranges::all_of(
      all, [&](const Named& one) { return names.insert(one.facts.name).second; });
}

class IndexReader {
 public:
  IndexReader(uint8_t rdb_type, memtable::RdbDecoder& in, const RdbFileSource& source)
      : in_(in), source_(source), parts_(rdb_type, in) {
    index_.rdb_type = rdb_type;
  }

  Result<RdbStreamIndex> Read() {
    index_.nodes = HF_TRY(ReadList([this] { return ReadNode(); }));
    index_.head = HF_TRY(parts_.ReadHead());
    for (uint64_t left = HF_TRY(in_.GetLength()); left > 0; --left) HF_TRY_STATUS(ReadGroup());
    if (HasDuplicateName(index_.groups)) return Refuse(StreamDamage::kDuplicateGroup);
    index_.bytes += Position() - index_.nodes.end;
    index_.recounted = parts_.recounted();
    HF_TRY_STATUS(parts_.SkipProducers());
    return std::move(index_);
  }

 private:
  uint64_t Position() const { return source_.OffsetOf(in_.rest()); }

  template <typename ReadOne>
  Result<RdbList> ReadList(const ReadOne& read_one) {
    RdbList list{.count = HF_TRY(in_.GetLength())};
    list.begin = Position();
    for (uint64_t left = list.count; left > 0; --left) {
      if (auto read = read_one(); !read) return std::unexpected(std::move(read).error());
    }
    list.end = Position();
    return list;
  }

  Status ReadNode() {
    index_.bytes += HF_TRY(parts_.ReadNode()).size();
    return {};
  }

  Status ReadGroup() {
    RdbStreamIndex::Group& group = index_.groups.emplace_back();
    group.facts = HF_TRY(parts_.ReadGroup());
    group.pending = HF_TRY(ReadList([this] { return parts_.ReadPending(); }));
    for (uint64_t left = HF_TRY(in_.GetLength()); left > 0; --left) {
      RdbStreamIndex::Consumer& consumer = group.consumers.emplace_back();
      consumer.facts = HF_TRY(parts_.ReadConsumer());
      consumer.ids = HF_TRY(ReadList([this] { return parts_.ReadRawId(); }));
    }
    if (HasDuplicateName(group.consumers)) return Refuse(StreamDamage::kDuplicateConsumer);
    return ReadReleased(group);
  }

  Status ReadReleased(RdbStreamIndex::Group& group) {
    const std::vector<memtable::StreamId> ids = HF_TRY(parts_.ReadReleased());
    if (ids.empty()) return {};
    const auto found =
        std::ranges::find(group.consumers, memtable::kReleasedName,
                          [](const auto& one) -> std::string_view { return one.facts.name; });
    group.holder = static_cast<size_t>(found - group.consumers.begin());
    if (found == group.consumers.end()) {
      group.consumers.push_back({.facts = {.name = std::string(memtable::kReleasedName)},
                                 .ids = {.begin = Position(), .end = Position()}});
    }
    memtable::StreamConsumer holder;
    holder.seen_ms = group.consumers[group.holder].facts.seen_ms;
    for (const memtable::StreamId& id : ids) {
      holder.seen_ms = holder.NextReleaseNumber();
      group.released.push_back({id, holder.seen_ms});
    }
    std::ranges::sort(group.released, {}, &RdbStreamIndex::Released::id);
    return {};
  }

  memtable::RdbDecoder& in_;
  const RdbFileSource& source_;
  StreamPartReader parts_;
  RdbStreamIndex index_;
};

}  // namespace

Result<RdbStreamIndex> RdbStreamIndex::Read(uint8_t rdb_type, memtable::RdbDecoder& in,
                                            const RdbFileSource& source) {
  return IndexReader(rdb_type, in, source).Read();
}

Status RdbStreamIndex::CheckGroups(File& file) const {
  for (const Group& group : groups) {
    RdbPendingReader pending(file, *this, group);
    while (HF_TRY(pending.Next())) continue;
  }
  return {};
}

RdbListReader::RdbListReader(File& file, uint8_t rdb_type, const RdbList& list,
                             uint64_t buffer_bytes)
    : source_(file, list.end, std::min(buffer_bytes, list.end - list.begin), list.begin),
      in_(source_),
      parts_(rdb_type, in_),
      left_(list.count) {
  HF_CHECK(list.begin <= list.end);
}

StreamPartReader& RdbListReader::Next() {
  HF_CHECK(left_ > 0);
  --left_;
  return parts_;
}

RdbPendingReader::RdbPendingReader(File& file, const RdbStreamIndex& stream,
                                   const RdbStreamIndex::Group& group)
    : group_(group),
      pending_(file, stream.rdb_type, group.pending, BufferBytes(stream, group.pending)) {
  for (const RdbStreamIndex::Consumer& consumer : group.consumers)
    owned_.emplace_back(file, stream.rdb_type, consumer.ids, BufferBytes(stream, consumer.ids));
}

Status RdbPendingReader::Advance(size_t consumer) {
  HF_CHECK(consumer < owned_.size());
  if (!owned_[consumer].ended())
    next_owned_.emplace(HF_TRY(owned_[consumer].Next().ReadRawId()), consumer);
  return {};
}

Result<bool> RdbPendingReader::Next() {
  if (!std::exchange(begun_, true)) {
    for (size_t consumer = 0; consumer < owned_.size(); ++consumer)
      HF_TRY_STATUS(Advance(consumer));
  }
  if (pending_.ended()) {
    if (!next_owned_.empty() || released_ < group_.released.size())
      return Refuse(StreamDamage::kNotPending);
    return false;
  }
  const memtable::StreamId before = entry_.id;
  entry_ = HF_TRY(pending_.Next().ReadPending());
  if (entry_.id == before && !before.IsZero()) return Refuse(StreamDamage::kDuplicatePending);
  if (entry_.id <= before) return Refuse(StreamDamage::kPendingOutOfOrder);
  if (released_ < group_.released.size() && group_.released[released_].id == entry_.id) {
    entry_.consumer = static_cast<uint32_t>(group_.holder);
    entry_.delivered_ms = group_.released[released_++].number;
    return true;
  }
  if (next_owned_.empty() || next_owned_.top().first > entry_.id)
    return Refuse(StreamDamage::kNoOwner);
  const auto [id, consumer] = next_owned_.top();
  if (id != entry_.id) return Refuse(StreamDamage::kNotPending);
  next_owned_.pop();
  entry_.consumer = static_cast<uint32_t>(consumer);
  HF_TRY_STATUS(Advance(consumer));
  return true;
}

}  // namespace holdfast::snapshot
