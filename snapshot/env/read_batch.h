// The one way to read many cold things: start all of their reads, and only then wait.
//
// A batch works through the reads that are limited to the page cache (cached_reads.h). While it is
// the current one of its thread, such a read that misses still fails at once, but the batch notes
// what was missing. After all items have been tried, it asks the kernel for these ranges together.
// The items are then tried again, and a read of a requested range waits for it. An item that needs
// several reads in a row, such as an index and then a block, advances by one read in each round.
//
// A batch belongs to the thread that made it, which must be allowed to block. It reports no errors,
// because an item that fails is read in the ordinary way.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <vector>

namespace holdfast::snapshot {

// Remembers whether clients are waiting for a disk. Any thread may call it.
class ClientWaits {
 public:
  // A miss counts as recent for so long.
  explicit ClientWaits(std::chrono::milliseconds recent = std::chrono::milliseconds(250))
      : recent_(recent) {}

  // The calling thread has missed the page cache. This counts unless it is a background thread.
  void NoteMiss();
  bool AreRecent() const;

 private:
  const std::chrono::milliseconds recent_;
  std::atomic<std::chrono::steady_clock::time_point> recent_until_{};
};

// While one of these exists, the reads of its thread are background work. They leave most of the
// disk's queue to the clients.
class BackgroundReads {
 public:
  BackgroundReads();
  ~BackgroundReads();
  BackgroundReads(const BackgroundReads&) = delete;
  BackgroundReads& operator=(const BackgroundReads&) = delete;

 private:
  const bool was_background_;
};

// A batch uses a file through this interface. Any thread may call it.
class BatchedFile {
 public:
  virtual ~BatchedFile() = default;
  virtual void StartReading(uint64_t at, uint64_t bytes) const = 0;
  // Blocks until the page cache has the byte.
  virtual void WaitFor(uint64_t at) const = 0;
  virtual const ClientWaits& client_waits() const = 0;
};

class ReadBatch {
 public:
  // Tries an item with reads that are limited to the page cache. Returns true if it is complete.
  using TryItem = std::function<bool(size_t item)>;
  // Completes an item with blocking reads.
  using ReadItem = std::function<void(size_t item)>;

  // A batch should have at most so many items, because the page cache must hold all their blocks.
  static constexpr size_t kMostItems = 256;
  // These are the limits on the requests that a batch has in flight.
  static constexpr size_t kMostRequests = 64;
  static constexpr size_t kMostRequestsBesideClients = 16;
  // Ranges that are at most so far apart become one request. A disk transfers about so much in the
  // time of one more small read.
  static constexpr uint64_t kLongestGap = uint64_t{16} << 10;
  // The kernel may ignore the rest of a longer request.
  static constexpr uint64_t kLongestRequest = uint64_t{128} << 10;

  // It is the thread's current batch until it is destroyed. Batches may be nested.
  ReadBatch();
  ~ReadBatch();
  ReadBatch(const ReadBatch&) = delete;
  ReadBatch& operator=(const ReadBatch&) = delete;

  // Requests what has been missed so far. It waits only if that takes too many requests.
  void Start();
  // Calls Start, and then completes the items. Each round tries them in the given order.
  void Finish(std::vector<size_t> items, const TryItem& try_item, const ReadItem& read_item);

  // The file system calls these three. The first returns null if the thread has no batch.
  static ReadBatch* Current();
  bool HasRequested(const BatchedFile& file, uint64_t at, uint64_t bytes) const;
  void NoteMiss(std::shared_ptr<const BatchedFile> file, uint64_t at, uint64_t bytes);

 private:
  struct Range {
    std::shared_ptr<const BatchedFile> file;
    uint64_t at = 0;
    uint64_t end = 0;
  };

  static void Merge(std::vector<Range>& ranges, uint64_t longest_gap);
  static void Request(std::span<const Range> ranges);
  void ReadAlone(size_t item, const ReadItem& read_item);

  ReadBatch* const outer_;
  std::vector<Range> missed_;
  std::vector<Range> requested_;  // They are sorted, and do not overlap.
};

// Completes the items from 0 to `count` - 1, in batches. They may complete in any order.
void ReadTogether(size_t count, const ReadBatch::TryItem& try_item,
                  const ReadBatch::ReadItem& read_item);

}  // namespace holdfast::snapshot
