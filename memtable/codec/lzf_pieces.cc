#include "memtable/codec/lzf_pieces.h"

#include <liblzf/lzf.h>

#include <cstdint>

#include "holdfast/check.h"

namespace holdfast::memtable {

void AppendLzfPiece(std::string& out, std::string_view piece) {
  HF_CHECK(!piece.empty() && piece.size() <= UINT32_MAX);
  const auto size = static_cast<unsigned>(piece.size());
  const size_t start = out.size();
  out.resize(start + size);
  const unsigned written = lzf_compress(piece.data(), size, out.data() + start, size);
  HF_CHECK(written <= size);
  out.resize(start + written);
  if (written > 0) return;
  // A run of literals follows a byte that holds its length minus one.
  constexpr size_t kLongestLiteralRun = 32;
  for (size_t at = 0; at < piece.size(); at += kLongestLiteralRun) {
    const std::string_view literals = piece.substr(at, kLongestLiteralRun);
    out += static_cast<char>(literals.size() - 1);
    out += literals;
  }
}

}  // namespace holdfast::memtable
