#include "memtable/rdb/stream_rdb.h"

#include <algorithm>
#include <bit>
#include <unordered_map>
#include <utility>
#include <vector>

#include "holdfast/check.h"
#include "memtable/codec/listpack.h"
#include "memtable/stream/stream_groups.h"
#include "memtable/stream/stream_items.h"
#include "memtable/types/listpack_size.h"

namespace holdfast::memtable {
namespace {

// Stored on disk: never renumber. Of an entry in a node.
enum NodeFlag : uint8_t {
  kDeletedEntry = 1,
  kSameFields = 2,
};
constexpr int64_t kFixedListpackElements = 3;  // flags, and what the id differs by

std::unexpected<Error> Broken(const char* what) { return MakeError(ErrorCode::kCorruption, what); }

// ---- writing

std::string IdBytes(const StreamId& id) {
  std::string bytes(sizeof(StreamId), '\0');
  PutId(bytes.data(), 0, id);
  return bytes;
}

void PutIdNumbers(RdbEncoder& out, const StreamId& id) {
  out.PutLength(id.ms);
  out.PutLength(id.seq);
}

void AppendCode(ListpackWriter& node, const char* code) {
  const Element element = ReadElement(code);
  if (element.is_integer) return node.Append(element.integer);
  node.Append(element.bytes);
}

void AppendEntry(ListpackWriter& node, const StreamId& first, const StreamEntry& entry) {
  const bool same = entry.names != nullptr;
  const auto fields = static_cast<int64_t>(entry.fields);
  node.Append(int64_t{same ? kSameFields : 0});
  node.Append(static_cast<int64_t>(entry.id.ms - first.ms));
  node.Append(static_cast<int64_t>(entry.id.seq - first.seq));
  if (!same) node.Append(fields);
  ForEachField(entry, [&](const char* name, const char* value) {
    if (!same) AppendCode(node, name);
    AppendCode(node, value);
  });
  node.Append(kFixedListpackElements + (same ? fields : 2 * fields + 1));
}

// Of a block that has entries.
void FillNode(ListpackWriter& node, std::string_view block) {
  BlockReader reader(block);
  StreamEntry entry;
  node.Clear();
  node.Append(int64_t{reader.header().entries});
  node.Append(int64_t{0});  // what was deleted is not there any more
  const auto [names, count] = reader.names();
  node.Append(static_cast<int64_t>(count));
  const char* name = names;
  for (uint64_t i = 0; i < count; ++i, name += ElementBytes(name)) AppendCode(node, name);
  node.Append(int64_t{0});
  while (reader.Next(entry)) AppendEntry(node, reader.header().first, entry);
}

std::vector<std::string_view> BlocksWithEntries(const CollectionView& stream) {
  std::vector<std::string_view> blocks;
  RecordWalk walk(stream, BoundAt(stream, RecordKey::Entries({}), false));
  for (std::string_view block = walk.Next(); !block.empty(); block = walk.Next()) {
    if (BlockHeader::Of(block).entries > 0) blocks.push_back(block);
  }
  return blocks;
}

using OwnedIds = std::unordered_map<uint32_t, std::vector<StreamId>>;  // by consumer

OwnedIds PutPendingOf(std::string& out, const CollectionView& stream, const StreamGroup& group) {
  RdbEncoder encoder(out);
  OwnedIds owned;
  encoder.PutLength(group.pending);
  PendingWalk walk(stream, group.number, {});
  uint64_t written = 0;
  for (PendingEntry entry; walk.Next(entry); ++written) {
    out += IdBytes(entry.id);
    encoder.PutLittleEndian(static_cast<uint64_t>(entry.delivered_ms), sizeof(int64_t));
    encoder.PutLength(entry.deliveries);
    owned[entry.consumer].push_back(entry.id);
  }
  HF_CHECK(written == group.pending);
  return owned;
}

void PutGroupTo(std::string& out, const CollectionView& stream, const StreamGroup& group,
                RdbType form, bool compress) {
  RdbEncoder encoder(out);
  encoder.PutString(group.name, compress);
  PutIdNumbers(encoder, group.last_id);
  encoder.PutLength(static_cast<uint64_t>(group.entries_read));
  const OwnedIds owned = PutPendingOf(out, stream, group);
  const std::vector<StreamConsumer> consumers = ConsumersOf(stream, group.number);
  encoder.PutLength(consumers.size());
  for (const StreamConsumer& consumer : consumers) {
    encoder.PutString(consumer.name, compress);
    encoder.PutLittleEndian(static_cast<uint64_t>(consumer.seen_ms), sizeof(int64_t));
    if (form == RdbType::kStreamListpacks3)
      encoder.PutLittleEndian(static_cast<uint64_t>(consumer.active_ms), sizeof(int64_t));
    encoder.PutLength(consumer.pending);
    const auto ids = owned.find(consumer.number);
    HF_CHECK((ids == owned.end() ? 0 : ids->second.size()) == consumer.pending);
    if (ids == owned.end()) continue;
    for (const StreamId& id : ids->second) out += IdBytes(id);
  }
}

}  // namespace

void EncodeStream(std::string& out, const CollectionView& stream, RdbType form, bool compress) {
  HF_CHECK(form == RdbType::kStreamListpacks2 || form == RdbType::kStreamListpacks3);
  RdbEncoder encoder(out);
  encoder.PutByte(static_cast<uint8_t>(form));
  const std::vector<std::string_view> blocks = BlocksWithEntries(stream);
  encoder.PutLength(blocks.size());
  ListpackWriter node;
  for (const std::string_view block : blocks) {
    encoder.PutString(IdBytes(BlockHeader::Of(block).first), compress);
    FillNode(node, block);
    encoder.PutString(node.End(), compress);
  }
  const StreamHead head = HeadOf(stream);
  encoder.PutLength(head.length);
  PutIdNumbers(encoder, head.last_id);
  PutIdNumbers(encoder, FirstEntryId(stream).value_or(StreamId()));
  PutIdNumbers(encoder, head.max_deleted_id);
  encoder.PutLength(head.entries_added);
  const std::vector<StreamGroup> groups = GroupsOf(stream);
  encoder.PutLength(groups.size());
  for (const StreamGroup& group : groups) PutGroupTo(out, stream, group, form, compress);
}

// ---- reading

namespace {

// One node of Redis's, which becomes a block.
class NodeReader {
 public:
  static Result<NodeReader> Open(const StreamId& first, std::string_view node) {
    return NodeReader(first, node.size(), HF_TRY(PackedReader::Open(PackedForm::kListpack, node)));
  }

