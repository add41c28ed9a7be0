// Typed commands for Bloom filters. Each function only builds a Command, which owns its arguments,
// so any thread may call it. Errors are reported when a session runs the command
// (holdfast/command.h).
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/command.h"
#include "holdfast/command_arguments.h"

namespace holdfast::cmd {

// The options of BfInsert. All but `no_create` apply only if the filter does not exist.
struct BfInsertOptions {
  std::optional<int64_t> capacity = {};
  std::optional<double> error_rate = {};
  std::optional<int64_t> expansion = {};
  bool no_create = false;  // A missing filter is an error.
  bool non_scaling = false;
  bool paged = false;

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"CAPACITY", capacity});
    words.Add(detail::Option{"ERROR", error_rate});
    words.Add(detail::Option{"EXPANSION", expansion});
    words.Add(detail::Flag{"NOCREATE", no_create});
    words.Add(detail::Flag{"NONSCALING", non_scaling});
    words.Add(detail::Flag{"PAGED", paged});
  }
};

// The options of BfReserve.
struct BfReserveOptions {
  std::optional<int64_t> expansion =
      {};                    // The factor by which the capacity of each new layer grows.
  bool non_scaling = false;  // A full filter refuses further items.
  bool paged = false;  // A check reads one page of each layer. Redis cannot load such a filter.

  void AppendTo(Words& words) const {
    words.Add(detail::Option{"EXPANSION", expansion});
    words.Add(detail::Flag{"NONSCALING", non_scaling});
    words.Add(detail::Flag{"PAGED", paged});
  }
};

// A chunk of a Bloom filter. The iterator is 0 after the last one.
struct BfChunk {
  int64_t iterator = {};
  std::string data = {};

  bool operator==(const BfChunk&) const = default;
};
template <>
struct Answer<BfChunk> {
  static bool Read(Reply& reply, BfChunk& value) {
    return ReadElements(reply, value.iterator, value.data);
  }
};

// BF.ADD: Adds an item to a Bloom filter, and creates the filter if it does not exist.
// Returns false if the filter already seems to contain the item.
inline Command<bool> BfAdd(Text key, Text item) { return {Words("BF.ADD", key, item)}; }

// BF.CARD: Returns the number of items that were added to a Bloom filter.
inline Command<int64_t> BfCard(Text key) { return {Words("BF.CARD", key)}; }

// BF.EXISTS: Returns whether a Bloom filter may contain an item.
inline Command<bool> BfExists(Text key, Text item) { return {Words("BF.EXISTS", key, item)}; }

// BF.INFO: Returns the capacity, the size and other figures of a Bloom filter.
// Returns the figures by their names, such as "Capacity".
inline Command<std::map<std::string, std::optional<int64_t>>> BfInfo(Text key) {
  return {Words("BF.INFO", key)};
}

// BF.INSERT: Adds items to a Bloom filter, and can create it with the given options.
inline Command<std::vector<bool>> BfInsert(Text key, const Texts& items,
                                           const BfInsertOptions& options = {}) {
  return {Words("BF.INSERT", key, options, "ITEMS", items)};
}

// BF.LOADCHUNK: Loads a chunk of a Bloom filter that BF.SCANDUMP has returned.
inline Command<void> BfLoadChunk(Text key, int64_t iterator, Text data) {
  return {Words("BF.LOADCHUNK", key, iterator, data)};
}

// BF.MADD: Adds items to a Bloom filter, and creates the filter if it does not exist.
inline Command<std::vector<bool>> BfMAdd(Text key, const Texts& items) {
  return {Words("BF.MADD", key, items)};
}

// BF.MEXISTS: Returns for each item whether a Bloom filter may contain it.
inline Command<std::vector<bool>> BfMExists(Text key, const Texts& items) {
  return {Words("BF.MEXISTS", key, items)};
}

// BF.RESERVE: Creates an empty Bloom filter.
inline Command<void> BfReserve(Text key, double error_rate, int64_t capacity,
                               const BfReserveOptions& options = {}) {
  return {Words("BF.RESERVE", key, error_rate, capacity, options)};
}

// BF.SCANDUMP: Returns the next chunk of a Bloom filter, for BF.LOADCHUNK.
// The first call takes the iterator 0, and each later one that of the previous chunk.
inline Command<BfChunk> BfScanDump(Text key, int64_t iterator) {
  return {Words("BF.SCANDUMP", key, iterator)};
}

}  // namespace holdfast::cmd
