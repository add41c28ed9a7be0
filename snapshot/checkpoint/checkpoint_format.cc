// The bytes of a checkpoint's file HOLDFAST (formats.md, "Checkpoint").
#include <fmt/core.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <set>
#include <vector>

#include "aof/format/crc32c.h"
#include "holdfast/bytes.h"
#include "holdfast/check.h"
#include "memtable/key.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/checkpoint/json_index_file.h"
#include "snapshot/checkpoint/map_file.h"
#include "snapshot/checkpoint/settings_file.h"
#include "snapshot/checkpoint/strings_file.h"
#include "snapshot/checkpoint/text_file.h"
#include "snapshot/checkpoint/type_files.h"
#include "snapshot/format/byte_coding.h"

namespace holdfast::snapshot {
namespace {

constexpr std::string_view kMagic = "HOLDFAST";  // stored on disk: never change
constexpr size_t kCrcBytes = 4;
constexpr size_t kVersionBytes = 4;

bool IsPlainName(std::string_view name) {
  return !name.empty() && name != "." && name != ".." && name != kCheckpointFile &&
         name.find_first_of(std::string_view("/\0", 2)) == std::string_view::npos;
}

// What both directions hold the metadata to; empty: nothing is wrong.
std::string_view CheckRules(const CheckpointMetadata& metadata) {
  if (metadata.cut_frame == UINT64_MAX) return "a frame number that is out of range";
  if (metadata.cut_ms < 0) return "a time before 1970";
  if (metadata.shards == 0 || metadata.shards > memtable::kSlotCount ||
      (metadata.shards & (metadata.shards - 1)) != 0)
    return "a bad number of shards";
  std::set<SpaceId> spaces;
  for (size_t i = 0; i < metadata.databases.size(); ++i) {
    const CheckpointDatabase& database = metadata.databases[i];
    if (i > 0 && database.database <= metadata.databases[i - 1].database)
      return "databases out of order";
    if (database.space >= metadata.next_space) return "a database ID that has not been allocated";
    if (!spaces.insert(database.space).second) return "two databases with the same ID";
    if (database.shards.size() != metadata.shards)
      return "key counts for the wrong number of shards";
    uint64_t sum = 0;
    for (const CheckpointCounts& counts : database.shards) {
      if (counts.expiring > counts.keys) return "more expiring keys than keys";
      const auto next = CheckedAdd<uint64_t>(sum, counts.keys);
      if (!next) return "a key count that overflows";
      sum = *next;
    }
  }
  for (size_t i = 0; i < metadata.files.size(); ++i) {
    const std::string& name = metadata.files[i].name;
    if (!IsPlainName(name)) return "a bad file name";
    if (i > 0 && name <= metadata.files[i - 1].name) return "files out of order";
  }
  return {};
}

bool IsFeatureName(std::string_view name) {
  constexpr size_t kMostFeatureNameBytes = 64;
  return !name.empty() && name.size() <= kMostFeatureNameBytes &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string_view::npos;
}

// Returns the listed features that this program does not know, or null if the list is invalid.
std::optional<std::vector<std::string_view>> TakeUnknownFeatures(ByteParser& parser) {
  constexpr uint64_t kMostFeatures = 256;
  uint64_t left = 0;
  if (!parser.Varint(left) || left > kMostFeatures) return std::nullopt;
  std::vector<std::string_view> unknown;
  for (std::string_view previous; left > 0; --left) {
    uint64_t size = 0;
    std::string_view name;
    if (!parser.Varint(size) || !parser.Bytes(name, size) || !IsFeatureName(name) ||
        name <= previous)
      return std::nullopt;
    if (!std::ranges::binary_search(kCheckpointFeatures, name) && name != kLostKeysFeature &&
        name != kSharedSettingsFeature && name != kSlotMapFeature &&
        name != kSeparateStringsFeature && name != kJsonIndexFeature &&
        name != kJsonHashKeysFeature && name != kLargeStringsFeature && !IsTypeFeature(name))
      unknown.push_back(name);
    previous = name;
  }
  return unknown;
}

std::unexpected<Error> UnknownFeatures(const std::string& path,
                                       const std::vector<std::string_view>& names) {
  return MakeError(
      ErrorCode::kUnsupported,
      fmt::format("checkpoint {}: it needs the {} '{}', which this program does not know; use the "
                  "version of Holdfast that wrote it or a newer one, or export the data with that "
                  "version and import it here",
                  path, names.size() == 1 ? "feature" : "features", fmt::join(names, "', '")));
}

// Everything behind the features. False: the bytes end too early, or a number is malformed.
class MetadataParser {
 public:
  explicit MetadataParser(std::string_view bytes) : parser_(bytes) {}