  // `highest` is the ID of the last entry before this node. Deleted entries may have any ID,
  // because Redis 7.0 lets XSETID set the last ID back below them.
  Result<std::string> ReadBlock(const StreamId& highest) {
    const auto entries = static_cast<uint64_t>(HF_TRY(Number()));
    const auto deleted = static_cast<uint64_t>(HF_TRY(Number()));
    const int64_t count = HF_TRY(Number());
    if (count <= 0) return Broken("a stream node has no fields");
    HF_TRY_STATUS(Elements(count));
    names_ = elements_;
    if (HF_TRY(Number()) != 0) return Broken("the field list of a stream node is not terminated");
    std::string block = EmptyBlock(first_, Views(names_));
    BlockHeader header = BlockHeader::Of(block);
    while (HF_TRY(More())) HF_TRY_STATUS(ReadEntry(block, header, highest));
    header.deleted = deleted_;
    header.last = std::max(header.last, last_);
    recounted_ = header.entries != entries || header.deleted != deleted;
    const uint64_t counts =
        ListpackBytesOfInteger(header.entries) + ListpackBytesOfInteger(header.deleted);
    if (bytes_ < counts || bytes_ > UINT32_MAX)
      return Broken("a stream node has an invalid length");
    header.listpack_bytes = static_cast<uint32_t>(bytes_ - counts);
    header.PutTo(block.data());
    return block;
  }
  bool recounted() const { return recounted_; }

 private:
  NodeReader(const StreamId& first, size_t bytes, PackedReader reader)
      : first_(first), bytes_(bytes), reader_(reader) {}

