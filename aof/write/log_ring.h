// The ring in memory that every mutation enters while it holds the locks of its keys, and that the
// flusher empties into the log. The order of the ring is the order of the log.
//
// Owner: LogWriter. Append may run on any number of threads at once, each with a LogSlot of its
// own; it never waits and never fails: whoever appends was admitted before it took its locks
// (LogWriter::Admits). StableEnd, Gather: one thread at a time, the holder of the flush lock.
// Release: the holder of the sync role.
//
// How a reader knows what is complete without a word per record: a thread stores the tail it saw in
// its slot before it takes its place (fetch_add), and clears the slot after the copy. Whatever lies
// below the tail and below every slot is complete.
//
// Any thread may call Resize, also during appends. The ring then has two buffers: one for the
// positions before the switch, which is freed when they are released, and one for the rest. The top
// bit of the tail selects the buffer, so a single fetch_add gives an append its position and
// buffer.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <cstring>
#include <map>
#include <mutex>
#include <span>
#include <string_view>
#include <vector>

#include "aof/format/request_parser.h"
#include "holdfast/bytes.h"
#include "holdfast/check.h"
#include "holdfast/memory.h"

namespace holdfast::aof {

// A place in the log of this process: bytes of the ring since it was opened, never decreasing. 0 is
// before everything. Big values count nothing here (they do not lie in the ring).
using LogPosition = uint64_t;

// One thread's mark of where it may be writing. From LogRing::BorrowSlot.
struct alignas(64) LogSlot {
  static constexpr LogPosition kIdle = UINT64_MAX;
  std::atomic<LogPosition> from{kIdle};
  std::atomic<bool> borrowed{false};
};

// A piece of a record: bytes to copy, or a block to share (not both).
struct LogPart {
  ByteView bytes;
  CountedBlock* block = nullptr;
};

class LogRing {
 public:
  // More than a store has threads that append: up to 128 that serve connections, those that run
  // commands for embedded sessions (ExecutorPool::kEntries), and a few of its own.
  static constexpr size_t kMaxSlots = 256;
  // Of the smallest ring each slot may copy records of 256 bytes: ordinary commands lie in no
  // blocks of their own.
  static constexpr uint64_t kMinBytes = uint64_t{kMaxSlots} << 11;
  // Values of at least this size should enter by reference (LogPart::block).
  static constexpr size_t kReferenceBytes = size_t{64} << 10;

  // `capacity` is rounded down to a power of two, and up to kMinBytes.
  explicit LogRing(uint64_t capacity);
  ~LogRing();
  LogRing(const LogRing&) = delete;
  LogRing& operator=(const LogRing&) = delete;

  // Changes the capacity, rounded as in the constructor, without waiting for appends or the disk.
  // While the ring is Draining, the change is deferred until the previous buffer has been freed.
  void Resize(uint64_t capacity);
  // True while the buffer from before a Resize holds bytes that have not been released.
  bool Draining() const { return draining_.load(std::memory_order_acquire); }
  static uint64_t RoundedCapacity(uint64_t capacity);

  // A slot for one thread, or for one call of one. Waits (yielding) while all are out: borrow
  // before taking locks.
  LogSlot& BorrowSlot();
  void ReturnSlot(LogSlot& slot);

  // Copies one whole group in; returns the position behind it. `record` is RESP: 3 bytes or more.
  LogPosition Append(LogSlot& slot, ByteView record) {
    if (!Fits(record.size())) [[unlikely]]
      return AppendInBlock(slot, record);
    return Place(slot, record.size(),
                 [&](const Buffer& buffer, LogPosition at) { CopyIn(buffer, at, record); });
  }
  // The same for a group of one command, which is encoded in its place: written into a buffer first
  // and copied from there, it would be read back while its stores are still on their way to the
  // cache (a third of the cost of logging a small SET).
  LogPosition AppendRequest(LogSlot& slot, std::span<const std::string_view> args) {
    const size_t bytes = RequestBytes(args);
    if (!Fits(bytes)) [[unlikely]]
      return AppendEncoded(slot, args);
    return Place(slot, bytes,
                 [&](const Buffer& buffer, LogPosition at) { EncodeIn(buffer, at, bytes, args); });
  }
  // The same for a record with big values in it. The first and the last part are bytes.
  LogPosition Append(LogSlot& slot, std::span<const LogPart> record);

  LogPosition tail() const { return PositionOf(tail_.load(std::memory_order_acquire)); }
  LogPosition released() const { return released_.load(std::memory_order_acquire); }
  // Bytes retained: in the ring and by reference.
  uint64_t RetainedBytes() const;
  // Bytes by reference among them.
  uint64_t ReferencedBytes() const { return referenced_bytes_.load(std::memory_order_acquire); }
  // Admission closes when this much is retained,
  uint64_t bound() const { return copy_bound_.load(std::memory_order_relaxed); }
  // which is when an append ends here or beyond.
  LogPosition full_at() const { return full_at_.load(std::memory_order_relaxed); }
  uint64_t capacity() const { return capacity_.load(std::memory_order_relaxed); }
  // How much of the allocated buffers has ever been written to.
  uint64_t TouchedBytes() const;

  // Everything before it is complete: the longest prefix without holes.
  LogPosition StableEnd() const;
  // The bytes of [from, to), in order, appended to `parts`; valid until Release(to) or beyond.
  // Both are group boundaries in the stable prefix, not released yet.
  void Gather(LogPosition from, LogPosition to, std::vector<ByteView>& parts);
  // Gives up everything before `to`.
  void Release(LogPosition to);

