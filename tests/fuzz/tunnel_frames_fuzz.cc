// Fuzzes the parser of a tunnel's frames. The first byte of the input chooses the size of the
// pieces. The pieces must not change the outcome, and the frames must encode to the same bytes.
// Files under test: server/net/peer/tunnel_frames.cc
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "holdfast/check.h"
#include "server/net/peer/tunnel_frames.h"

namespace {

using holdfast::server::TunnelFrame;
using holdfast::server::TunnelFrameParser;

struct TunnelOutcome {
  std::string encoded;
  bool failed = false;
  bool operator==(const TunnelOutcome&) const = default;
};

TunnelOutcome Parse(std::string_view bytes, size_t piece_bytes) {
  TunnelFrameParser parser;
  TunnelOutcome outcome;
  for (size_t at = 0; at < bytes.size() && !outcome.failed; at += piece_bytes) {
    // The copy lets a sanitizer notice if the parser uses an earlier piece.
    const std::string copy(bytes.substr(at, piece_bytes));
    std::string_view piece = copy;
    TunnelFrame frame;
    TunnelFrameParser::Found found = parser.Next(piece, frame);
    for (; found == TunnelFrameParser::Found::kFrame; found = parser.Next(piece, frame)) {
      HF_CHECK(frame.twin != 0 && frame.data.size() <= holdfast::server::kMostTunnelDataBytes &&
               frame.credit <= holdfast::server::kTunnelWindowBytes);
      outcome.encoded.append(holdfast::server::EncodeTunnelFrameStart(frame)).append(frame.data);
    }
    outcome.failed = found == TunnelFrameParser::Found::kMalformed;
    HF_CHECK(outcome.failed || piece.empty());
  }
  return outcome;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  const TunnelOutcome whole = Parse(bytes, size);
  HF_CHECK(bytes.starts_with(whole.encoded));
  HF_CHECK(Parse(bytes, size_t{data[0]} + 1) == whole);
  return 0;
}
