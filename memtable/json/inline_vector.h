// A vector of trivially copyable items that allocates only when it has more than kInline of them.
//
// It belongs to one thread and cannot be copied. Growth invalidates references to its items.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <type_traits>

#include "holdfast/check.h"
#include "memtable/json/copy_bytes.h"

namespace holdfast::memtable::json {

template <typename T, size_t kInline>
class InlineVector {
  static_assert(std::is_trivially_copyable_v<T>);

 public:
  InlineVector() : items_(reinterpret_cast<T*>(storage_)) {}
  InlineVector(const InlineVector&) = delete;
  InlineVector& operator=(const InlineVector&) = delete;
  ~InlineVector() { Release(); }

  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  const T* data() const { return items_; }
  T& operator[](size_t index) {
    HF_DCHECK(index < size_);
    return items_[index];
  }
  const T& operator[](size_t index) const {
    HF_DCHECK(index < size_);
    return items_[index];
  }
  T& back() { return (*this)[size_ - 1]; }

  // Adds `count` items, which the caller writes at once.
  T* Extend(size_t count) {
    if (count > capacity_ - size_) [[unlikely]]
      Grow(count);
    size_ += count;
    return items_ + size_ - count;
  }
  void push_back(T item) { std::construct_at(Extend(1), item); }
  // This is only for characters. They must not be part of this vector.
  void Append(const T* items, size_t count) { CopyBytes(Extend(count), items, count); }
  void Truncate(size_t size) {
    HF_DCHECK(size <= size_);
    size_ = size;
  }
  void pop_back() { Truncate(size_ - 1); }
  void clear() { size_ = 0; }

 private:
  [[gnu::noinline]] void Grow(size_t more) {
    const size_t capacity = std::max(capacity_ * 2, size_ + more);
    T* const items = std::allocator<T>().allocate(capacity);
    std::uninitialized_copy_n(items_, size_, items);
    Release();
    items_ = items;
    capacity_ = capacity;
  }
  void Release() {
    if (capacity_ > kInline) std::allocator<T>().deallocate(items_, capacity_);
  }

  T* items_;
  size_t size_ = 0;
  size_t capacity_ = kInline;
  alignas(T) char storage_[kInline * sizeof(T)];
};

}  // namespace holdfast::memtable::json
