#include "engine/tier/cold_reads.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

#include "engine/keyspace/load.h"
#include "engine/support/thread_cpu.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {
namespace {

using keyspace::Load;
using keyspace::Need;

constexpr size_t kMostKeysABatch = 128;
// A small read from the page cache costs less than waking a thread, so one thread takes several.
constexpr size_t kQuickBatchKeys = 32;
constexpr uint64_t kQuickReadBytes = uint64_t{16} << 10;
// A batch has waited for the disk if its thread slept once for so many reads.
constexpr int64_t kReadsPerWait = 4;
// Of long values, those that take some milliseconds have a thread that no longer one holds up.
constexpr uint64_t kBriefBytes = uint64_t{4} << 20;

// Of a hash whose fields expire neither a header nor what names a long value says how many of them
// are left. Whether there is one may be answered for it a moment too long: what is to be deleted
// need not be read.
bool IsAsked(Need need) { return need == Need::kHeader || need == Need::kRow; }

// Of a long value. (Who looks for a value of another type finds that it is none.)
bool IsNameEnough(const Load& load, const snapshot::ColdHeader& header) {
  const bool of_another_type = load.type && *load.type != header.type;
  return load.need == Need::kRow || (of_another_type && !header.fields_expire);
}

snapshot::ReadDepth DepthFor(Need need) {
  return need >= Need::kRow ? snapshot::ReadDepth::kRow : snapshot::ReadDepth::kHeader;
}

uint64_t BytesToRead(const keyspace::PieceLoad& load) {
  uint64_t bytes = 0;
  for (const memtable::PieceRef& piece : load.pieces) {
    if (piece.height == 0 || load.extent == memtable::ReadExtent::kSubtree) bytes += piece.bytes;
  }
  return bytes;
}

bool IsSmall(const Load& load) {
  return load.pieces == nullptr || BytesToRead(*load.pieces) <= kQuickReadBytes;
}

Error Closing() { return {ErrorCode::kUnavailable, "the store is closing"}; }

}  // namespace

// Here, and not under the shard's lock.
Result<keyspace::ColdValue> ValueOf(snapshot::ColdValue& row, const memtable::HashSeed& seed) {
  keyspace::ColdValue value{.facts = FactsOf(row.header), .block = std::move(row.block)};
  value.collection = std::move(row.collection);
  if (value.block || value.collection != nullptr) return value;
  const std::string_view bytes = row.payload;
  if (value.facts.type != memtable::ValueType::kString) {
    const auto order = memtable::PageOrder::Of(value.facts.type, seed);
    if (!row.pages.empty()) {
      value.collection = memtable::Collection::Of(std::move(row.pages), row.header.shape, order);
      return value;
    }
    HF_TRY_STATUS(snapshot::CheckInlineRun(row.header, bytes));
    if ((memtable::ShapeOfRun(bytes) & memtable::kTreeOrder) != 0) {
      value.collection = memtable::Collection::Of(bytes, order);
      return value;
    }
  }
  if (bytes.size() > memtable::kInlineValueLimit) {
    value.block = BlockRef::CopyOf(bytes);
  } else {
    value.bytes = bytes;
  }
  return value;
}

// ---- the figures

// 0, 1, 2, 3, then four to each power of two.
size_t LatencyBuckets::BucketOf(uint64_t us) {
  if (us < 4) return us;
  const auto power = static_cast<size_t>(std::bit_width(us)) - 1;
  const size_t quarter = (us >> (power - 2)) & 3;
  return std::min(4 * (power - 1) + quarter, kBuckets - 1);
}

uint64_t LatencyBuckets::LongestUs(size_t bucket) {
  if (bucket < 4) return bucket;
  const size_t power = bucket / 4 + 1;
  return ((uint64_t{4} + bucket % 4 + 1) << (power - 2)) - 1;
}

void LatencyBuckets::Add(std::chrono::nanoseconds time) {
  const auto us = static_cast<uint64_t>(std::max<int64_t>(time.count() / 1000, 0));
  counts_[BucketOf(us)].fetch_add(1, std::memory_order_relaxed);
}