  // Into next_.
  Result<bool> More() { return reader_.Next(next_); }
  Result<int64_t> NextAsNumber() const {
    const auto number = ParseInteger(next_.view());
    if (!number) return Broken("a stream node has a string where a number was expected");
    return *number;
  }
  Result<int64_t> Number() {
    if (!HF_TRY(More())) return Broken("a stream node is truncated");
    return NextAsNumber();
  }
  Status Elements(int64_t count) {
    elements_.clear();
    for (; count > 0; --count) {
      if (!HF_TRY(More())) return Broken("a stream node is truncated");
      elements_.push_back(next_);
    }
    return {};
  }
  static std::vector<std::string_view> Views(const std::vector<PackedElement>& elements) {
    std::vector<std::string_view> views;
    views.reserve(elements.size());
    for (const PackedElement& element : elements) views.push_back(element.view());
    return views;
  }

  // Behind its flags, which are in next_.
  Status ReadEntry(std::string& block, BlockHeader& header, const StreamId& highest) {
    const int64_t flags = HF_TRY(NextAsNumber());
    if (flags < 0 || flags > (kDeletedEntry | kSameFields))
      return Broken("a stream entry has unknown flags");
    StreamId id = first_;
    id.ms += static_cast<uint64_t>(HF_TRY(Number()));
    id.seq += static_cast<uint64_t>(HF_TRY(Number()));
    last_ = id;
    const bool same = (flags & kSameFields) != 0;
    const auto fields = same ? static_cast<int64_t>(names_.size()) : HF_TRY(Number());
    if (fields <= 0 || std::cmp_greater(fields, bytes_))
      return Broken("a stream entry has an invalid number of fields");
    HF_TRY_STATUS(Elements(same ? fields : 2 * fields));
    if (HF_TRY(Number()) != kFixedListpackElements + (same ? fields : 2 * fields + 1))
      return Broken("a stream entry has the wrong length");
    if ((flags & kDeletedEntry) != 0) {
      ++deleted_;
      return {};
    }
    if (id <= (header.entries == 0 ? highest : header.last))
      return Broken("stream entries are out of order");
    // The key of a block must lie behind the previous block's entries, and not behind its own.
    if (header.entries == 0 && (first_ > id || first_ <= highest)) header.first = id;
    std::vector<std::string_view> pairs = Views(elements_);
    if (same) pairs = WithNames(pairs);
    block += NextEntry(block, header, id, pairs).view();
    return {};
  }
  std::vector<std::string_view> WithNames(const std::vector<std::string_view>& values) const {
    std::vector<std::string_view> pairs;
    pairs.reserve(2 * values.size());
    for (size_t i = 0; i < values.size(); ++i) {
      pairs.push_back(names_[i].view());
      pairs.push_back(values[i]);
    }
    return pairs;
  }

  const StreamId first_;
  const size_t bytes_;
  PackedReader reader_;
  PackedElement next_;
  std::vector<PackedElement> names_;
  std::vector<PackedElement> elements_;
  StreamId last_;  // This is the ID that was read last, even if its entry is deleted.
  uint32_t deleted_ = 0;
  bool recounted_ = false;
};

class StreamDecoder {
 public:
  StreamDecoder(uint8_t rdb_type, RdbDecoder& in, CollectionEditor& stream)
      : in_(in), parts_(rdb_type, in), stream_(stream) {}

  Status Read() {
    SetHead(stream_, {});
    for (uint64_t left = HF_TRY(in_.GetLength()); left > 0; --left) {
      const std::string block = HF_TRY(parts_.ReadNode());
      if (BlockHeader::Of(block).entries > 0) InsertRecord(stream_, block);
    }
    SetHead(stream_, HF_TRY(parts_.ReadHead()));
    for (uint64_t left = HF_TRY(in_.GetLength()); left > 0; --left) HF_TRY_STATUS(ReadGroup());
    return parts_.SkipProducers();
  }

 private:
  Status ReadGroup() {
    const RdbStreamGroup read = HF_TRY(parts_.ReadGroup());
    if (FindGroup(stream_.view(), read.name)) return Refuse(StreamDamage::kDuplicateGroup);
    StreamGroup group = AddGroup(stream_, read.name, read.last_id, read.entries_read);
    group.pending = HF_TRY(in_.GetLength());
    for (uint64_t left = group.pending; left > 0; --left) HF_TRY_STATUS(ReadPending(group));
    uint64_t owned = 0;
    for (uint64_t left = HF_TRY(in_.GetLength()); left > 0; --left)
      HF_TRY_STATUS(ReadConsumer(group, owned));
    HF_TRY_STATUS(ReadReleased(group, owned));
    if (owned != group.pending) return Refuse(StreamDamage::kNoOwner);
    PutGroup(stream_, group);
    return {};
  }

