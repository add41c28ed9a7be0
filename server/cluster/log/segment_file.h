// These functions name and create the segment files of the Raft log, and read their frames.
// formats.md describes the format.
//
// The functions may be called from any thread, and one thread uses a FrameCursor. Bytes that are
// wrong or that the disk repeatedly fails to read are kCorruption. Other errors are returned.
#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "aof/format/frame.h"
#include "server/cluster/log/raft_log.h"

namespace holdfast::cluster {

// It follows the last entry of a segment that has a successor, so the loss of that file shows.
// No payload ends like this, because all end with CRLF.
inline constexpr std::string_view kSegmentSeal = "#HF:sealed\n";

Result<size_t> ReadSegmentBytes(File& file, uint64_t offset, std::span<char> buffer);
Result<bool> HasSealAt(File& file, uint64_t offset);

struct SegmentName {
  uint64_t run = 0;       // Each RaftLog::Reset begins a run with a higher number.
  uint64_t sequence = 0;  // It counts the segments of a run.
  auto operator<=>(const SegmentName&) const = default;
};

struct SegmentHead {
  SegmentName name;
  uint64_t file_id = 0;
  uint64_t base_index = 0;
  uint64_t first_offset = 0;  // The first entry begins here, after the base frame.
};

struct OpenSegment {
  SegmentHead head;
  std::unique_ptr<File> file;
};

// Consecutive entries that lie in one segment.
struct SegmentRange {
  SegmentHead segment;
  uint64_t first = 0;
  uint64_t last = 0;
  uint64_t offset = 0;
  uint64_t bytes = 0;
};

std::string SegmentPath(const RaftLogOptions& options, SegmentName name);
// Returns the segments in ascending order, and ignores all other files.
Result<std::vector<SegmentName>> ListSegments(const RaftLogOptions& options);
// The segment appears atomically with its base frame, and is durable on return.
Result<OpenSegment> CreateSegment(const RaftLogOptions& options, SegmentName name,
                                  const LogPoint& base);
// Removes what an interrupted CreateSegment left, if anything.
Status RemoveUnfinishedSegment(const RaftLogOptions& options);
// Opens a segment and reads its base frame into `base`.
Result<OpenSegment> ReadSegmentHead(const RaftLogOptions& options, SegmentName name,
                                    LogPoint& base);
// Reads and verifies the entries. They share one buffer.
Result<std::vector<Entry>> ReadSegmentRange(const RaftLogOptions& options,
                                            const SegmentRange& range);
std::unexpected<Error> LogDamage(std::string_view path, uint64_t offset, std::string_view reason);

// Verifies the frames of a segment one after the other, with little memory however large they are.
class FrameCursor {
 public:
  struct Frame {
    aof::FrameHeader header;
    Members members;  // Its list is empty unless the payload is a members note.
  };

  FrameCursor(File& file, uint64_t file_id, uint64_t offset)
      : file_(file), file_id_(file_id), offset_(offset) {}

  // Returns nothing, and does not advance, unless an intact frame begins at offset().
  Result<std::optional<Frame>> Next();
  // Whether a valid header anywhere after offset() says that the entry `index` was synced.
  Result<bool> FindProofOfSync(uint64_t index);
  // Returns the header at offset() if it is valid. Its payload may be damaged.
  Result<std::optional<aof::FrameHeader>> HeaderHere();
  // Advances to the next valid header after offset(), and returns it. Its payload may be damaged.
  Result<std::optional<aof::FrameHeader>> SkipToNextHeader();
  uint64_t offset() const { return offset_; }

 private:
  // Returns the offset of the first valid header from `from` on, and stores it in `header`.
  Result<std::optional<uint64_t>> FindHeader(uint64_t from, aof::FrameHeader& header);
  // Returns the buffered bytes from `offset` on: at least `least`, unless the file ends first.
  Result<std::string_view> Peek(uint64_t offset, size_t least);

  File& file_;
  const uint64_t file_id_;
  uint64_t offset_;
  std::string buffer_;
  uint64_t buffer_offset_ = 0;
  bool buffer_ends_file_ = false;
};

}  // namespace holdfast::cluster
