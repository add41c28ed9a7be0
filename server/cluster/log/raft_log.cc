#include "server/cluster/log/raft_log.h"

#include <algorithm>
#include <utility>

#include "aof/format/crc32c.h"
#include "engine/support/mutex.h"
#include "holdfast/check.h"
#include "server/cluster/log/log_index.h"
#include "server/cluster/log/log_loader.h"
#include "server/cluster/log/segment_file.h"
#include "server/cluster/log/segment_writer.h"

namespace holdfast::cluster {
namespace {

constexpr uint64_t kMostFlushBytes = uint64_t{4} << 20;
// This bounds the time for which Flush and Read hold the lock.
constexpr size_t kMostEntriesPerLock = 8192;

// Connects the index in memory with the files. The lock is never held during I/O.
class SegmentedRaftLog final : public RaftLog {
 public:
  SegmentedRaftLog(RaftLogOptions options, LoadedLog loaded)
      : options_(std::move(options)),
        index_(std::move(loaded.index)),
        index_on_disk_(index_.last_index()) {
    if (loaded.newest_file == nullptr) return;
    writer_.emplace(options_, index_, std::move(loaded.newest_file));
    oldest_on_disk_ = writer_->oldest_sequence();
  }

  void Append(Entry entry) override {
    const MutexLock lock(mutex_);
    index_.Append(std::move(entry));
  }

  void TruncateFrom(uint64_t index) override {
    const MutexLock lock(mutex_);
    index_.TruncateFrom(index);
    unchanged_up_to_ = std::min(unchanged_up_to_, index - 1);
    ++removals_;
  }

  void DropBefore(uint64_t index) override {
    const MutexLock lock(mutex_);
    const size_t segments = index_.segments().size();
    index_.DropBefore(index);
    if (index_.segments().size() != segments) ++removals_;
  }

  void LimitSegments(uint64_t bytes) override {
    HF_CHECK(bytes > 0);
    const MutexLock lock(mutex_);
    segment_bytes_ = std::min(bytes, options_.segment_bytes);
  }

  bool NeedsFlush() const override {
    const MutexLock lock(mutex_);
    if (index_.segments().empty()) return false;
    return index_.synced_index() < std::max(index_.last_index(), index_on_disk_) ||
           oldest_on_disk_ < index_.segments().front().name.sequence || wants_fill_;
  }

  Status Flush() override {
    if (failure_) return std::unexpected(*failure_);
    if (!writer_) return {};
    FlushWork work = PlanFlush();
    Status status = CarryOut(work);
    if (status) {
      // The entries that leave the cache are freed here, after the lock has been released.
      const std::vector<Entry> released = Publish(work);
    } else {
      failure_ = status.error();
    }
    return status;
  }

  uint64_t base_index() const override {
    const MutexLock lock(mutex_);
    return index_.base_index();
  }
  uint64_t last_index() const override {
    const MutexLock lock(mutex_);
    return index_.last_index();
  }
  uint64_t synced_index() const override {
    const MutexLock lock(mutex_);
    return index_.synced_index();
  }
  uint64_t TermOf(uint64_t index) const override {
    const MutexLock lock(mutex_);
    return index_.TermOf(index);
  }
  MembersEntry MembersAt(uint64_t index) const override {
    const MutexLock lock(mutex_);
    return index_.MembersAt(index);
  }
  uint64_t BytesAfter(uint64_t index) const override {
    const MutexLock lock(mutex_);
    return index_.BytesAfter(index);
  }
  uint64_t BytesBetween(uint64_t index, uint64_t last) const override {
    HF_CHECK(index <= last);
    const MutexLock lock(mutex_);
    return index_.BytesAfter(index) - index_.BytesAfter(last);
  }
  aof::SyncTimes sync_times() const override {
    const MutexLock lock(mutex_);
    return sync_times_;
  }

  Result<std::vector<Entry>> Read(uint64_t first, uint64_t last,
                                  uint64_t most_bytes) const override {
    Reading reading{.first = first, .last = std::max(first, last), .most_bytes = most_bytes};
    while (!reading.Done()) {
      const std::optional<SegmentRange> range = HF_TRY(ReadFromMemory(reading));
      if (!range) continue;
      auto entries = ReadSegmentRange(options_, *range);
      if (entries) {
        for (Entry& entry : *entries) reading.Add(std::move(entry));
        continue;
      }
      // The file may have been cut or removed on purpose. Then the next round starts over.
      const MutexLock lock(mutex_);
      if (reading.removals != removals_) continue;
      if (!damage_ && entries.error().code == ErrorCode::kCorruption) damage_ = entries.error();
      return entries;
    }
    return std::move(reading.entries);
  }
  std::optional<Error> damage() const override {
    const MutexLock lock(mutex_);
    return damage_;
  }