  bool Parse(CheckpointMetadata& metadata) {
    std::string_view key;
    uint64_t cut_ms = 0;
    if (!parser_.Fixed(metadata.id) || !parser_.Bytes(key, metadata.hash_key.size()) ||
        !parser_.Varint(metadata.cut_frame) || !parser_.Varint(metadata.term) ||
        !Varint(cut_ms, INT64_MAX) || !Number(metadata.next_space) || !Number(metadata.shards))
      return false;
    std::ranges::copy(key, metadata.hash_key.begin());
    metadata.cut_ms = static_cast<UnixMs>(cut_ms);
    return Databases(metadata) && Files(metadata) && parser_.rest().empty();
  }

 private:
  bool Varint(uint64_t& value, uint64_t most) { return parser_.Varint(value) && value <= most; }
  bool Number(uint32_t& value) {
    uint64_t wide = 0;
    if (!Varint(wide, UINT32_MAX)) return false;
    value = static_cast<uint32_t>(wide);
    return true;
  }
  // Nothing is reserved for what is only claimed.
  bool Databases(CheckpointMetadata& metadata) {
    uint64_t left = 0;
    if (!parser_.Varint(left)) return false;
    for (; left > 0; --left) {
      CheckpointDatabase& database = metadata.databases.emplace_back();
      if (!Number(database.database) || !Number(database.space)) return false;
      for (uint32_t shard = 0; shard < metadata.shards; ++shard) {
        CheckpointCounts counts;
        if (!parser_.Varint(counts.keys) || !parser_.Varint(counts.expiring)) return false;
        database.shards.push_back(counts);
      }
    }
    return true;
  }
  bool Files(CheckpointMetadata& metadata) {
    uint64_t left = 0;
    if (!parser_.Varint(left)) return false;
    for (; left > 0; --left) {
      uint64_t name_bytes = 0;
      std::string_view name;
      uint64_t crc = 0;
      CheckpointFileEntry& entry = metadata.files.emplace_back();
      if (!parser_.Varint(name_bytes) || !parser_.Bytes(name, name_bytes) ||
          !parser_.Varint(entry.bytes) || !parser_.Fixed(crc, kCrcBytes))
        return false;
      entry.name = name;
      entry.crc = static_cast<uint32_t>(crc);
    }
    return true;
  }