uint64_t LatencyBuckets::PercentileUs(double percent) const {
  HF_CHECK(percent >= 0 && percent <= 100);
  std::array<uint64_t, kBuckets> counts;
  uint64_t all = 0;
  for (size_t i = 0; i < kBuckets; ++i)
    all += counts[i] = counts_[i].load(std::memory_order_relaxed);
  if (all == 0) return 0;
  const auto wanted = static_cast<uint64_t>(std::ceil(static_cast<double>(all) * percent / 100));
  uint64_t seen = 0;
  for (size_t i = 0; i < kBuckets; ++i) {
    seen += counts[i];
    if (seen >= wanted && seen > 0) return LongestUs(i);
  }
  return LongestUs(kBuckets - 1);
}

ColdReadsFigures ColdReads::Figures() const {
  const auto read = [](const std::atomic<uint64_t>& figure) {
    return figure.load(std::memory_order_relaxed);
  };
  return {.reads = read(reads_),
          .batches = read(batches_),
          .inline_reads = read(inline_reads_),
          .absent = read(absent_),
          .bytes = read(bytes_),
          .long_values = read(long_values_),
          .errors = read(errors_),
          .waiting = Waiting(),
          .p50_us = latencies_.PercentileUs(50),
          .p99_us = latencies_.PercentileUs(99)};
}

uint64_t ColdReads::Waiting() const {
  const std::lock_guard lock(mutex_);
  return waiting_.size() + waiting_long_.size();
}

// ---- the pool

ColdReads::ColdReads(ColdReadsParts parts) : parts_(std::move(parts)) {
  HF_CHECK(parts_.rows != nullptr && parts_.loaded && parts_.threads > 0);
}

void ColdReads::Start() {
  HF_CHECK(threads_.empty() && !stop_);
  for (size_t i = 0; i < parts_.threads; ++i) threads_.push_back(NewThread([this] { ReadLoop(); }));
  threads_.push_back(NewThread([this] { LongLoop(UINT64_MAX); }));
  threads_.push_back(NewThread([this] { LongLoop(kBriefBytes); }));
}

void ColdReads::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  wake_.notify_all();
  wake_long_.notify_all();
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
  quick_.store(false, std::memory_order_relaxed);  // StartReads has to refuse from now on.
  std::deque<Request> unread;
  std::deque<LongRequest> unread_long;
  {
    const std::lock_guard lock(mutex_);
    unread.swap(waiting_);
    unread_long.swap(waiting_long_);
  }
  for (const Request& request : unread) Refuse(request);
  for (const LongRequest& late : unread_long) Refuse(late.request);
}

void ColdReads::StartReads(std::vector<std::shared_ptr<Load>> loads) {
  const Clock::time_point now = Clock::now();
  if (loads.size() == 1 && ReadIfCached({loads.front(), now})) return;
  bool stopped = false;
  {
    const std::lock_guard lock(mutex_);
    stopped = stop_;
    for (std::shared_ptr<Load>& load : loads) {
      if (stopped) break;
      if (load->reference) {
        const snapshot::ColdHeader header = HeaderOfReference(*load->reference.get());
        waiting_long_.push_back({{std::move(load), now}, header});
      } else if (load->pieces != nullptr && BytesToRead(*load->pieces) > kBriefBytes) {
        const snapshot::ColdHeader header{.payload_bytes = BytesToRead(*load->pieces)};
        waiting_long_.push_back({{std::move(load), now}, header});
      } else {
        waiting_.push_back({std::move(load), now});
      }
    }
    if (!waiting_long_.empty()) wake_long_.notify_all();
  }
  if (stopped) {
    for (std::shared_ptr<Load>& load : loads) Refuse({std::move(load), now});
  } else if (!loads.empty()) {
    wake_.notify_one();  // It wakes the next thread if it leaves any requests.
  }
}

// Handing one read to another thread and back costs more than a read from the page cache. Returns
// true if the load has been reported.
bool ColdReads::ReadIfCached(const Request& request) {
  const Load& load = *request.load;
  if (load.reference || load.pieces != nullptr) return false;
  // A busy reader may be opening a table, and RocksDB would make this thread wait for it.
  if (busy_.load(std::memory_order_acquire) > 0 || !quick_.load(std::memory_order_relaxed) ||
      !backoff_.TakeTurn())
    return false;
  auto row = parts_.rows->ReadCached(RowKeyOf(load.address()));
  const bool is_complete = row && !(*row && (*row)->header.fields_expire && IsAsked(load.need));
  if (is_complete && Clock::now() - request.asked < parts_.slow_inline_read) {
    backoff_.NoteQuick();
  } else {
    backoff_.NoteWasted();
  }
  if (!is_complete) return false;
  batches_.fetch_add(1, std::memory_order_relaxed);
  inline_reads_.fetch_add(1, std::memory_order_relaxed);
  HF_CHECK(!ReadRow(request, std::move(row)));
  return true;
}