 private:
  // What one Flush does.
  struct FlushWork {
    uint64_t oldest_kept = 0;          // Segments with a lower sequence number were dropped.
    std::optional<LogPoint> new_base;  // It is set if a segment is to begin.
    uint64_t end_offset = 0;           // The previous segment then ends here.
    std::vector<Entry> entries;
    // These are its results.
    std::optional<SegmentHead> new_segment;
    std::vector<uint64_t> frame_sizes;
    int64_t write_ns = 0;
  };

  // The progress of one Read.
  struct Reading {
    uint64_t first = 0;
    uint64_t last = 0;
    uint64_t most_bytes = 0;
    uint64_t removals = 0;  // The entries were collected while removals_ had this value.
    uint64_t bytes = 0;
    std::vector<Entry> entries = {};

    uint64_t Next() const { return first + entries.size(); }
    bool Done() const { return !entries.empty() && (Next() > last || bytes >= most_bytes); }
    void Add(Entry entry) {
      bytes += entry.payload.size();
      entries.push_back(std::move(entry));
    }
  };

  // Adds entries that are in memory, or returns where in the files the next ones are.
  Result<std::optional<SegmentRange>> ReadFromMemory(Reading& reading) const HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    if (reading.first <= index_.base_index() || reading.first > index_.last_index()) {
      return MakeError(ErrorCode::kNotFound,
                       "entry " + std::to_string(reading.first) + " is not in the raft log");
    }
    if (reading.removals != removals_) {
      // Entries from before and after a truncation must not be mixed.
      reading.removals = removals_;
      reading.entries.clear();
      reading.bytes = 0;
    }
    reading.last = std::min(reading.last, index_.last_index());
    const uint64_t last = std::min(reading.last, reading.Next() + kMostEntriesPerLock - 1);
    if (index_.FindCached(reading.Next()) == nullptr) {
      return index_.Locate(reading.Next(), last, reading.most_bytes - reading.bytes);
    }
    while (!reading.Done() && reading.Next() <= last) {
      reading.Add(*index_.FindCached(reading.Next()));
    }
    return std::nullopt;
  }

  FlushWork PlanFlush() HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    unchanged_up_to_ = UINT64_MAX;
    const uint64_t synced = index_.synced_index();
    HF_CHECK(synced <= writer_->last_index());
    FlushWork work;
    work.oldest_kept = index_.segments().front().name.sequence;
    uint64_t room = writer_->Room(segment_bytes_);
    const bool truncated = synced < writer_->last_index();
    if (truncated || (room == 0 && synced < index_.last_index())) {
      work.new_base = {synced, index_.TermOf(synced), index_.MembersAt(synced).members};
      work.end_offset = index_.SyncedOffset();
      room = segment_bytes_;
    }
    uint64_t bytes = 0;
    for (uint64_t next = synced + 1; next <= index_.last_index(); ++next) {
      const Entry* entry = index_.FindCached(next);
      HF_CHECK(entry != nullptr);
      work.entries.push_back(*entry);
      bytes += entry->payload.size();
      if (bytes >= std::min(room, kMostFlushBytes)) break;
      if (work.entries.size() == kMostEntriesPerLock) break;
    }
    return work;
  }

  Status CarryOut(FlushWork& work) HF_EXCLUDES(mutex_) {
    // A removal delays the entries, so each Flush removes only one file.
    const bool removes = writer_->oldest_sequence() < work.oldest_kept;
    if (removes) HF_TRY_STATUS(writer_->RemoveOldest());
    if (work.new_base) {
      work.new_segment = HF_TRY(writer_->BeginSegment(*work.new_base, work.end_offset));
    }
    if (!work.entries.empty()) {
      const int64_t started_ns = NowNs();
      work.frame_sizes = HF_TRY(writer_->Write(work.entries));
      work.write_ns = NowNs() - started_ns;
    } else if (!removes && !work.new_base && writer_->WantsFill()) {
      return writer_->Fill();
    }
    return {};
  }