  ByteParser parser_;
};

}  // namespace

bool HasDamagedKeys(const CheckpointMetadata& metadata) {
  return std::ranges::find(metadata.files, kDamageFile, &CheckpointFileEntry::name) !=
         metadata.files.end();
}

std::string FormatCheckpoint(const CheckpointMetadata& metadata) {
  HF_CHECK(CheckRules(metadata).empty());
  std::string out(kMagic);
  AppendFixed(out, kCheckpointVersion, kVersionBytes);
  static_assert(std::ranges::is_sorted(kCheckpointFeatures));
  std::set<std::string_view> features(kCheckpointFeatures.begin(), kCheckpointFeatures.end());
  if (HasDamagedKeys(metadata)) features.insert(kLostKeysFeature);
  if (HasSharedSettings(metadata)) features.insert(kSharedSettingsFeature);
  if (ListsTextFile(metadata, kMapFile)) features.insert(kSlotMapFeature);
  if (ListsTextFile(metadata, kStringsFile)) features.insert(kSeparateStringsFeature);
  if (ListsTextFile(metadata, kLargeStringsFile)) features.insert(kLargeStringsFeature);
  if (ListsTextFile(metadata, kJsonIndexFile)) features.insert(kJsonIndexFeature);
  if (ListsTextFile(metadata, kJsonHashKeysFile)) features.insert(kJsonHashKeysFeature);
  for (const std::string_view feature : TypeFeaturesOf(metadata)) features.insert(feature);
  AppendVarint(out, features.size());
  for (const std::string_view feature : features) {
    AppendVarint(out, feature.size());
    out += feature;
  }
  AppendFixed(out, metadata.id);
  out.append(reinterpret_cast<const char*>(metadata.hash_key.data()), metadata.hash_key.size());
  AppendVarint(out, metadata.cut_frame);
  AppendVarint(out, metadata.term);
  AppendVarint(out, static_cast<uint64_t>(metadata.cut_ms));
  AppendVarint(out, metadata.next_space);
  AppendVarint(out, metadata.shards);
  AppendVarint(out, metadata.databases.size());
  for (const CheckpointDatabase& database : metadata.databases) {
    AppendVarint(out, database.database);
    AppendVarint(out, database.space);
    for (const CheckpointCounts& counts : database.shards) {
      AppendVarint(out, counts.keys);
      AppendVarint(out, counts.expiring);
    }
  }
  AppendVarint(out, metadata.files.size());
  for (const CheckpointFileEntry& entry : metadata.files) {
    AppendVarint(out, entry.name.size());
    out += entry.name;
    AppendVarint(out, entry.bytes);
    AppendFixed(out, entry.crc, kCrcBytes);
  }
  AppendFixed(out, aof::Crc32c(0, out), kCrcBytes);
  return out;
}

Result<CheckpointMetadata> ParseCheckpoint(std::string_view bytes, const std::string& path) {
  const auto wrong = [&](std::string_view reason) {
    return MakeError(ErrorCode::kCorruption,
                     fmt::format("checkpoint {}: its file {} {}", path, kCheckpointFile, reason));
  };
  if (bytes.size() < kMagic.size() + kVersionBytes + kCrcBytes) return wrong("is too short");
  if (!bytes.starts_with(kMagic)) return wrong("has an invalid header");
  // Every version ends with it: a damaged version is not taken for a newer one.
  ByteParser end(bytes.substr(bytes.size() - kCrcBytes));
  uint64_t crc = 0;
  HF_CHECK(end.Fixed(crc, kCrcBytes));
  bytes.remove_suffix(kCrcBytes);
  if (crc != aof::Crc32c(0, bytes)) return wrong("does not match its checksum");
  ByteParser start(bytes.substr(kMagic.size()));
  uint64_t version = 0;
  HF_CHECK(start.Fixed(version, kVersionBytes));
  if (version > kCheckpointVersion) {
    return MakeError(ErrorCode::kUnsupported,
                     fmt::format("checkpoint {}: format version {}; this program reads version {}",
                                 path, version, kCheckpointVersion));
  }
  if (version == 0) return wrong("has an invalid version");
  // The features come first, because one of them may change all that follows.
  if (version >= kFirstVersionWithFeatures) {
    const auto unknown = TakeUnknownFeatures(start);
    if (!unknown) return wrong("has an invalid list of features");
    if (!unknown->empty()) return UnknownFeatures(path, *unknown);
  }
  CheckpointMetadata metadata;
  if (!MetadataParser(start.rest()).Parse(metadata)) return wrong("has a bad length or number");
  if (const std::string_view reason = CheckRules(metadata); !reason.empty())
    return wrong(fmt::format("has {}", reason));
  return metadata;
}

uint32_t VersionOfCheckpoint(std::string_view bytes) {
  uint64_t version = 0;
  HF_CHECK(bytes.starts_with(kMagic) &&
           ByteParser(bytes.substr(kMagic.size())).Fixed(version, kVersionBytes));
  return static_cast<uint32_t>(version);
}

}  // namespace holdfast::snapshot
