// Writes a list as redis-server 7.0 does, in listpack nodes of up to 8 KiB. An element that some
// version could not read from a listpack gets a plain node. Otherwise the bytes equal those of a
// Redis list to whose tail the same elements were pushed.
//
//   QuicklistWriter writer(out, compress);
//   for (element : list) writer.Append(element);
//   writer.End();
//
// The caller owns the writer and uses it on one thread. Besides the output, it holds one node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "memtable/codec/listpack.h"

namespace holdfast::memtable {

// Stored on disk: never renumber.
enum class QuicklistNode : uint8_t { kPlain = 1, kPacked = 2 };

class QuicklistWriter {
 public:
  // Appends to `out`, which outlives it. From `plain_bytes` on an element is a node by itself.
  QuicklistWriter(std::string& out, bool compress, size_t plain_bytes = ListpackWriter::kMaxBytes)
      : out_(out), start_(out.size()), compress_(compress), plain_bytes_(plain_bytes) {}
  void Append(std::string_view element);
  void End();

 private:
  void EndNode();
  void PutNode(QuicklistNode kind, std::string_view bytes);

  std::string& out_;
  const size_t start_;
  const bool compress_;
  const size_t plain_bytes_;
  ListpackWriter node_;
  uint64_t nodes_ = 0;
};

}  // namespace holdfast::memtable
