#include "snapshot/rdb/rdb_large_stream.h"

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/check.h"
#include "memtable/rdb/stream_rdb.h"
#include "memtable/stream/stream_groups.h"
#include "memtable/stream/stream_items.h"

namespace holdfast::snapshot {
namespace {

using memtable::RecordTag;
using memtable::StreamId;

constexpr memtable::ItemKind kStreamRecords = memtable::KindOf(memtable::ValueType::kStream);

std::unexpected<Error> InconsistentStream() {
  return MakeError(ErrorCode::kCorruption, "the records of a stream contradict each other");
}

void PutStreamId(RdbOutput& out, const StreamId& id) {
  out.PutLength(id.ms);
  out.PutLength(id.seq);
}

// The file lists each pending entry twice: in its group, and in its consumer. The sizes of all
// these lists are known in advance, so they are reserved first and then filled in a single pass.
class StreamGroupWriter {
 public:
  explicit StreamGroupWriter(RdbOutput& out) : out_(out) {}

  void NoteGroup(std::string_view record) {
    groups_[memtable::StreamGroup::Of(record).number].record = record;
  }
  void NoteConsumer(std::string_view record) {
    const auto consumer = memtable::StreamConsumer::Of(record);
    groups_[consumer.group].consumers[consumer.number].record = record;
  }

  Status Write(const EachPart& pages) {
    out_.PutLength(groups_.size());
    for (auto& [number, group] : groups_) HF_TRY_STATUS(LayOut(group));
    if (pending_left_ == 0) return {};
    filling_ = groups_.begin();
    Status read = pages([this](std::string_view page) -> Status {
      HF_TRY_STATUS(FillFrom(page));
      if (pending_left_ > 0) return out_.Proceed();
      return MakeError(ErrorCode::kNotFound, "the remaining pages are not needed");
    });
    if (pending_left_ > 0) return read ? InconsistentStream() : read;
    FlushLists();
    return out_.Proceed();
  }

 private:
  static constexpr uint64_t kPendingEntryBytes =
      sizeof(StreamId) + sizeof(int64_t) + kWideLengthBytes;
  static constexpr size_t kMostBufferedBytes = size_t{1} << 20;

  struct List {
    uint64_t offset = 0;  // where the buffer belongs in the file
    uint64_t missing = 0;
    std::string buffer;
  };
  struct Consumer {
    std::string record;
    List ids;
  };
  struct Group {
    std::string record;
    List pending;
    std::map<uint32_t, Consumer> consumers;
  };

  void ReserveList(List& list, uint64_t count, uint64_t item_bytes) {
    out_.PutLength(count);
    list.offset = out_.Reserve(count * item_bytes);
    list.missing = count;
  }

  Status LayOut(Group& group) {
    if (group.record.empty()) return InconsistentStream();
    const auto stored = memtable::StreamGroup::Of(group.record);
    out_.PutString(stored.name);
    PutStreamId(out_, stored.last_id);
    out_.PutLength(static_cast<uint64_t>(stored.entries_read));
    ReserveList(group.pending, stored.pending, kPendingEntryBytes);
    pending_left_ += stored.pending;
    out_.PutLength(group.consumers.size());
    uint64_t owned = 0;
    for (auto& [number, each] : group.consumers) {
      const auto consumer = memtable::StreamConsumer::Of(each.record);
      out_.PutString(consumer.name);
      out_.PutFixed64(static_cast<uint64_t>(consumer.seen_ms));
      ReserveList(each.ids, consumer.pending, sizeof(StreamId));
      owned += consumer.pending;
      HF_TRY_STATUS(out_.Proceed());
    }
    if (owned != stored.pending) return InconsistentStream();
    return out_.Proceed();
  }

  // Pending entries are stored in the order of their groups' numbers.
  Status FillFrom(std::string_view page) {
    for (const char* item : memtable::ItemsIn(page, kStreamRecords)) {
      const std::string_view record = memtable::RecordOf(item);
      if (memtable::TagOf(record) != RecordTag::kPending) continue;
      while (filling_ != groups_.end() && filling_->second.pending.missing == 0) ++filling_;
      if (filling_ == groups_.end()) return InconsistentStream();
      const auto entry = memtable::PendingEntry::Of(record);
      if (memtable::RecordKey::Pending(filling_->first, entry.id).Compare(record) != 0)
        return InconsistentStream();
      HF_TRY_STATUS(Fill(filling_->second, entry));
    }
    if (buffered_bytes_ >= kMostBufferedBytes) FlushLists();
    return {};
  }

