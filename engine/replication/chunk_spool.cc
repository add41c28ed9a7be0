#include "engine/replication/chunk_spool.h"

#include <array>
#include <bit>

#include "aof/format/crc32c.h"

namespace holdfast {
namespace {

struct SpooledChunkHeader {
  uint64_t bytes = 0;
  uint64_t crc = 0;
};
using SpooledChunkHeaderBytes = std::array<char, sizeof(SpooledChunkHeader)>;

std::unexpected<Error> DamagedChunkSpool() {
  return MakeError(ErrorCode::kCorruption, "a temporary file with waiting changes is damaged");
}

}  // namespace

Status ChunkSpool::Push(std::string_view chunk) {
  const auto header = std::bit_cast<SpooledChunkHeaderBytes>(
      SpooledChunkHeader{chunk.size(), aof::Crc32c(0, chunk)});
  spool_.Push({header.data(), header.size()});
  spool_.Push(chunk);
  return CheckSpace();
}

Status ChunkSpool::Fill(std::span<char> room) {
  while (!room.empty()) {
    const size_t read = HF_TRY(spool_.Pop(room));
    if (read == 0) return DamagedChunkSpool();
    room = room.subspan(read);
  }
  return {};
}

Result<std::optional<std::string>> ChunkSpool::Pop() {
  if (spool_.size() == 0) return std::nullopt;
  SpooledChunkHeaderBytes header_bytes{};
  HF_TRY_STATUS(Fill(header_bytes));
  const auto header = std::bit_cast<SpooledChunkHeader>(header_bytes);
  if (header.bytes > spool_.size()) return DamagedChunkSpool();
  std::string chunk(header.bytes, '\0');
  HF_TRY_STATUS(Fill(chunk));
  if (aof::Crc32c(0, chunk) != header.crc) return DamagedChunkSpool();
  return chunk;
}

}  // namespace holdfast
