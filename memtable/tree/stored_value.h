// These objects connect the trees of a large collection with its pieces in the cold tier.
//
// All trees that descend from one another share a StoredValue (rule N0 in residency.md). Each
// of them has a TreeHold, which keeps the sweep from removing pieces that it may still read (N4).
// Any thread may use these objects, under any lock. Only the reads of PieceSource can fail or
// block.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "memtable/tree/tree_node.h"

namespace holdfast::memtable {

class TreeHold;

enum class ReadExtent : uint8_t {
  kPiece,    // The children of a node stay cold.
  kSubtree,  // Everything below a node is read too.
};

// The tier, as a tree sees it.
class PieceSource {
 public:
  virtual ~PieceSource() = default;
  // The number that the next new piece is going to get.
  virtual uint64_t NextNumber() const = 0;
  // Returns one part for each piece. It fails with kCorruption if a piece is missing or does not
  // match what its parent says.
  virtual Result<std::vector<TreePart>> Read(const TreeHold& hold, std::span<const PieceRef> pieces,
                                             ReadExtent extent) = 0;
  // Reads as Read does with kPiece, but never waits for the disk, so an I/O thread may call it. It
  // returns nothing if it would have to wait or if it fails. Read then gives the parts or the
  // error.
  virtual std::optional<std::vector<TreePart>> ReadCached(const TreeHold& /*hold*/,
                                                          std::span<const PieceRef> /*pieces*/) {
    return std::nullopt;
  }
  // Reads a piece that a command has reached although its plan did not ask for it. The command may
  // be half done, so the process ends if the piece cannot be read.
  virtual TreePart Fault(const TreeHold& hold, const PieceRef& piece) = 0;
};

// The pieces that a tree may still read: those below its base, and those from its floor on.
struct HeldPieces {
  static constexpr uint64_t kNoFloor = UINT64_MAX;
  TreeKind kind;
  PieceRef base = {};
  uint64_t floor = kNoFloor;
};

class StoredValue {
 public:
  StoredValue(uint64_t id, std::shared_ptr<PieceSource> source)
      : id_(id), source_(std::move(source)) {}

  uint64_t id() const { return id_; }
  PieceSource& source() const { return *source_; }
  // All holds at one instant.
  std::vector<HeldPieces> Holds() const;

 private:
  friend class TreeHold;
  const uint64_t id_;
  const std::shared_ptr<PieceSource> source_;
  mutable Mutex mutex_;
  std::list<HeldPieces> holds_ HF_GUARDED_BY(mutex_);
};

// It never changes. A tree gets a new hold before it gives up the old one.
class TreeHold {
 public:
  TreeHold(std::shared_ptr<StoredValue> value, const HeldPieces& held);
  ~TreeHold();
  TreeHold(const TreeHold&) = delete;
  TreeHold& operator=(const TreeHold&) = delete;

  const std::shared_ptr<StoredValue>& value() const { return value_; }
  PieceSource& source() const { return value_->source(); }
  TreeKind kind() const { return held_->kind; }
  const PieceRef& base() const { return held_->base; }
  bool has_floor() const { return held_->floor != HeldPieces::kNoFloor; }
  // N5: the same hold, which also covers all pieces that are numbered from now on.
  std::shared_ptr<const TreeHold> WithFloor() const;

 private:
  const std::shared_ptr<StoredValue> value_;
  std::list<HeldPieces>::const_iterator held_;
};

}  // namespace holdfast::memtable
