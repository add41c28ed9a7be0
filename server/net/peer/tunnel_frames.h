// The frames of a tunnel (formats.md, "Tunnels"). One thread uses a parser, and a stream that was
// found to be malformed must be given up.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::server {

inline constexpr size_t kTunnelHeaderBytes = 13;
inline constexpr size_t kMostTunnelDataBytes = 64 << 10;
// Each twin begins with this much credit in each direction, and never has more. With much less than
// a socket's buffers, a burst of messages would take a fast subscriber over its output limit.
inline constexpr uint32_t kTunnelWindowBytes = 2 << 20;

struct TunnelFrame {
  // These numbers are sent between nodes, and are never changed.
  enum class Kind : uint8_t { kOpen = 0, kData = 1, kCredit = 2, kClose = 3 };

  uint64_t twin = 0;
  Kind kind = Kind::kOpen;
  std::string_view data = {};  // Only kData has it.
  uint32_t credit = 0;         // Only kCredit has it.
};

// Returns the bytes of the frame that precede its `data`.
std::string EncodeTunnelFrameStart(const TunnelFrame& frame);

class TunnelFrameParser {
 public:
  enum class Found : uint8_t { kNothing, kFrame, kMalformed };

  // Takes the next frame from the front of `input`. After kNothing, `input` is empty and the parser
  // holds the incomplete frame. The frame's data is valid until the next call, and no longer than
  // the bytes of `input`.
  Found Next(std::string_view& input, TunnelFrame& frame);

 private:
  bool Collect(std::string_view& input, size_t size);

  std::string partial_;
  bool returned_partial_ = false;  // The previous frame points into partial_.
};

}  // namespace holdfast::server
