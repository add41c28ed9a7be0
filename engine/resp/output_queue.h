// What a connection has still to send: text being written, behind pieces that are complete. A long
// text is closed into a piece, so that a client that reads slowly frees what it has read; a long
// value is a piece by reference, never copied.
//
// Positions count all bytes ever appended. Owned by a connection, used by its I/O thread; nothing
// here can fail.
#pragma once

#include <algorithm>
#include <cstdint>
#include <list>
#include <span>
#include <string>
#include <string_view>

#include "holdfast/memory.h"

namespace holdfast::server {

class OutputQueue {
 public:
  static constexpr size_t kPieceBytes = 64 << 10;

  // The end of the queue, to be appended to. Not kept over any other call.
  std::string& text() { return text_; }
  // Appends a copy of the bytes.
  void Append(std::string_view bytes) {
    CloseLongText();
    text_ += bytes;
  }
  // `bytes` lie in `block`; not empty.
  void AppendBlock(BlockRef block, std::string_view bytes);
  // The same for what many outputs share, which is counted elsewhere.
  void AppendShared(BlockRef block);
  // All that the other has not sent. It is empty then.
  void TakeFrom(OutputQueue& other);
  // Before more is appended: a text that is long enough becomes a piece.
  // True: it did.
  bool CloseLongText() {
    if (text_.size() < kPieceBytes) [[likely]]
      return false;
    CloseText();
    return true;
  }

  uint64_t end() const { return text_start_ + text_.size(); }
  uint64_t sent() const { return sent_; }
  uint64_t UnsentBytes() const { return end() - sent_; }
  // Of them, what AppendShared brought.
  uint64_t SharedBytes() const { return std::min(shared_bytes_, UnsentBytes()); }
  // What is left of the block that is being sent, which is one long value or message.
  uint64_t UnsentBytesOfBlock() const;
  // The unsent bytes before position `limit`, in order, as far as `parts` reaches: how many of
  // `parts` were filled.
  size_t Unsent(uint64_t limit, std::span<std::string_view> parts) const;
  void MarkSent(uint64_t bytes);
  // Drops what is unsent; all positions so far count as sent.
  void Drop();
  // Frees the buffer that an empty queue keeps.
  void FreeIfEmpty() {
    if (UnsentBytes() == 0) std::string().swap(text_);
  }

 private:
  struct Piece {
    uint64_t start = 0;
    std::string text;  // if there is no block
    BlockRef block;
    std::string_view part;  // of the block
    bool shared = false;
    std::string_view bytes() const { return block ? part : std::string_view(text); }
  };
  void CloseText();

  std::list<Piece> pieces_;
  std::string text_;
  uint64_t text_start_ = 0;
  uint64_t sent_ = 0;
  uint64_t shared_bytes_ = 0;  // of pieces that are not sent to their end
};

}  // namespace holdfast::server
