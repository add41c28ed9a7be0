// A queue of bytes that wait to be sent to another node. Long pieces can be shared instead of
// copied. One thread uses a queue, and nothing here can fail.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace holdfast::server {

class PeerOutput {
 public:
  void Append(std::string_view bytes) {
    if (bytes.empty()) return;
    if (pieces_.empty() || !pieces_.back().shared.empty() ||
        pieces_.back().copied.size() >= kJoinedBytes)
      pieces_.emplace_back();
    pieces_.back().copied.append(bytes);
    size_ += bytes.size();
  }

  void AppendShared(std::string_view bytes, std::shared_ptr<const void> owner) {
    if (bytes.empty()) return;
    pieces_.push_back({{}, bytes, std::move(owner)});
    size_ += bytes.size();
  }

  // Fills `room` with the first pieces, and returns the filled part.
  std::span<const std::string_view> Front(std::span<std::string_view> room) const {
    const size_t count = std::min(room.size(), pieces_.size());
    for (size_t i = 0; i < count; ++i) room[i] = pieces_[i].bytes().substr(i == 0 ? taken_ : 0);
    return room.first(count);
  }

  void Drop(size_t bytes) {
    size_ -= bytes;
    taken_ += bytes;
    while (!pieces_.empty() && taken_ >= pieces_.front().bytes().size()) {
      taken_ -= pieces_.front().bytes().size();
      pieces_.pop_front();
    }
  }

  uint64_t size() const { return size_; }

 private:
  static constexpr size_t kJoinedBytes = 64 << 10;

  struct Piece {
    std::string copied;
    std::string_view shared;
    std::shared_ptr<const void> owner;
    std::string_view bytes() const { return shared.empty() ? copied : shared; }
  };

  std::deque<Piece> pieces_;
  size_t taken_ = 0;  // This much of the first piece has been dropped.
  uint64_t size_ = 0;
};

}  // namespace holdfast::server