  Status ReadPending(const StreamGroup& group) {
    PendingEntry entry = HF_TRY(parts_.ReadPending());
    entry.consumer = kNoNumber;
    if (FindPending(stream_.view(), group.number, entry.id))
      return Refuse(StreamDamage::kDuplicatePending);
    PutPending(stream_, group.number, entry);
    return {};
  }

  Status ReadConsumer(StreamGroup& group, uint64_t& owned) {
    const RdbStreamConsumer read = HF_TRY(parts_.ReadConsumer());
    if (FindConsumer(stream_.view(), group.number, read.name))
      return Refuse(StreamDamage::kDuplicateConsumer);
    StreamConsumer consumer = AddConsumer(stream_, group, read.name, read.seen_ms);
    consumer.active_ms = read.active_ms;
    consumer.pending = HF_TRY(in_.GetLength());
    for (uint64_t left = consumer.pending; left > 0; --left, ++owned) {
      auto entry = FindPending(stream_.view(), group.number, HF_TRY(parts_.ReadRawId()));
      if (!entry || entry->consumer != kNoNumber) return Refuse(StreamDamage::kNotPending);
      entry->consumer = consumer.number;
      PutPending(stream_, group.number, *entry);
    }
    PutConsumer(stream_, consumer);
    return {};
  }

  Status ReadReleased(StreamGroup& group, uint64_t& owned) {
    const std::vector<StreamId> ids = HF_TRY(parts_.ReadReleased());
    if (ids.empty()) return {};
    auto holder = FindConsumer(stream_.view(), group.number, kReleasedName);
    if (!holder) holder = AddConsumer(stream_, group, kReleasedName, 0);
    for (const StreamId& id : ids) {
      auto entry = FindPending(stream_.view(), group.number, id);
      if (!entry || entry->consumer != kNoNumber) return Refuse(StreamDamage::kNotPending);
      entry->consumer = holder->number;
      entry->delivered_ms = holder->seen_ms = holder->NextReleaseNumber();
      PutPending(stream_, group.number, *entry);
    }
    holder->pending += ids.size();
    owned += ids.size();
    PutConsumer(stream_, *holder);
    return {};
  }

