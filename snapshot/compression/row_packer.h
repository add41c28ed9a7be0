// Decides how each row of one table or one compaction is stored, and compresses it.
//
// A short row stays plain, and so does one that does not compress. Any other gets zstd with the
// dictionary of its space. Under `cold-compression lz4` all rows are plain.
//
// One thread uses a packer, and the codec outlives it. A row that cannot be decoded stays as it is,
// for its readers to report. It is private to snapshot/.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "snapshot/compression/dictionary_trainer.h"
#include "snapshot/compression/row_codec.h"

namespace holdfast::snapshot {

class RowPacker {
 public:
  // A shorter value takes less room than its key, so it is left to the compression of blocks.
  static constexpr size_t kLeastPackedBytes = 96;
  // A longer value compresses well enough without a dictionary.
  static constexpr size_t kLargeBytes = 1024;

  explicit RowPacker(RowCodec& codec) : codec_(codec) {}

  // Returns the bytes to store instead of `stored`, which are valid until the next call, or null if
  // the row stays as it is. While `hurried`, a large row gets LZ4 at most, and is marked for a
  // later call to finish. The places should ascend, so that the space seldom changes.
  std::optional<std::string_view> Pack(std::string_view place, std::string_view stored,
                                       bool hurried);

 private:
  // These write to `out_`, and return false if the row is to be plain.
  bool Compress(SpaceId space, const ColdRow& row, bool hurried);
  bool CompressWithZstd(SpaceId space, const ColdRow& row);

  RowCodec& codec_;
  std::optional<DictionaryTrainer> trainer_;
  std::string scratch_;
  std::string out_;
};

}  // namespace holdfast::snapshot
