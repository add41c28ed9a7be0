// Fuzzes the decoder of the bytes between nodes. The first byte of the input chooses the size of
// the pieces, and whether a valid greeting is put before the rest. The pieces must not change the
// outcome, and whatever decodes must encode to the same bytes.
// Files under test: server/cluster/peers/wire.cc server/cluster/log/members.cc
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "aof/format/crc32c.h"
#include "holdfast/check.h"
#include "server/cluster/peers/wire.h"

namespace {

using namespace holdfast::cluster;  // NOLINT(google-build-using-namespace)

struct Outcome {
  std::string encoded;
  bool failed = false;
  bool operator==(const Outcome&) const = default;
};

std::string Encode(const WireDecoder::Item& item) {
  if (const auto* greeting = std::get_if<Greeting>(&item)) return EncodeGreeting(*greeting);
  const auto& message = std::get<Message>(item);
  if (const auto* append = std::get_if<AppendEntries>(&message)) {
    for (const Entry& entry : append->entries)
      HF_CHECK(!entry.payload.empty() && entry.crc == holdfast::aof::Crc32c(0, entry.payload));
  }
  return EncodeMessage(message);
}

Outcome Decode(std::string_view bytes, size_t piece_bytes) {
  WireDecoder decoder;
  Outcome outcome;
  for (size_t at = 0; at < bytes.size(); at += piece_bytes) {
    for (std::string_view piece = bytes.substr(at, piece_bytes); !piece.empty();) {
      const auto next = decoder.Next(piece);
      outcome.failed = !next;
      if (outcome.failed) return outcome;
      if (next->has_value()) outcome.encoded += Encode(**next);
    }
  }
  HF_CHECK(decoder.in_item() == (outcome.encoded.size() < bytes.size()));
  return outcome;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  std::string bytes;
  if (data[0] % 2 == 1) bytes = EncodeGreeting({.hello = {.id = 1, .address = {"host", 1, 2}}});
  bytes.append(reinterpret_cast<const char*>(data) + 1, size - 1);
  const Outcome whole = Decode(bytes, bytes.size() + 1);
  HF_CHECK(bytes.starts_with(whole.encoded));
  HF_CHECK(Decode(bytes, data[0] / 2 + 1) == whole);
  return 0;
}