  RdbDecoder& in_;
  StreamPartReader parts_;
  CollectionEditor& stream_;
};

}  // namespace

std::unexpected<Error> Refuse(StreamDamage damage) {
  switch (damage) {
    case StreamDamage::kDuplicateGroup:
      return Broken("a stream has a duplicate consumer group");
    case StreamDamage::kDuplicateConsumer:
      return Broken("a stream has a duplicate consumer");
    case StreamDamage::kDuplicatePending:
      return Broken("a stream has a duplicate pending entry");
    case StreamDamage::kPendingOutOfOrder:
      return Broken("pending stream entries are out of order");
    case StreamDamage::kNoOwner:
      return Broken("a pending stream entry belongs to no consumer");
    case StreamDamage::kNotPending:
      break;
  }
  return Broken(
      "a stream consumer lists an entry that is not pending or belongs to another consumer");
}

StreamPartReader::StreamPartReader(uint8_t rdb_type, RdbDecoder& in)
    : form_(static_cast<RdbType>(rdb_type)), in_(in) {
  HF_CHECK(IsStreamRdbType(rdb_type));
}

Result<StreamId> StreamPartReader::ReadId() {
  const uint64_t ms = HF_TRY(in_.GetLength());
  return StreamId{ms, HF_TRY(in_.GetLength())};
}

Result<StreamId> StreamPartReader::ReadRawId() {
  const uint64_t ms = std::byteswap(HF_TRY(in_.GetLittleEndian(sizeof(uint64_t))));
  return StreamId{ms, std::byteswap(HF_TRY(in_.GetLittleEndian(sizeof(uint64_t))))};
}

Result<int64_t> StreamPartReader::ReadTime() {
  return static_cast<int64_t>(HF_TRY(in_.GetLittleEndian(sizeof(int64_t))));
}

Result<std::string> StreamPartReader::ReadNode() {
  const std::string key = HF_TRY(in_.GetString());
  if (key.size() != sizeof(StreamId)) return Broken("the key of a stream node is not a valid ID");
  const std::string node = HF_TRY(in_.GetString());
  NodeReader reader = HF_TRY(NodeReader::Open(IdAt(key, 0), node));
  std::string block = HF_TRY(reader.ReadBlock(last_entry_));
  has_nodes_ = true;
  recounted_ |= reader.recounted();
  BlockReader entries(block);
  for (StreamEntry entry; entries.Next(entry); ++entries_) {
    if (entries_ == 0) first_entry_ = entry.id;
    last_entry_ = entry.id;
  }
  return block;
}

Result<StreamHead> StreamPartReader::ReadHead() {
  // Early versions of Redis wrote wrong lengths. Like Redis 7.2, this refuses only the loss of all
  // nodes.
  const uint64_t recorded = HF_TRY(in_.GetLength());
  if (recorded != 0 && !has_nodes_) return Broken("a stream has a length but no entries");
  recounted_ |= recorded != entries_;
  head_.length = entries_;
  head_.last_id = HF_TRY(ReadId());
  head_.entries_added = head_.length;
  if (form_ != RdbType::kStreamListpacks) {
    HF_TRY(ReadId());  // the first entry's
    head_.max_deleted_id = HF_TRY(ReadId());
    head_.entries_added = HF_TRY(in_.GetLength());
    if (recorded != entries_) head_.entries_added = std::max(head_.entries_added, entries_);
  }
  if (last_entry_ > head_.last_id) return Broken("a stream has entries after its last ID");
  return head_;
}

Result<RdbStreamGroup> StreamPartReader::ReadGroup() {
  RdbStreamGroup group;
  HF_TRY_STATUS(in_.GetString(group.name));
  group.last_id = HF_TRY(ReadId());
  group.entries_read = form_ == RdbType::kStreamListpacks
                           ? EntriesUpTo(head_, first_entry_, group.last_id)
                           : static_cast<int64_t>(HF_TRY(in_.GetLength()));
  return group;
}

Result<PendingEntry> StreamPartReader::ReadPending() {
  PendingEntry entry{.id = HF_TRY(ReadRawId())};
  entry.delivered_ms = HF_TRY(ReadTime());
  entry.deliveries = HF_TRY(in_.GetLength());
  return entry;
}

Result<RdbStreamConsumer> StreamPartReader::ReadConsumer() {
  RdbStreamConsumer consumer;
  HF_TRY_STATUS(in_.GetString(consumer.name));
  consumer.seen_ms = HF_TRY(ReadTime());
  consumer.active_ms = form_ >= RdbType::kStreamListpacks3 ? HF_TRY(ReadTime()) : consumer.seen_ms;
  return consumer;
}

Result<std::vector<StreamId>> StreamPartReader::ReadReleased() {
  std::vector<StreamId> ids;
  if (form_ < RdbType::kStreamListpacks5) return ids;
  for (uint64_t left = HF_TRY(in_.GetLength()); left > 0; --left)
    ids.push_back(HF_TRY(ReadRawId()));
  return ids;
}

Status StreamPartReader::SkipProducers() {
  if (form_ < RdbType::kStreamListpacks4) return {};
  HF_TRY(in_.GetLength());  // IDMP-DURATION
  HF_TRY(in_.GetLength());  // IDMP-MAXSIZE
  std::string name;
  for (uint64_t producers = HF_TRY(in_.GetLength()); producers > 0; --producers) {
    HF_TRY_STATUS(in_.GetString(name));
    for (uint64_t messages = HF_TRY(in_.GetLength()); messages > 0; --messages) {
      HF_TRY_STATUS(in_.GetString(name));
      HF_TRY(ReadId());
    }
  }
  HF_TRY(in_.GetLength());  // iids-added
  HF_TRY(in_.GetLength());  // iids-duplicates
  return {};
}

Status DecodeStream(uint8_t rdb_type, RdbDecoder& in, CollectionEditor& stream) {
  return StreamDecoder(rdb_type, in, stream).Read();
}

}  // namespace holdfast::memtable