void ColdReads::ReadLoop() {
  NameThisThread("cold-read");
  std::vector<Request> batch;
  std::unique_lock lock(mutex_);
  while (true) {
    wake_.wait(lock, [this] { return stop_ || !waiting_.empty(); });
    if (stop_) return;
    // Shared among the threads: a disk answers several reads as fast as one.
    size_t share = (waiting_.size() + parts_.threads - 1) / parts_.threads;
    while (quick_.load(std::memory_order_relaxed) &&
           share < std::min(waiting_.size(), kQuickBatchKeys) && IsSmall(*waiting_[share].load))
      ++share;
    const auto taken =
        waiting_.begin() + static_cast<std::ptrdiff_t>(std::min(share, kMostKeysABatch));
    batch.assign(std::make_move_iterator(waiting_.begin()), std::make_move_iterator(taken));
    waiting_.erase(waiting_.begin(), taken);
    const bool left_some = !waiting_.empty();
    lock.unlock();
    if (left_some) wake_.notify_one();
    const int64_t waits = ThreadWaits();
    busy_.fetch_add(1, std::memory_order_relaxed);
    std::vector<LongRequest> longs = ReadBatch(batch);
    quick_.store((ThreadWaits() - waits) * kReadsPerWait < std::ssize(batch),
                 std::memory_order_relaxed);
    busy_.fetch_sub(1, std::memory_order_release);
    batch.clear();
    lock.lock();
    // If Stop came, it refuses them.
    for (LongRequest& request : longs) waiting_long_.push_back(std::move(request));
    if (!longs.empty()) wake_long_.notify_all();
  }
}

void ColdReads::LongLoop(uint64_t longest) {
  NameThisThread("cold-read-long");
  const auto next = [this, longest] {
    return std::ranges::find_if(waiting_long_, [longest](const LongRequest& request) {
      return request.header.payload_bytes <= longest;
    });
  };
  std::unique_lock lock(mutex_);
  while (true) {
    wake_long_.wait(lock, [&] { return stop_ || next() != waiting_long_.end(); });
    if (stop_) return;
    const auto first = next();
    const LongRequest request = std::move(*first);
    waiting_long_.erase(first);
    lock.unlock();
    ReadLong(request);
    lock.lock();
  }
}

void ColdReads::ReadInPlace(std::span<const std::shared_ptr<Load>> loads) {
  const Clock::time_point now = Clock::now();
  std::vector<Request> batch;
  for (size_t at = 0; at < loads.size(); at += kMostKeysABatch) {
    batch.clear();
    std::vector<LongRequest> longs;
    for (const std::shared_ptr<Load>& load :
         loads.subspan(at, std::min(loads.size() - at, kMostKeysABatch))) {
      if (load->reference) {
        longs.push_back({{load, now}, HeaderOfReference(*load->reference.get())});
      } else {
        batch.push_back({load, now});
      }
    }
    if (!batch.empty()) {
      for (LongRequest& request : ReadBatch(batch)) longs.push_back(std::move(request));
    }
    for (const LongRequest& request : longs) ReadLong(request);
  }
}

// ---- reading; without locks

// Reports all but those whose values are long.
std::vector<ColdReads::LongRequest> ColdReads::ReadBatch(std::span<const Request> batch) {
  std::vector<Request> keys;
  for (const Request& request : batch) {
    request.load->pieces != nullptr ? ReadPieces(request) : keys.push_back(request);
  }
  return keys.empty() ? std::vector<LongRequest>() : ReadKeys(keys);
}

void ColdReads::ReadPieces(const Request& request) {
  Status read = request.load->pieces->Read();
  latencies_.Add(Clock::now() - request.asked);
  if (read) return parts_.loaded(request.load, std::nullopt);
  errors_.fetch_add(1, std::memory_order_relaxed);
  parts_.loaded(request.load, std::unexpected(std::move(read).error()));
}