  Status Fill(Group& group, const memtable::PendingEntry& entry) {
    const auto owner = group.consumers.find(entry.consumer);
    if (owner == group.consumers.end() || owner->second.ids.missing == 0)
      return InconsistentStream();
    AppendId(owner->second.ids, entry.id);
    AppendId(group.pending, entry.id);
    memtable::RdbEncoder(group.pending.buffer)
        .PutLittleEndian(static_cast<uint64_t>(entry.delivered_ms), sizeof(int64_t));
    AppendWideLength(group.pending.buffer, entry.deliveries);
    buffered_bytes_ += sizeof(StreamId) + kPendingEntryBytes;
    HF_CHECK(pending_left_ > 0);
    --pending_left_;
    return {};
  }

  void AppendId(List& list, const StreamId& id) {
    HF_CHECK(list.missing > 0);
    --list.missing;
    if (list.buffer.empty()) buffered_.push_back(&list);
    char bytes[sizeof(StreamId)];
    memtable::PutId(bytes, 0, id);
    list.buffer.append(bytes, sizeof(bytes));
  }

  void FlushLists() {
    for (List* list : std::exchange(buffered_, {})) {
      HF_DCHECK(!list->buffer.empty());
      out_.Overwrite(list->offset, list->buffer);
      list->offset += list->buffer.size();
      std::string().swap(list->buffer);
    }
    buffered_bytes_ = 0;
  }

  RdbOutput& out_;
  std::map<uint32_t, Group> groups_;  // by number
  std::map<uint32_t, Group>::iterator filling_;
  uint64_t pending_left_ = 0;
  std::vector<List*> buffered_;
  size_t buffered_bytes_ = 0;
};

class LargeStreamWriter {
 public:
  explicit LargeStreamWriter(RdbOutput& out) : out_(out), groups_(out) {}

  Status Write(const EachPart& pages) {
    const uint64_t nodes_at = out_.Reserve(kWideLengthBytes);
    HF_TRY_STATUS(pages([this](std::string_view page) { return TakePage(page); }));
    if (!head_ || head_->length != entries_) return InconsistentStream();
    out_.OverwriteLength(nodes_at, nodes_);
    out_.PutLength(head_->length);
    PutStreamId(out_, head_->last_id);
    PutStreamId(out_, first_id_.value_or(StreamId()));
    PutStreamId(out_, head_->max_deleted_id);
    out_.PutLength(head_->entries_added);
    return groups_.Write(pages);
  }

 private:
  Status TakePage(std::string_view page) {
    std::string blocks = memtable::EmptyStreamRun();
    for (const char* item : memtable::ItemsIn(page, kStreamRecords)) {
      const std::string_view record = memtable::RecordOf(item);
      const RecordTag tag = memtable::TagOf(record);
      if (tag == RecordTag::kHead) head_ = memtable::HeadOf(memtable::CollectionView(page));
      if (tag == RecordTag::kGroup) groups_.NoteGroup(record);
      if (tag == RecordTag::kConsumer) groups_.NoteConsumer(record);
      if (tag != RecordTag::kEntries || memtable::BlockHeader::Of(record).entries == 0) continue;
      if (!first_id_) first_id_ = FirstIdIn(record);
      entries_ += memtable::BlockHeader::Of(record).entries;
      blocks.append(item, memtable::ElementBytes(item));
      memtable::PutItemsOfRun(blocks.data(), memtable::ItemsOfRun(blocks) + 1);
    }
    HF_TRY_STATUS(PutNodes(blocks));
    return out_.Proceed();
  }

  static StreamId FirstIdIn(std::string_view block) {
    memtable::StreamEntry entry;
    const bool found = memtable::BlockReader(block).Next(entry);
    HF_CHECK(found);
    return entry.id;
  }

  // `blocks` is a stream that has nothing but the blocks of one page. DUMP's encoder makes the
  // nodes.
  Status PutNodes(std::string_view blocks) {
    std::string encoded;
    memtable::EncodeStream(encoded, memtable::CollectionView(blocks),
                           memtable::RdbType::kStreamListpacks2, /*compress=*/false);
    memtable::RdbDecoder decoder(std::string_view(encoded).substr(1));
    const uint64_t nodes = HF_TRY(decoder.GetLength());
    HF_CHECK(nodes + 1 == memtable::ItemsOfRun(blocks));
    for (uint64_t node = 0; node < nodes; ++node) {
      out_.PutString(HF_TRY(decoder.GetString()));  // its ID
      out_.PutString(HF_TRY(decoder.GetString()));  // its listpack
    }
    nodes_ += nodes;
    return {};
  }

  RdbOutput& out_;
  StreamGroupWriter groups_;
  std::optional<memtable::StreamHead> head_;
  std::optional<StreamId> first_id_;
  uint64_t nodes_ = 0;
  uint64_t entries_ = 0;
};

}  // namespace

Status WriteLargeStream(RdbOutput& out, const EachPart& pages) {
  return LargeStreamWriter(out).Write(pages);
}

}  // namespace holdfast::snapshot
