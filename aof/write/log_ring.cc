#include "aof/write/log_ring.h"

#include <algorithm>
#include <bit>
#include <string>
#include <thread>
#include <utility>

namespace holdfast::aof {
namespace {

BlockRef CopyToBlock(ByteView bytes) {
  CountedBlock* block = CountedBlock::Create(bytes.size());
  std::memcpy(block->data(), bytes.data(), bytes.size());
  block->size = bytes.size();
  return BlockRef::Adopt(block);
}

}  // namespace

uint64_t LogRing::RoundedCapacity(uint64_t capacity) {
  return std::bit_floor(std::max(capacity, kMinBytes));
}

LogRing::LogRing(uint64_t capacity) : wanted_capacity_(RoundedCapacity(capacity)) {
  buffers_[0] = {static_cast<char*>(Allocate(wanted_capacity_)), wanted_capacity_};
  SetCapacity(wanted_capacity_);
}

LogRing::~LogRing() {
  for (const Buffer& buffer : buffers_) {
    if (buffer.memory != nullptr) Free(buffer.memory, buffer.capacity);
  }
}

// Three quarters are for records that are copied, which is also where admission closes. Threads
// that were admitted just before go on: each of kMaxSlots may pass the check against copy_bound_ at
// the same moment and copy at most max_copy_, together one eighth. Records after that leave two
// bytes in the ring and lie in blocks of their own; the last eighth has room for capacity / 16 of
// them.
void LogRing::SetCapacity(uint64_t capacity) {
  const uint64_t copy_bound = capacity / 4 * 3;
  const uint64_t max_copy = std::min<uint64_t>(kReferenceBytes, capacity / 8 / kMaxSlots);
  HF_CHECK(std::has_single_bit(capacity));
  HF_CHECK(copy_bound + max_copy * kMaxSlots < capacity);
  capacity_.store(capacity, std::memory_order_relaxed);
  copy_bound_.store(copy_bound, std::memory_order_relaxed);
  max_copy_.store(max_copy, std::memory_order_relaxed);
  UpdateFullAt();
}

void LogRing::Resize(uint64_t capacity) {
  {
    const std::lock_guard lock(mutex_);
    wanted_capacity_ = RoundedCapacity(capacity);
  }
  AdvanceResize();
}

// Frees the previous buffer once it is drained, and switches to a buffer of the wanted capacity.
void LogRing::AdvanceResize() {
  for (;;) {
    std::unique_lock lock(mutex_);
    if (!Draining() && wanted_capacity_ != capacity()) SwitchBuffer();
    if (!Draining() || released() < current_begin_) return;
    const Buffer drained = std::exchange(buffers_[current_ ^ 1], {});
    draining_.store(false, std::memory_order_release);
    lock.unlock();  // freeing many megabytes takes milliseconds
    HF_CHECK(drained.memory != nullptr);
    Free(drained.memory, drained.capacity);
  }
}

void LogRing::SwitchBuffer() {
  current_ ^= 1;
  HF_CHECK(buffers_[current_].memory == nullptr);
  buffers_[current_] = {static_cast<char*>(Allocate(wanted_capacity_)), wanted_capacity_};
  SetCapacity(wanted_capacity_);
  const uint64_t before = tail_.fetch_xor(kBufferBit, std::memory_order_acq_rel);
  HF_CHECK(before >> kBufferShift != current_);
  previous_begin_ = std::exchange(current_begin_, PositionOf(before));
  draining_.store(true, std::memory_order_release);
}

uint64_t LogRing::TouchedBytes() const {
  const std::lock_guard lock(mutex_);
  return std::min(tail() - current_begin_, buffers_[current_].capacity) +
         std::min(current_begin_ - previous_begin_, buffers_[current_ ^ 1].capacity);
}

LogSlot& LogRing::BorrowSlot() {
  // A different first try per thread, so that borrowing per call meets little contention.
  static thread_local const char kThreadMark = 0;
  const size_t start = (reinterpret_cast<uintptr_t>(&kThreadMark) * 0x9e3779b97f4a7c15ULL) >> 61;
  for (;;) {
    for (size_t i = 0; i < kMaxSlots; ++i) {
      const size_t index = (start + i) % kMaxSlots;
      LogSlot& slot = slots_[index];
      if (slot.borrowed.load(std::memory_order_relaxed) ||
          slot.borrowed.exchange(true, std::memory_order_acquire)) {
        continue;
      }
      size_t used = slots_used_.load(std::memory_order_relaxed);
      while (used < index + 1 &&
             !slots_used_.compare_exchange_weak(used, index + 1, std::memory_order_acq_rel)) {
      }
      HF_CHECK(slot.from.load(std::memory_order_relaxed) == LogSlot::kIdle);
      return slot;
    }
    std::this_thread::yield();
  }
}

void LogRing::ReturnSlot(LogSlot& slot) {
  HF_CHECK(&slot >= slots_.data() && &slot < slots_.data() + kMaxSlots);
  HF_CHECK(slot.from.load(std::memory_order_relaxed) == LogSlot::kIdle);
  slot.borrowed.store(false, std::memory_order_release);
}

void LogRing::EncodeAround(const Buffer& buffer, LogPosition at,
                           std::span<const std::string_view> args) {
  std::string record;
  aof::AppendRequest(record, args);
  CopyIn(buffer, at, record);
}

// Writers that were admitted before the ring became smaller may find more bytes retained than the
// new buffer holds. They already own their positions and must not wait.
void LogRing::Overflow(LogPosition at, ByteView bytes) {
  if (bytes.empty()) return;
  BlockRef block = CopyToBlock(bytes);
  const std::lock_guard lock(mutex_);
  const bool added = overflow_.emplace(at, std::move(block)).second;
  HF_CHECK(added);
}

LogPosition LogRing::AppendEncoded(LogSlot& slot, std::span<const std::string_view> args) {
  std::string record;
  aof::AppendRequest(record, args);
  return AppendInBlock(slot, record);
}

LogPosition LogRing::AppendInBlock(LogSlot& slot, ByteView record) {
  HF_CHECK(record.size() >= 3);
  const BlockRef block = CopyToBlock(record.substr(1, record.size() - 2));
  const LogPart parts[] = {{.bytes = record.substr(0, 1)},
                           {.bytes = {}, .block = block.get()},
                           {.bytes = record.substr(record.size() - 1)}};
  return AppendCopied(slot, parts, 2);
}

LogPosition LogRing::Append(LogSlot& slot, std::span<const LogPart> record) {
  HF_CHECK(!record.empty() && !record.front().bytes.empty() && !record.back().bytes.empty());
  uint64_t copied = 0;
  for (const LogPart& part : record) {
    HF_CHECK(part.block == nullptr || part.bytes.empty());
    copied += part.bytes.size();
  }
  if (Fits(copied)) return AppendCopied(slot, record, copied);
  // Too much to copy: the inner bytes move to blocks; the first and last byte stay in the ring.
  std::vector<BlockRef> blocks;
  std::vector<LogPart> parts = {{.bytes = record.front().bytes.substr(0, 1)}};
  for (size_t i = 0; i < record.size(); ++i) {
    if (record[i].block != nullptr) {
      parts.push_back(record[i]);
      continue;
    }
    ByteView bytes = record[i].bytes;
    if (i == 0) bytes.remove_prefix(1);
    if (i + 1 == record.size()) {
      HF_CHECK(!bytes.empty());  // a record of one part has at least 3 bytes
      bytes.remove_suffix(1);
    }
    if (bytes.empty()) continue;
    blocks.push_back(CopyToBlock(bytes));
    parts.push_back({.bytes = {}, .block = blocks.back().get()});
  }
  parts.push_back({.bytes = record.back().bytes.substr(record.back().bytes.size() - 1)});
  return AppendCopied(slot, parts, 2);
}

LogPosition LogRing::AppendCopied(LogSlot& slot, std::span<const LogPart> record, uint64_t copied) {
  HF_CHECK(copied <= kReferenceBytes && copied >= 2);
  return Place(slot, copied, [&](const Buffer& buffer, LogPosition begin) {
    LogPosition at = begin;
    for (const LogPart& part : record) {
      if (part.block != nullptr) {
        HF_CHECK(at > begin && at < begin + copied);
        Reference(at, BlockRef::Share(part.block));
        continue;
      }
      CopyIn(buffer, at, part.bytes);
      at += part.bytes.size();
    }
    HF_CHECK(at == begin + copied);
  });
}

void LogRing::Reference(LogPosition at, BlockRef block) {
  referenced_bytes_.fetch_add(block->size, std::memory_order_acq_rel);
  const std::lock_guard lock(mutex_);
  references_.emplace(at, std::move(block));
  UpdateFullAt();
}

void LogRing::UpdateFullAt() {
  const uint64_t referenced = referenced_bytes_.load(std::memory_order_acquire);
  full_at_.store(released() + bound() - std::min(referenced, bound()), std::memory_order_relaxed);
}

uint64_t LogRing::RetainedBytes() const {
  // In this order the difference cannot be negative.
  const LogPosition released = released_.load(std::memory_order_acquire);
  return tail() - released + referenced_bytes_.load(std::memory_order_acquire);
}

LogPosition LogRing::StableEnd() const {
  LogPosition end = tail();
  const size_t used = slots_used_.load(std::memory_order_acquire);
  for (size_t i = 0; i < used; ++i) {
    end = std::min(end, slots_[i].from.load(std::memory_order_acquire));
  }
  return end;
}

void LogRing::GatherBuffers(LogPosition from, LogPosition to, std::vector<ByteView>& parts) const {
  HF_CHECK(from <= to);
  while (from < to) {
    const bool previous = from < current_begin_;
    const Buffer& buffer = buffers_[previous ? current_ ^ 1 : current_];
    const LogPosition end = previous ? std::min(to, current_begin_) : to;
    HF_CHECK(end - from <= buffer.capacity);
    const uint64_t offset = buffer.OffsetOf(from);
    const uint64_t bytes = std::min(end - from, buffer.capacity - offset);
    parts.emplace_back(buffer.memory + offset, bytes);
    from += bytes;
  }
}

void LogRing::GatherRing(LogPosition from, LogPosition to, std::vector<ByteView>& parts) const {
  for (auto at = overflow_.lower_bound(from); at != overflow_.end() && at->first < to; ++at) {
    GatherBuffers(from, at->first, parts);
    parts.push_back(at->second->view());
    from = at->first + at->second->size;
  }
  GatherBuffers(from, to, parts);
}

void LogRing::Gather(LogPosition from, LogPosition to, std::vector<ByteView>& parts) {
  HF_CHECK(from >= released_.load(std::memory_order_acquire));
  HF_CHECK(to <= tail());
  const std::lock_guard lock(mutex_);
  for (auto at = references_.lower_bound(from); at != references_.end() && at->first < to; ++at) {
    GatherRing(from, at->first, parts);
    from = at->first;
    if (at->second->size != 0) parts.push_back(at->second->view());
  }
  GatherRing(from, to, parts);
}

void LogRing::Release(LogPosition to) {
  HF_CHECK(to >= released_.load(std::memory_order_relaxed));
  HF_CHECK(to <= tail());
  // The blocks are freed outside the mutex: an appender under a shard lock may want it.
  std::multimap<LogPosition, BlockRef> gone;
  std::unique_lock lock(mutex_);
  uint64_t bytes = 0;
  while (!references_.empty() && references_.begin()->first < to) {
    bytes += references_.begin()->second->size;
    gone.insert(gone.end(), references_.extract(references_.begin()));
  }
  while (!overflow_.empty() && overflow_.begin()->first < to)
    gone.insert(overflow_.extract(overflow_.begin()));
  referenced_bytes_.fetch_sub(bytes, std::memory_order_acq_rel);
  released_.store(to, std::memory_order_release);
  UpdateFullAt();
  lock.unlock();
  if (Draining()) AdvanceResize();
}

}  // namespace holdfast::aof
