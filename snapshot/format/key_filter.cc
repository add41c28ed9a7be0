#include "snapshot/format/key_filter.h"

#include <rocksdb/rocksdb_namespace.h>

#include <cstddef>
#include <cstdint>

// This is the hash of RocksDB's filters. Its table format fixes the result, but no installed header
// declares the function. A repair reports a filter only if all surviving keys pass it here.
namespace ROCKSDB_NAMESPACE {  // NOLINT(readability-identifier-naming): it is RocksDB's macro.
uint64_t Hash64(const char* data, size_t bytes);
}

namespace holdfast::snapshot {

// The filter consists of lines of 64 bytes, and ends with FF 00, the number of probes, and 00 00.
bool FilterMayHave(std::string_view filter, std::string_view key) {
  constexpr size_t kLineBytes = 64;
  constexpr size_t kEndBytes = 5;
  constexpr int kMostProbes = 30;
  constexpr uint32_t kProbeFactor = 0x9e3779b9;
  const uint64_t lines = filter.size() / kLineBytes;
  if (lines == 0 || filter.size() > UINT32_MAX || filter.size() % kLineBytes != kEndBytes)
    return true;
  const std::string_view end = filter.substr(filter.size() - kEndBytes);
  const int probes = static_cast<uint8_t>(end[2]);
  if (end[0] != '\xff' || end[1] != 0 || probes > kMostProbes || end[3] != 0 || end[4] != 0)
    return true;
  const uint64_t hash = rocksdb::Hash64(key.data(), key.size());
  const std::string_view line = filter.substr(((hash & UINT32_MAX) * lines >> 32) * kLineBytes);
  auto probe = static_cast<uint32_t>(hash >> 32);
  for (int i = 0; i < probes; ++i, probe *= kProbeFactor) {
    const uint32_t bit = probe >> 23;
    if ((static_cast<uint8_t>(line[bit / 8]) >> (bit % 8) & 1) == 0) return false;
  }
  return true;
}

}  // namespace holdfast::snapshot
