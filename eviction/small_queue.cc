#include "eviction/small_queue.h"

#include <algorithm>
#include <memory>

#include "holdfast/check.h"
#include "holdfast/memory.h"

namespace holdfast::eviction {

void SmallQueue::Resize(size_t capacity) {
  const size_t bytes = capacity * sizeof(KeyHint);
  HF_CHECK(bytes <= UINT32_MAX / 2);
  auto* hints = capacity == 0 ? nullptr : static_cast<KeyHint*>(Allocate(bytes));
  const size_t kept = std::min<size_t>(size_, capacity);
  for (size_t i = 0; hints != nullptr && i < kept; ++i)
    std::construct_at(hints + i, (*this)[size_ - kept + i]);
  if (hints_ != nullptr) Free(hints_, capacity_ * sizeof(KeyHint));
  hints_ = hints;
  capacity_ = static_cast<uint32_t>(capacity);
  first_ = 0;
  size_ = static_cast<uint32_t>(kept);
  allocated_bytes_ = hints == nullptr ? 0 : static_cast<uint32_t>(UsableSize(hints, bytes));
}

void SmallQueue::Push(KeyHint hint) {
  if (capacity_ == 0) return;
  if (size_ == capacity_) Pop();
  std::construct_at(hints_ + Wrapped(size_t{first_} + size_), hint);
  ++size_;
}

void SmallQueue::Pop() {
  HF_DCHECK(size_ > 0);
  first_ = Wrapped(size_t{first_} + 1);
  --size_;
}

}  // namespace holdfast::eviction
