// Chooses the dictionary for the records of one owner. It trains the first one from the first
// records. When the ratio falls, it compares a new dictionary with those that the owner has, and
// takes the best.
//
// A dictionary of rows quotes some of them. Pieces belong to no space, so their dictionaries have
// only entropy tables and no user data.
//
// One thread at a time uses a trainer, and the set and the compressor outlive it. Training takes a
// few milliseconds. If it fails, the dictionary stays what it was. It is private to snapshot/.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "snapshot/compression/dictionary_set.h"
#include "snapshot/format/block_compressor.h"

namespace holdfast::snapshot {

// A dictionary that is ready for compression, or none. Any thread may use a copy.
struct CompressionDictionary {
  uint32_t id = 0;
  std::shared_ptr<const ZSTD_CDict_s> digested;
};

class DictionaryTrainer {
 public:
  DictionaryTrainer(DictionarySet& dictionaries, BlockCompressor& blocks, DictionaryOwner owner);

  DictionaryOwner owner() const { return owner_; }
  const CompressionDictionary& current() const { return current_; }
  // Notes how many bytes a record takes with current(), which this call may replace.
  void Note(std::string_view record, size_t stored_bytes);
  uint64_t MemoryBytes() const;

 private:
  void EndWindow();
  void ChooseDictionary();
  // Returns an empty string if zstd can make nothing of the samples.
  std::string Train(std::string_view content) const;
  // Removes the first samples, and returns the bytes that a dictionary quotes from them.
  std::string TakeContent();
  uint64_t BytesOfSamples(const CompressionDictionary& dictionary) const;

  DictionarySet& dictionaries_;
  BlockCompressor& blocks_;
  const DictionaryOwner owner_;
  CompressionDictionary current_;
  bool is_sampling_ = false;
  std::string samples_;
  std::vector<size_t> sample_sizes_;
  uint64_t paused_bytes_ = 0;  // So many bytes pass before the next trial.
  uint64_t window_plain_bytes_ = 0;
  uint64_t window_stored_bytes_ = 0;
};

}  // namespace holdfast::snapshot
