#include "server/net/peer/tunnel_frames.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::server {
namespace {

constexpr size_t kTunnelNumberBytes = 8;
constexpr size_t kTunnelSizeBytes = 4;

void AppendTunnelField(std::string& out, uint64_t value, size_t size) {
  for (size_t i = 0; i < size; ++i) out.push_back(static_cast<char>(value >> (8 * i)));
}

uint64_t ReadTunnelField(std::string_view bytes) {
  uint64_t value = 0;
  for (size_t i = 0; i < bytes.size(); ++i)
    value |= uint64_t{static_cast<uint8_t>(bytes[i])} << (8 * i);
  return value;
}

// Fills in the twin and the kind. Returns the size of the whole frame if the header is valid.
std::optional<size_t> DecodeTunnelHeader(std::string_view header, TunnelFrame& frame) {
  using Kind = TunnelFrame::Kind;
  const auto kind = static_cast<uint8_t>(header[kTunnelNumberBytes]);
  const uint64_t twin = ReadTunnelField(header.substr(0, kTunnelNumberBytes));
  const uint64_t size = ReadTunnelField(header.substr(kTunnelNumberBytes + 1, kTunnelSizeBytes));
  if (twin == 0 || kind > std::to_underlying(Kind::kClose)) return std::nullopt;
  frame = {.twin = twin, .kind = static_cast<Kind>(kind)};
  const bool fits = frame.kind == Kind::kData
                        ? size > 0 && size <= kMostTunnelDataBytes
                        : size == (frame.kind == Kind::kCredit ? kTunnelSizeBytes : 0);
  if (!fits) return std::nullopt;
  return kTunnelHeaderBytes + size;
}

}  // namespace

std::string EncodeTunnelFrameStart(const TunnelFrame& frame) {
  const bool is_credit = frame.kind == TunnelFrame::Kind::kCredit;
  HF_DCHECK(frame.data.size() <= kMostTunnelDataBytes);
  HF_DCHECK(frame.data.empty() == (frame.kind != TunnelFrame::Kind::kData));
  std::string out;
  AppendTunnelField(out, frame.twin, kTunnelNumberBytes);
  out.push_back(static_cast<char>(frame.kind));
  AppendTunnelField(out, is_credit ? kTunnelSizeBytes : frame.data.size(), kTunnelSizeBytes);
  if (is_credit) AppendTunnelField(out, frame.credit, kTunnelSizeBytes);
  return out;
}

TunnelFrameParser::Found TunnelFrameParser::Next(std::string_view& input, TunnelFrame& frame) {
  if (std::exchange(returned_partial_, false)) partial_.clear();
  const bool has_header = partial_.empty() && input.size() >= kTunnelHeaderBytes;
  if (!has_header && !Collect(input, kTunnelHeaderBytes)) return Found::kNothing;
  const std::optional<size_t> size =
      DecodeTunnelHeader(has_header ? input : std::string_view(partial_), frame);
  if (!size) return Found::kMalformed;
  std::string_view body;
  if (has_header && input.size() >= *size) {
    body = input.substr(0, *size);
    input.remove_prefix(*size);
  } else {
    if (!Collect(input, *size)) return Found::kNothing;
    body = partial_;
    returned_partial_ = true;
  }
  body.remove_prefix(kTunnelHeaderBytes);
  if (frame.kind == TunnelFrame::Kind::kData) frame.data = body;
  if (frame.kind != TunnelFrame::Kind::kCredit) return Found::kFrame;
  frame.credit = static_cast<uint32_t>(ReadTunnelField(body));
  return frame.credit > 0 && frame.credit <= kTunnelWindowBytes ? Found::kFrame : Found::kMalformed;
}

// Moves input to partial_, and returns true once that has at least `size` bytes.
bool TunnelFrameParser::Collect(std::string_view& input, size_t size) {
  const std::string_view taken = input.substr(0, size - std::min(size, partial_.size()));
  partial_.append(taken);
  input.remove_prefix(taken.size());
  return partial_.size() >= size;
}

}  // namespace holdfast::server