 private:
  struct Buffer {
    char* memory = nullptr;
    uint64_t capacity = 0;  // a power of two

    uint64_t OffsetOf(LogPosition at) const { return at & (capacity - 1); }
  };
  static constexpr int kBufferShift = 63;
  static constexpr uint64_t kBufferBit = uint64_t{1} << kBufferShift;
  static LogPosition PositionOf(uint64_t tail_word) { return tail_word & ~kBufferBit; }

  // The ring is larger than any cache: without this every record waits for its lines at the next
  // atomic operation, under the shard's lock.
  static void PrefetchBehind(const Buffer& buffer, LogPosition at, size_t bytes) {
    constexpr size_t kLine = 64;
    constexpr size_t kAhead = 1024;
    for (size_t i = 0; i < bytes + kLine; i += kLine)
      __builtin_prefetch(buffer.memory + buffer.OffsetOf(at + kAhead + i), 1);
  }
  // Whether a record is to be copied in; otherwise it lies in a block of its own.
  bool Fits(size_t bytes) const {
    const LogPosition oldest = released();
    return bytes <= max_copy_.load(std::memory_order_relaxed) && tail() - oldest <= bound();
  }
  template <typename Write>
  LogPosition Place(LogSlot& slot, size_t bytes, Write write) {
    slot.from.store(tail(), std::memory_order_release);
    const uint64_t tail_word = tail_.fetch_add(bytes, std::memory_order_acq_rel);
    const Buffer& buffer = buffers_[tail_word >> kBufferShift];
    const LogPosition at = PositionOf(tail_word);
    PrefetchBehind(buffer, at, bytes);
    write(buffer, at);
    slot.from.store(LogSlot::kIdle, std::memory_order_release);
    return at + bytes;
  }
  // The slack above bound() makes this true, except shortly after the ring was made smaller.
  bool HasRoom(const Buffer& buffer, LogPosition end) const {
    return end - released() <= buffer.capacity;
  }
  void EncodeIn(const Buffer& buffer, LogPosition at, size_t bytes,
                std::span<const std::string_view> args) {
    const uint64_t offset = buffer.OffsetOf(at);
    if (buffer.capacity - offset < bytes || !HasRoom(buffer, at + bytes)) [[unlikely]]
      return EncodeAround(buffer, at, args);
    char* const place = buffer.memory + offset;
    const char* end = WriteRequest(place, args);
    HF_CHECK(end == place + bytes);
  }
  void CopyIn(const Buffer& buffer, LogPosition at, ByteView bytes) {
    if (!HasRoom(buffer, at + bytes.size())) [[unlikely]]
      return Overflow(at, bytes);
    const uint64_t offset = buffer.OffsetOf(at);
    const uint64_t room = buffer.capacity - offset;
    if (bytes.size() <= room) [[likely]] {
      std::memcpy(buffer.memory + offset, bytes.data(), bytes.size());
      return;
    }
    std::memcpy(buffer.memory + offset, bytes.data(), room);
    std::memcpy(buffer.memory, bytes.data() + room, bytes.size() - room);
  }
  void EncodeAround(const Buffer& buffer, LogPosition at, std::span<const std::string_view> args);
  void Overflow(LogPosition at, ByteView bytes);
  LogPosition AppendEncoded(LogSlot& slot, std::span<const std::string_view> args);
  LogPosition AppendInBlock(LogSlot& slot, ByteView record);
  LogPosition AppendCopied(LogSlot& slot, std::span<const LogPart> record, uint64_t copied);
  void Reference(LogPosition at, BlockRef block);
  void AdvanceResize();
  // These require the mutex.
  void SwitchBuffer();
  void SetCapacity(uint64_t capacity);
  void UpdateFullAt();
  void GatherRing(LogPosition from, LogPosition to, std::vector<ByteView>& parts) const;
  void GatherBuffers(LogPosition from, LogPosition to, std::vector<ByteView>& parts) const;

  // These change under the mutex, and a buffer changes only while no append can be using it.
  std::array<Buffer, 2> buffers_;
  std::atomic<uint64_t> capacity_{0};
  std::atomic<uint64_t> copy_bound_{0};
  std::atomic<size_t> max_copy_{0};
  std::atomic<bool> draining_{false};

  alignas(64) std::atomic<uint64_t> tail_{0};  // the position, and kBufferBit
  alignas(64) std::atomic<LogPosition> released_{0};
  std::atomic<LogPosition> full_at_{0};
  std::atomic<uint64_t> referenced_bytes_{0};
  std::atomic<size_t> slots_used_{0};  // slots ever borrowed: the ones StableEnd must read
  std::array<LogSlot, kMaxSlots> slots_;

  mutable std::mutex mutex_;  // guards what follows, and orders the writers of full_at_
  // Blocks by the position of the ring byte they stand before; always strictly inside a record, so
  // records never share a position.
  std::multimap<LogPosition, BlockRef> references_;
  // Ring bytes for which a buffer had no room, by their position.
  std::map<LogPosition, BlockRef> overflow_;
  uint64_t wanted_capacity_;
  size_t current_ = 0;              // the buffer that kBufferBit selects
  LogPosition current_begin_ = 0;   // the first position in that buffer
  LogPosition previous_begin_ = 0;  // the first position in the other one, while it drains
};

}  // namespace holdfast::aof
