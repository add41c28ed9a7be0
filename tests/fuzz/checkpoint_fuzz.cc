// Fuzzes the metadata of a checkpoint: any bytes are read or refused with one line; what was read
// keeps its rules and is written again the same. Input that begins with '!' gets a right checksum,
// so that the fuzzer gets behind it.
// Files under test: snapshot/checkpoint/checkpoint_format.cc snapshot/checkpoint/checkpoint.cc
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "aof/format/crc32c.h"
#include "aof/read/log_recovery.h"
#include "holdfast/check.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/format/byte_coding.h"
#include "tests/sim/simulated_file_system.h"

namespace {

// All versions have the same bytes between the list of features, if there is one, and the checksum.
std::string_view AfterFeatures(std::string_view bytes) {
  constexpr size_t kFeaturesOffset = 12;
  holdfast::snapshot::ByteParser parser(bytes.substr(kFeaturesOffset));
  uint64_t features = 0;
  if (holdfast::snapshot::VersionOfCheckpoint(bytes) >=
      holdfast::snapshot::kFirstVersionWithFeatures)
    HF_CHECK(parser.Varint(features));
  for (; features > 0; --features) {
    uint64_t size = 0;
    std::string_view name;
    HF_CHECK(parser.Varint(size) && parser.Bytes(name, size));
  }
  return parser.rest().substr(0, parser.rest().size() - sizeof(uint32_t));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace holdfast;            // NOLINT(google-build-using-namespace)
  using namespace holdfast::snapshot;  // NOLINT(google-build-using-namespace)
  std::string bytes(reinterpret_cast<const char*>(data), size);
  if (bytes.starts_with('!')) {
    bytes.erase(0, 1);
    AppendFixed(bytes, aof::Crc32c(0, bytes), sizeof(uint32_t));
  }
  sim::SimulatedFileSystem disk;
  disk.SetContents("d/c/HOLDFAST", bytes);
  disk.SetContents("d/c/CURRENT", "content");
  const auto metadata = ParseCheckpoint(bytes, "d/c");
  const auto from_disk = ReadCheckpoint(disk, "d/c");
  if (!metadata) {
    HF_CHECK(metadata.error().message.find('\n') == std::string::npos);
    HF_CHECK(!from_disk && from_disk.error().message == metadata.error().message);
    return 0;
  }
  HF_CHECK(AfterFeatures(FormatCheckpoint(*metadata)) == AfterFeatures(bytes));
  HF_CHECK(metadata->cut_frame + 1 != 0 && metadata->cut_ms >= 0);
  for (const CheckpointDatabase& database : metadata->databases)
    HF_CHECK(database.shards.size() == metadata->shards && database.space < metadata->next_space);
  for (const CheckpointFileEntry& file : metadata->files)
    HF_CHECK(file.name.find('/') == std::string::npos);
  aof::LogLocation location;
  location.directory = "d";
  location.has_manifest = true;
  location.manifest.hash_key = aof::HashKey{};
  location.checkpoint = aof::CheckpointEntry{.name = "c", .sequence = 1, .id = metadata->id};
  const auto point = FindRecoveryPoint(disk, location);
  HF_CHECK(!point || (*point)->first_frame == metadata->cut_frame + 1);
  // Whatever list it has, only one that names what is there is taken.
  if (from_disk) HF_CHECK(*from_disk == *metadata);
  HF_CHECK(SealCheckpoint(disk, "d/c", *metadata).has_value());
  const auto sealed = ReadCheckpoint(disk, "d/c");
  HF_CHECK(sealed && sealed->files.size() == 1 && sealed->databases == metadata->databases);
  return 0;
}
