#include "server/cluster/log/log_loader.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/check.h"

namespace holdfast::cluster {
namespace {

constexpr uint64_t kRewritePieceBytes = uint64_t{1} << 20;

// Reads a run of segments with consecutive numbers, and then makes it durable.
class RunLoader {
 public:
  RunLoader(const RaftLogOptions& options, std::span<const SegmentName> names)
      : options_(options), names_(names) {}

  // Changes no file.
  Status Scan() {
    HF_CHECK(!names_.empty());
    LogPoint base;
    newest_ = HF_TRY(ReadSegmentHead(options_, names_.front(), base));
    index_.emplace(base);
    index_->AddSegment(newest_.head);
    for (const SegmentName name : names_.subspan(1)) {
      OpenSegment next = HF_TRY(ReadSegmentHead(options_, name, base));
      HF_TRY_STATUS(ScanSealed(base));
      newest_ = std::move(next);
      index_->AddSegment(newest_.head);
    }
    return ScanNewest();
  }

  const LogIndex& index() const { return *index_; }

  Result<LoadedLog> Finish() {
    for (const auto& [name, size] : overlong_) {
      const std::string path = SegmentPath(options_, name);
      const auto file = HF_TRY(options_.file_system->Open(path, {.write = true}));
      HF_TRY_STATUS(file->Truncate(size));
    }
    HF_TRY_STATUS(newest_.file->Truncate(index_->SyncedOffset()));
    HF_TRY_STATUS(RewriteUnprovenTail());
    return LoadedLog{*std::move(index_), std::move(newest_.file)};
  }

 private:
  std::unexpected<Error> Damage(uint64_t offset, std::string_view reason) const {
    return LogDamage(SegmentPath(options_, newest_.head.name), offset, reason);
  }

  // Adds the entries up to `last` to the index, or as many of them as are intact.
  Status ScanEntries(FrameCursor& cursor, uint64_t last) {
    proven_index_ = newest_.head.base_index;
    while (index_->last_index() < last) {
      const uint64_t offset = cursor.offset();
      const auto frame = HF_TRY(cursor.Next());
      if (!frame) break;
      if (frame->header.number != index_->last_index() + 1) {
        return Damage(offset, fmt::format("entry {} follows entry {}", frame->header.number,
                                          index_->last_index()));
      }
      index_->AppendRecovered(frame->header.term,
                              frame->members.list.empty() ? nullptr : &frame->members,
                              cursor.offset() - offset);
      proven_index_ = std::max(proven_index_, frame->header.synced);
    }
    return {};
  }

  // A segment ends at the base of its successor. Anything after that is zeros or was truncated.
  Status ScanSealed(const LogPoint& next) {
    FrameCursor cursor(*newest_.file, newest_.head.file_id, newest_.head.first_offset);
    HF_TRY_STATUS(ScanEntries(cursor, next.index));
    const uint64_t last = index_->last_index();
    if (last < next.index) {
      return Damage(cursor.offset(),
                    fmt::format("entry {} is invalid, but it was synced before the next segment "
                                "was created",
                                last + 1));
    }
    if (last != next.index || index_->TermOf(last) != next.term) {
      return Damage(cursor.offset(), "the next segment does not continue this one");
    }
    const bool sealed = HF_TRY(HasSealAt(*newest_.file, cursor.offset()));
    const uint64_t end = cursor.offset() + (sealed ? kSegmentSeal.size() : 0);
    if (HF_TRY(newest_.file->Size()) > end) overlong_.emplace_back(newest_.head.name, end);
    return {};
  }

  // After a power cut, intact frames may follow a torn one. It is damage only if one of them says
  // that the invalid frame had been synced.
  Status ScanNewest() {
    FrameCursor cursor(*newest_.file, newest_.head.file_id, newest_.head.first_offset);
    HF_TRY_STATUS(ScanEntries(cursor, UINT64_MAX));
    if (HF_TRY(HasSealAt(*newest_.file, cursor.offset())))
      return Damage(cursor.offset(), "the next segment is missing");
    const uint64_t missing = index_->last_index() + 1;
    if (!HF_TRY(cursor.FindProofOfSync(missing))) return {};
    return Damage(
        cursor.offset(),
        fmt::format("entry {} is invalid, but a later entry says that it was synced", missing));
  }

