#include "snapshot/pieces/piece_store.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <string>
#include <thread>
#include <utility>

#include "holdfast/check.h"
#include "memtable/tree/tree_residency.h"
#include "snapshot/pieces/chunk_tree.h"

namespace holdfast::snapshot {
namespace {

using memtable::PieceRef;
using memtable::ReadExtent;
using memtable::TreeHold;
using memtable::TreePart;
using memtable::ValueType;

Result<TreePart> PartOf(std::string_view bytes, const PieceRef& piece, memtable::TreeKind kind) {
  if (piece.height == 0) {
    HF_TRY_STATUS(CheckPage(bytes, piece, kind));
    return TreePart::OfPage(piece, bytes);
  }
  const std::vector<StoredChild> stored = HF_TRY(DecodeNode(bytes, piece, kind));
  std::vector<memtable::TreeChild> children;
  children.reserve(stored.size());
  for (const StoredChild& child : stored)
    children.push_back(memtable::ColdChild(child.piece, child.fence));
  return TreePart::OfNode(piece, children);
}

// Such a piece is not stored as it is, but is made from the chunks of a long string.
bool IsMadeFromChunks(const TreeHold& hold, const PieceRef& piece) {
  return IsPlainBytes(hold.kind().type) && IsImplied(piece);
}

bool RootsFitRow(const TreeRoots& roots, const ColdHeader& header) {
  const uint64_t size = header.type == ValueType::kStream ? roots[0].tally : roots[0].items;
  if (size != header.size || roots[0].bytes + roots[1].bytes != header.payload_bytes) return false;
  if (header.type == ValueType::kSortedSet) return roots[1].items == size;
  return roots[1].items <= size && (roots[1].items > 0) == header.fields_expire;
}

}  // namespace

std::shared_ptr<memtable::StoredValue> PieceStore::Value(uint64_t value_id) {
  constexpr size_t kLeastToPrune = 64;
  HF_CHECK(value_id != 0);
  const MutexLock lock(mutex_);
  if (values_.size() >= prune_at_) {
    std::erase_if(values_, [](const auto& known) { return known.second.expired(); });
    prune_at_ = 2 * values_.size() + kLeastToPrune;
  }
  std::weak_ptr<memtable::StoredValue>& known = values_[value_id];
  std::shared_ptr<memtable::StoredValue> value = known.lock();
  if (value != nullptr) return value;
  ++values_made_;
  known = value = std::make_shared<memtable::StoredValue>(value_id, shared_from_this());
  return value;
}

uint64_t PieceStore::Releases() const {
  const MutexLock lock(mutex_);
  uint64_t releases = values_made_;
  for (const auto& [value_id, value] : values_) releases -= value.expired() ? 0 : 1;
  return releases;
}

bool PieceStore::IsHeld(uint64_t value_id) const {
  const MutexLock lock(mutex_);
  const auto found = values_.find(value_id);
  return found != values_.end() && !found->second.expired();
}

Result<RootHolds> PieceStore::Hold(const ColdHeader& header, std::string_view roots) {
  HF_CHECK(header.paged);
  const TreeRoots decoded = HF_TRY(DecodeRoots(roots));
  if (!RootsFitRow(decoded, header))
    return MakeError(ErrorCode::kCorruption, "a cold row does not match its roots");
  const std::shared_ptr<memtable::StoredValue> value = Value(header.value_id);
  RootHolds holds;
  for (size_t tree = 0; tree < holds.size() && decoded[tree].number != 0; ++tree) {
    holds[tree] = std::make_shared<const TreeHold>(
        value, memtable::HeldPieces{.kind = {header.type, tree == 1}, .base = decoded[tree]});
  }
  return holds;
}

Result<std::shared_ptr<memtable::Collection>> PieceStore::Open(const ColdHeader& header,
                                                               const RootHolds& holds) {
  // It needs an allocation of its own, because it asks the allocator for its size.
  std::shared_ptr<memtable::Collection> collection = std::make_unique<memtable::Collection>();
  collection->shape = header.shape | memtable::kTreeOrder;
  HF_TRY_STATUS(memtable::TreeResidency(collection->pages).Open(holds[0]));
  if (holds[1] != nullptr)
    HF_TRY_STATUS(memtable::TreeResidency(collection->second).Open(holds[1]));
  return collection;
}

std::shared_ptr<memtable::Collection> PieceStore::OpenChunks(uint64_t value_id, uint64_t length) {
  const memtable::HeldPieces held{.kind = {.type = ValueType::kString},
                                  .base = ImpliedRoot(length)};
  auto opened = Open({}, {std::make_shared<const TreeHold>(Value(value_id), held), nullptr});
  HF_CHECK(opened);
  return *std::move(opened);
}

Status PieceStore::GetCached(uint64_t, std::span<const memtable::PieceRef>, const TakeBytes&) {
  return MakeError(ErrorCode::kUnavailable, "not cached");
}

uint64_t PieceStore::TakeNumber() {
  const uint64_t number = next_number_.fetch_add(1);
  HF_CHECK(number != 0 && number < kFirstImpliedPiece);
  return number;
}

void PieceStore::RaiseNextNumber(uint64_t number) {
  HF_CHECK(number < kFirstImpliedPiece);
  uint64_t next = next_number_.load();
  while (next < number && !next_number_.compare_exchange_weak(next, number)) continue;
}

Result<std::vector<TreePart>> PieceStore::Read(const TreeHold& hold,
                                               std::span<const PieceRef> pieces,
                                               ReadExtent extent) {
  Result<std::vector<TreePart>> parts = ReadParts(hold, pieces);
  if (!parts && parts.error().code == ErrorCode::kCorruption)
    NoteDamage(parts.error(), hold.value()->id());
  if (!parts || extent == ReadExtent::kPiece) return parts;
  for (TreePart& part : *parts) HF_TRY_STATUS(ReadBelow(hold, part));
  return parts;
}

// Damage is not reported here, because the caller repeats a failed read with Read.
std::optional<std::vector<TreePart>> PieceStore::ReadCached(const TreeHold& hold,
                                                            std::span<const PieceRef> pieces) {
  if (std::ranges::any_of(pieces, [&](const auto& piece) { return IsMadeFromChunks(hold, piece); }))
    return std::nullopt;
  std::vector<TreePart> parts;
  parts.reserve(pieces.size());
  uint64_t read_bytes = 0;
  const auto take = [&](const PieceRef& piece, std::string_view bytes) -> Status {
    HF_CHECK(parts.size() < pieces.size() && pieces[parts.size()].number == piece.number);
    parts.push_back(HF_TRY(PartOf(bytes, piece, hold.kind())));
    read_bytes += bytes.size();
    return {};
  };
  if (!GetCached(hold.value()->id(), pieces, std::cref(take))) return std::nullopt;
  HF_CHECK(parts.size() == pieces.size());
  bytes_read_.fetch_add(read_bytes, std::memory_order_relaxed);
  pieces_read_.fetch_add(parts.size(), std::memory_order_relaxed);
  return parts;
}

// Stored pieces that follow one another are read together.
Result<std::vector<TreePart>> PieceStore::ReadParts(const TreeHold& hold,
                                                    std::span<const PieceRef> pieces) {
  const uint64_t value_id = hold.value()->id();
  std::vector<TreePart> parts;
  parts.reserve(pieces.size());
  const auto take = [&](const PieceRef& piece, std::string_view bytes) -> Status {
    parts.push_back(HF_TRY(PartOf(bytes, piece, hold.kind())));
    bytes_read_.fetch_add(bytes.size(), std::memory_order_relaxed);
    return {};
  };
  ChunkTreeReader chunks([this, value_id](uint64_t index) {
    Result<std::string> chunk = GetChunk(value_id, index);
    if (chunk) bytes_read_.fetch_add(chunk->size(), std::memory_order_relaxed);
    return chunk;
  });
  const auto is_implied = [&hold](const PieceRef& piece) { return IsMadeFromChunks(hold, piece); };
  while (parts.size() < pieces.size()) {
    const std::span<const PieceRef> rest = pieces.subspan(parts.size());
    if (is_implied(rest.front())) {
      parts.push_back(HF_TRY(chunks.Read(rest.front())));
    } else {
      HF_TRY_STATUS(Get(value_id, {rest.begin(), std::ranges::find_if(rest, is_implied)}, take));
    }
  }
  HF_CHECK(parts.size() == pieces.size());
  pieces_read_.fetch_add(parts.size(), std::memory_order_relaxed);
  return parts;
}

Status PieceStore::ReadBelow(const TreeHold& hold, TreePart& part) {
  if (part.height() == 0) return {};
  std::vector<PieceRef> pieces;
  for (const memtable::TreeChild& child : part.node().all())
    pieces.push_back(memtable::RefOf(child, part.node().level, hold.kind()));
  const std::vector<TreePart> children = HF_TRY(Read(hold, pieces, ReadExtent::kSubtree));
  for (size_t i = 0; i < children.size(); ++i) part.Attach(i, children[i]);
  HF_CHECK(part.totals().cold == 0);
  return {};
}

// The log has every acknowledged write, and nothing of the command that is half done.
TreePart PieceStore::Fault(const TreeHold& hold, const PieceRef& piece) {
  constexpr int kMostTries = 50;
  constexpr std::chrono::milliseconds kPause{100};
  faults_.fetch_add(1, std::memory_order_relaxed);
  for (int tries = 1;; ++tries) {
    auto parts = Read(hold, {&piece, 1}, ReadExtent::kPiece);
    if (parts) return std::move(parts->front());
    if (tries == kMostTries || parts.error().code == ErrorCode::kCorruption) {
      const std::string text = "a running command cannot read a page: " + parts.error().message;
      CheckFailed(text.c_str(), __FILE__, __LINE__);
    }
    std::this_thread::sleep_for(kPause);
  }
}

}  // namespace holdfast::snapshot
