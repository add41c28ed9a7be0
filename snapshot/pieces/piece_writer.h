// Turns the parts of collections that the tier does not have into pieces, for one tier write (rule
// N1 in residency.md). It looks only at those parts and at the nodes above them.
//
// The writing thread uses it, and keeps the images alive meanwhile. Nothing here can fail.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "memtable/tree/collection.h"
#include "snapshot/format/cold_row.h"
#include "snapshot/pieces/piece_store.h"

namespace holdfast::snapshot {

class PieceWriter {
 public:
  // The bytes stay valid for as long as the writer lives.
  using Put = std::function<void(uint64_t value_id, uint64_t number, std::string_view bytes)>;
  PieceWriter(PieceStore& store, Put put)
      : store_(store), put_(std::move(put)), first_number_(store.NextNumber()) {}

  // Puts pieces, children first, until this writer has put about `most_bytes`. Returns true if no
  // part of the image is left.
  bool Add(const memtable::CollectionImage& image, uint64_t most_bytes = UINT64_MAX);
  // After Add has returned true: completes the header of the image's row, and returns its payload.
  static std::string Describe(const memtable::CollectionImage& image, ColdHeader& header);
  // The tier has taken in all that was put.
  void MarkLanded();

  uint64_t bytes() const { return bytes_; }

 private:
  bool AddPart(const memtable::TreeHold& hold, const memtable::TreeChild& child, uint8_t height);
  std::string_view Encode(memtable::TreeNode& node, memtable::TreeKind kind);

  PieceStore& store_;
  const Put put_;
  const uint64_t first_number_;
  uint64_t most_bytes_ = 0;
  uint64_t bytes_ = 0;
  std::deque<std::string> nodes_;
  std::vector<memtable::PieceMark> marks_;  // Children come before their parents.
};

}  // namespace holdfast::snapshot