  // Linux marks pages as clean when their sync fails. They can still be read, but only another
  // write gets them to the disk.
  Status RewriteUnprovenTail() {
    File& file = *newest_.file;
    const uint64_t last = index_->last_index();
    if (proven_index_ == last) return file.Sync();
    const SegmentRange tail = index_->Locate(proven_index_ + 1, last, UINT64_MAX);
    HF_CHECK(tail.last == last && tail.segment.name == newest_.head.name);
    std::string piece;
    for (uint64_t done = 0; done < tail.bytes; done += kRewritePieceBytes) {
      piece.resize(std::min(kRewritePieceBytes, tail.bytes - done));
      piece.resize(HF_TRY(file.ReadAt(tail.offset + done, piece)));
      const std::string_view parts[] = {piece};
      HF_TRY_STATUS(file.WriteAt(tail.offset + done, parts));
    }
    HF_TRY_STATUS(file.Sync());

    // The kernel may have evicted such a page between the scan and the copy.
    FrameCursor cursor(file, newest_.head.file_id, tail.offset);
    while (cursor.offset() < tail.offset + tail.bytes) {
      if (HF_TRY(cursor.Next()).has_value()) continue;
      return MakeError(ErrorCode::kIoError,
                       fmt::format("{} changed at offset {} while it was being recovered",
                                   SegmentPath(options_, newest_.head.name), cursor.offset()));
    }
    return {};
  }

  const RaftLogOptions& options_;
  const std::span<const SegmentName> names_;
  std::optional<LogIndex> index_;
  OpenSegment newest_;         // It is the newest segment that the scan has reached.
  uint64_t proven_index_ = 0;  // A frame of that segment says that this entry was synced.
  std::vector<std::pair<SegmentName, uint64_t>> overlong_;  // Each is to be cut to that size.
};

// Returns the segments with consecutive numbers at the end of `names`. A crash while old segments
// were being removed may have left some before a gap.
std::span<const SegmentName> NewestConsecutive(std::span<const SegmentName> names) {
  HF_CHECK(!names.empty());
  size_t first = names.size() - 1;
  while (first > 0 && names[first - 1].run == names[first].run &&
         names[first - 1].sequence + 1 == names[first].sequence) {
    --first;
  }
  return names.subspan(first);
}

Status RemoveOtherSegments(const RaftLogOptions& options, std::span<const SegmentName> all,
                           std::span<const SegmentName> kept) {
  FileSystem& files = *options.file_system;
  // The segments that stay must be durable before any other goes.
  HF_TRY_STATUS(files.SyncDirectory(options.directory));
  HF_TRY_STATUS(RemoveUnfinishedSegment(options));
  if (all.size() == kept.size()) return {};
  for (const SegmentName name : all) {
    if (std::ranges::binary_search(kept, name)) continue;
    HF_TRY_STATUS(files.Unlink(SegmentPath(options, name)));
  }
  return files.SyncDirectory(options.directory);
}

}  // namespace

Result<LoadedLog> LoadRaftLog(const RaftLogOptions& options, uint64_t snapshot_index) {
  const std::vector<SegmentName> all = HF_TRY(ListSegments(options));
  if (snapshot_index == 0) {
    HF_TRY_STATUS(RemoveOtherSegments(options, all, {}));
    return LoadedLog{LogIndex(LogPoint{}), nullptr};
  }
  std::string found = "it has no segment with that entry";
  for (std::span<const SegmentName> rest = all; !rest.empty();) {
    const std::span<const SegmentName> run = NewestConsecutive(rest);
    RunLoader loader(options, run);
    HF_TRY_STATUS(loader.Scan());
    const uint64_t base = loader.index().base_index();
    const uint64_t last = loader.index().last_index();
    if (base <= snapshot_index && snapshot_index <= last) {
      HF_TRY_STATUS(RemoveOtherSegments(options, all, run));
      return loader.Finish();
    }
    // Only a run that Reset began and that was never used may be passed over. Any other may have
    // entries that this node has acknowledged.
    if (run.back().sequence != 1 || last != base) {
      found = fmt::format("its newest consecutive segments go from {} to {}", base, last);
      break;
    }
    rest = rest.first(rest.size() - run.size());
  }
  return MakeError(ErrorCode::kCorruption,
                   fmt::format("the raft log in {} does not continue the checkpoint at entry {}: "
                               "{}; replace this node with `holdfast-server cluster replace`",
                               options.directory, snapshot_index, found));
}

}  // namespace holdfast::cluster