std::vector<ColdReads::LongRequest> ColdReads::ReadKeys(std::span<const Request> batch) {
  HF_CHECK(!batch.empty() && batch.size() <= kMostKeysABatch);
  std::vector<snapshot::ColdKey> keys;
  // Values cost hardly more than headers, which stand in the same block.
  Need most = Need::kNothing;
  for (const Request& request : batch) {
    keys.push_back(RowKeyOf(request.load->address()));
    most = std::max(most, request.load->need);
  }
  auto rows = parts_.rows->Read(keys, DepthFor(most));
  batches_.fetch_add(1, std::memory_order_relaxed);
  std::vector<LongRequest> longs;
  for (size_t i = 0; i < batch.size(); ++i) {
    Result<std::optional<snapshot::ColdValue>> row = std::nullopt;
    if (rows) {
      row = std::move((*rows)[i]);
    } else if (batch.size() == 1) {
      row = std::unexpected(rows.error());
    } else {
      // One broken row is the error of the whole batch: which is it?
      auto alone = parts_.rows->Read({&keys[i], 1}, DepthFor(batch[i].load->need));
      if (alone) {
        row = std::move((*alone)[0]);
      } else {
        row = std::unexpected(std::move(alone).error());
      }
    }
    if (auto more = ReadRow(batch[i], std::move(row))) longs.push_back(*std::move(more));
  }
  return longs;
}

// Reports it, unless the value has to be read as well: that of a hash whose fields expire always.
std::optional<ColdReads::LongRequest> ColdReads::ReadRow(
    const Request& request, Result<std::optional<snapshot::ColdValue>> row) {
  if (!row) {
    Report(request, std::unexpected(std::move(row).error()));
  } else if (!*row) {
    Report(request, std::nullopt);
  } else if ((*row)->collection != nullptr &&
             (request.load->need >= Need::kRow || (*row)->header.fields_expire)) {
    ReportValue(request, **row);
  } else if ((*row)->header.fields_expire && IsAsked(request.load->need)) {
    return LongRequest{request, (*row)->header};
  } else if (request.load->need < Need::kRow) {
    Report(request, keyspace::ColdValue{.facts = FactsOf((*row)->header)});
  } else if ((*row)->header.value_id != 0 && IsNameEnough(*request.load, (*row)->header)) {
    HF_CHECK(parts_.references != nullptr);
    Report(request, keyspace::ColdValue{.facts = FactsOf((*row)->header),
                                        .reference = parts_.references->To((*row)->header)});
  } else if ((*row)->header.value_id != 0) {
    return LongRequest{request, (*row)->header};
  } else {
    ReportValue(request, **row);
  }
  return std::nullopt;
}

void ColdReads::ReadLong(const LongRequest& request) {
  if (request.request.load->pieces != nullptr) return ReadPieces(request.request);
  long_values_.fetch_add(1, std::memory_order_relaxed);
  if (request.request.load->reference) {
    auto value = ReadNamed(*parts_.rows, request.header);
    if (!value) return Report(request.request, std::unexpected(std::move(value).error()));
    return ReportValue(request.request, *value);
  }
  auto found = parts_.rows->ReadLong(RowKeyOf(request.request.load->address()), request.header);
  if (!found) {
    Report(request.request, std::unexpected(std::move(found).error()));
  } else if (!*found) {
    Report(request.request, std::nullopt);
  } else {
    ReportValue(request.request, **found);
  }
}

void ColdReads::ReportValue(const Request& request, snapshot::ColdValue& row) {
  auto value = ValueOf(row, parts_.seed);
  if (!value) return Report(request, std::unexpected(std::move(value).error()));
  value->whole = true;
  Report(request, *std::move(value));
}

void ColdReads::Report(const Request& request, Result<std::optional<keyspace::ColdValue>> found) {
  reads_.fetch_add(1, std::memory_order_relaxed);
  if (!found) {
    errors_.fetch_add(1, std::memory_order_relaxed);
  } else if (!*found) {
    absent_.fetch_add(1, std::memory_order_relaxed);
  } else {
    bytes_.fetch_add((*found)->Bytes(), std::memory_order_relaxed);
  }
  latencies_.Add(Clock::now() - request.asked);
  parts_.loaded(request.load, std::move(found));
}

void ColdReads::Refuse(const Request& request) {
  parts_.loaded(request.load, std::unexpected(Closing()));
}

}  // namespace holdfast
