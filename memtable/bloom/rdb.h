// Reads and writes a Bloom filter as a value of an RDB file or of a DUMP payload (formats.md,
// "Bloom filters"). The bits pass in chunks, so a filter may be larger than memory.
//
// A reader belongs to one thread. It fails with kCorruption if the value is invalid or exceeds the
// limits in header.h, and with kUnsupported if its version is unknown.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "holdfast/result.h"
#include "memtable/bloom/header.h"
#include "memtable/rdb/module_fields.h"
#include "memtable/tree/collection.h"

namespace holdfast::memtable::bloom {

// Stored on disk: never change.
inline constexpr std::string_view kRedisTypeName = "MBbloom--";
inline constexpr std::string_view kPagedTypeName = "HFbloomPG";

Status WriteToRdb(const CollectionView& filter, ModuleWriter& out);

// The fields of the header lie between the layers, so the header is known only at the end.
class RdbChunks {
 public:
  RdbChunks(ModuleId id, ModuleReader& in) : id_(std::move(id)), in_(in) {}

  // Returns the next bytes of the layers, which are valid until the next call. The result is empty
  // when all fields have been read.
  Result<std::string_view> Next();
  // How many bytes of the layers Next has returned.
  uint64_t offset() const { return offset_; }
  // The header is complete and valid once Next has returned no bytes.
  const std::string& header() const { return header_; }

 private:
  Status ReadBeginning();
  Status BeginLayer();
  Status EndLayer();

  const ModuleId id_;
  ModuleReader& in_;
  std::string header_;
  uint64_t items_ = 0;
  uint64_t layers_left_ = 0;
  Layer layer_;
  uint64_t layer_left_ = 0;  // So many bytes of the current layer have not been returned yet.
  uint64_t offset_ = 0;
};

}  // namespace holdfast::memtable::bloom
