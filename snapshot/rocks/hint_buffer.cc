#include "snapshot/rocks/hint_buffer.h"

#include <algorithm>
#include <string_view>

#include "holdfast/check.h"
#include "snapshot/format/byte_coding.h"
#include "snapshot/rocks/landing.h"

namespace holdfast::snapshot {

// A snapshot on a full disk has to write the whole buffer from the reserve.
void HintBuffer::SetMemoryLimit(uint64_t bytes) {
  constexpr uint64_t kPartOfLimit = 64;
  constexpr uint64_t kLeastBytes = uint64_t{16} << 10;
  constexpr uint64_t kMostBytes = uint64_t{256} << 10;
  most_bytes_.store(bytes == 0 ? kMostBytes
                               : std::clamp(bytes / kPartOfLimit, kLeastBytes, kMostBytes));
}

void HintBuffer::Add(const KeyBatch& hints) {
  uint64_t first_ms = first_ms_.load();
  for (const KeyBatch::Change& change : hints.changes()) {
    const std::string_view hint = hints.Key(change);
    HF_DCHECK(!change.erase);
    AppendVarint(hints_, hint.size());
    hints_ += hint;
    first_ms = std::min(first_ms, FromBigEndian(hint));
  }
  first_ms_.store(first_ms);
  bytes_.store(hints_.size());
}

Status HintBuffer::Flush(TierDatabase& database) {
  if (hints_.empty()) return {};
  HF_CHECK(bytes_.load() == hints_.size() && first_ms_.load() != UINT64_MAX);
  Landing landing(database);
  for (ByteParser parser(hints_); !parser.rest().empty();) {
    uint64_t size = 0;
    std::string_view hint;
    const bool parsed = parser.Varint(size) && parser.Bytes(hint, size);
    HF_CHECK(parsed);
    landing.Put(kExpiries, hint);
  }
  HF_TRY_STATUS(landing.Write());
  HF_TRY_STATUS(landing.Ingest());
  std::string().swap(hints_);
  first_ms_.store(UINT64_MAX);
  bytes_.store(0);
  return {};
}

}  // namespace holdfast::snapshot
