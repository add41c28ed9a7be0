#include "engine/tier/value_references.h"

#include <algorithm>

#include "holdfast/check.h"
#include "memtable/value_reference.h"

namespace holdfast {
namespace {

constexpr size_t kLeastToForget = 64;
constexpr uint64_t kBytesEach = 64;  // a node of the map and its part of the buckets

}  // namespace

snapshot::ColdHeader HeaderOfReference(const CountedBlock& reference) {
  const memtable::ValueReference named = memtable::ReferenceIn(reference);
  return {.type = named.type,
          .size = named.size,
          .value_id = named.value_id,
          .payload_bytes = named.payload_bytes,
          .shape = named.shape,
          .pieces_sum = named.pieces_sum};
}

BlockRef ValueReferences::To(const snapshot::ColdHeader& header) {
  HF_CHECK(!header.paged);
  const memtable::ValueReference named{.value_id = header.value_id,
                                       .size = header.size,
                                       .payload_bytes = header.payload_bytes,
                                       .pieces_sum = header.pieces_sum,
                                       .type = header.type,
                                       .shape = header.shape};
  const std::lock_guard lock(mutex_);
  if (references_.size() >= forget_at_) ForgetUnheld();
  BlockRef& reference = references_[header.value_id];
  if (reference && memtable::ReferenceIn(*reference.get()) == named) return reference;
  HF_CHECK(!reference || !IsPlainBytes(header.type));
  reference = memtable::MakeReference(named);
  return reference;
}

// A block that nobody else holds stays so: only To gives it away.
bool ValueReferences::Held(uint64_t value_id) {
  const std::lock_guard lock(mutex_);
  const auto found = references_.find(value_id);
  if (found == references_.end()) return false;
  if (found->second->Shared()) return true;
  references_.erase(found);
  return false;
}

uint64_t ValueReferences::CountHeld() {
  const std::lock_guard lock(mutex_);
  ForgetUnheld();
  return references_.size();
}

// Each costs a look for each that came since the last time, at most.
void ValueReferences::ForgetUnheld() {
  std::erase_if(references_, [](const auto& named) { return !named.second->Shared(); });
  forget_at_ = std::max(kLeastToForget, 2 * references_.size());
}

uint64_t ValueReferences::MemoryBytes() const {
  const std::lock_guard lock(mutex_);
  return references_.size() * kBytesEach;
}

}  // namespace holdfast