  int64_t NowNs() const { return options_.clock == nullptr ? 0 : options_.clock->MonotonicNs(); }

  // Records what has become durable, as far as it was not truncated meanwhile. If it was, the files
  // are ahead of synced_index(), and the next Flush discards the rest.
  std::vector<Entry> Publish(const FlushWork& work) HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    if (work.new_segment && work.new_segment->base_index <= unchanged_up_to_) {
      index_.AddSegment(*work.new_segment);
    }
    uint64_t next = writer_->last_index() - work.frame_sizes.size() + 1;
    for (const uint64_t size : work.frame_sizes) {
      if (next > unchanged_up_to_) break;
      HF_CHECK(next == index_.synced_index() + 1);
      index_.MarkSynced(size);
      ++next;
    }
    if (!work.frame_sizes.empty()) sync_times_.Add(work.write_ns);
    index_on_disk_ = writer_->last_index();
    oldest_on_disk_ = writer_->oldest_sequence();
    wants_fill_ = writer_->WantsFill();
    return index_.TrimCache(options_.cache_bytes);
  }

  const RaftLogOptions options_;
  // Only the disk thread uses these. An empty log has no writer.
  std::optional<SegmentWriter> writer_;
  std::optional<Error> failure_;

  mutable Mutex mutex_;
  LogIndex index_ HF_GUARDED_BY(mutex_);
  uint64_t segment_bytes_ HF_GUARDED_BY(mutex_) = options_.segment_bytes;
  // No entry up to this index has been truncated since the current Flush began.
  uint64_t unchanged_up_to_ HF_GUARDED_BY(mutex_) = UINT64_MAX;
  uint64_t removals_ HF_GUARDED_BY(mutex_) = 0;  // It counts truncations and drops.
  aof::SyncTimes sync_times_ HF_GUARDED_BY(mutex_);
  mutable std::optional<Error> damage_ HF_GUARDED_BY(mutex_);
  // These describe the writer as the last Flush left it.
  uint64_t index_on_disk_ HF_GUARDED_BY(mutex_);
  uint64_t oldest_on_disk_ HF_GUARDED_BY(mutex_) = 0;
  bool wants_fill_ HF_GUARDED_BY(mutex_) = false;
};

}  // namespace

Entry MakeEntry(uint64_t term, UnixMs unix_ms, std::string payload) {
  auto owner = std::make_shared<const std::string>(std::move(payload));
  const std::string_view bytes = *owner;
  return {term, unix_ms, aof::Crc32c(0, bytes), bytes, std::move(owner)};
}

Result<std::unique_ptr<RaftLog>> RaftLog::Open(RaftLogOptions options, uint64_t snapshot_index) {
  HF_CHECK(options.file_system != nullptr);
  LoadedLog loaded = HF_TRY(LoadRaftLog(options, snapshot_index));
  return std::make_unique<SegmentedRaftLog>(std::move(options), std::move(loaded));
}

Status RaftLog::Reset(const RaftLogOptions& options, const LogPoint& base) {
  HF_CHECK(options.file_system != nullptr && options.random != nullptr);
  if (base.index < kLeastBaseIndex) {
    return MakeError(ErrorCode::kInvalidArgument,
                     "a raft log cannot begin at entry " + std::to_string(base.index));
  }
  if (const auto members = ParseMembersNote(FormatMembersNote(base.members)); !members) {
    return MakeError(ErrorCode::kInvalidArgument, members.error().message);
  }
  const std::vector<SegmentName> names = HF_TRY(ListSegments(options));
  HF_TRY(CreateSegment(options, {names.empty() ? 1 : names.back().run + 1, 1}, base));
  return {};
}

// The directory is not synced: a segment that returns after a crash does no harm.
Status RaftLog::RemoveBefore(const RaftLogOptions& options, uint64_t snapshot_index) {
  HF_CHECK(options.file_system != nullptr);
  const std::vector<SegmentName> names = HF_TRY(ListSegments(options));
  for (size_t i = 1; i < names.size(); ++i) {
    if (names[i - 1].run != names[i].run) continue;
    LogPoint base;
    HF_TRY(ReadSegmentHead(options, names[i], base));
    if (base.index >= snapshot_index) break;
    HF_TRY_STATUS(options.file_system->Unlink(SegmentPath(options, names[i - 1])));
  }
  return {};
}

}  // namespace holdfast::cluster
