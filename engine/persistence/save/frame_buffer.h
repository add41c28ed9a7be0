// Buffers keyspace entries as framed RESP commands for a base file. A reader of the file holds one
// frame in memory at a time, so a frame ends as soon as an entry, or one command of a collection,
// fills it. One thread at a time uses the buffer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/memory.h"
#include "memtable/entry.h"

namespace holdfast {

class FrameBuffer {
 public:
  // Bytes, or a block that is shared with the keyspace.
  struct Piece {
    std::string bytes;
    BlockRef block;
  };

  // Encodes an entry, or shares a long value's block.
  void AddString(const memtable::Entry& entry, int database);
  // A group by itself: a frame may end behind it.
  void Add(std::span<const std::string_view> command, int database);
  // The last frame, be it full or not.
  void End() {
    if (size_ > in_ended_frames_) EndFrame();
  }

  uint64_t size() const { return size_; }
  bool has_frames() const { return !frame_ends_.empty(); }
  // Calls `take(pieces)` for each frame that has ended, as long as that succeeds.
  template <typename Take>
  auto ForEachFrame(const Take& take) const -> decltype(take(std::span<const Piece>())) {
    size_t first = 0;
    for (const size_t end : frame_ends_) {
      if (auto taken = take(std::span(pieces_).subspan(first, end - first)); !taken) return taken;
      first = end;
    }
    return {};
  }

  // A frame is at most so long, and one entry.
  static constexpr uint64_t kFrameBytes = uint64_t{1} << 20;

 private:
  std::string& Tail();
  void Select(int database);
  void AddCommand(std::span<const std::string_view> args);
  void EndFrame();
  void EndFullFrame() {
    if (size_ - in_ended_frames_ >= kFrameBytes) EndFrame();
  }

  std::vector<Piece> pieces_;
  std::vector<size_t> frame_ends_;  // how many pieces come before each
  uint64_t size_ = 0;
  uint64_t in_ended_frames_ = 0;  // of `size_`
  int database_ = 0;
};

}  // namespace holdfast
