#include "engine/tier/cold_reads.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <ranges>
#include <utility>

#include "engine/keyspace/load.h"
#include "engine/support/thread_cpu.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"
#include "snapshot/env/read_batch.h"

namespace holdfast {
namespace {

using keyspace::Load;
using keyspace::Need;

constexpr size_t kMostKeysABatch = 128;
// A small read from the page cache costs less than waking a thread, so one thread takes several.
constexpr size_t kQuickBatchKeys = 32;
constexpr uint64_t kQuickReadBytes = uint64_t{16} << 10;
// So much of long strings is read at once from the page cache, which takes less than a millisecond.
constexpr uint64_t kMostCachedStringBytes = uint64_t{256} << 10;
// A batch is slow if its thread slept once for so many reads.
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
  const bool is_too_long = IsPlainBytes(header.type) && header.size > load.most_value_bytes;
  return load.need == Need::kRow || is_too_long || (of_another_type && !header.fields_expire);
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

// Subtrees take many reads, and so do the chunks of a long string.
bool SuitsInlineRead(const keyspace::PieceLoad& load) {
  return load.extent == memtable::ReadExtent::kPiece && !IsPlainBytes(load.hold->kind().type) &&
         BytesToRead(load) <= keyspace::kMostCachedPieceBytes;
}

bool ReadsRow(const Load& load) { return load.pieces == nullptr && !load.reference; }

// Returns the headers of the first long values in a queue.
template <typename Requests>
std::vector<snapshot::ColdHeader> FirstHeaders(const Requests& requests) {
  constexpr size_t kMostHeaders = 32;
  std::vector<snapshot::ColdHeader> headers;
  for (const auto& request : requests | std::views::take(kMostHeaders))
    headers.push_back(request.header);
  return headers;
}

Error Closing() { return {ErrorCode::kUnavailable, "the store is closing"}; }

}  // namespace

// Here, and not under the shard's lock.
Result<keyspace::ColdValue> ValueOf(snapshot::ColdValue& row, const memtable::HashSeed& seed) {
  keyspace::ColdValue value{.facts = FactsOf(row.header), .block = std::move(row.block)};
  value.collection = std::move(row.collection);
  if (value.block || value.collection != nullptr) return value;
  const std::string_view bytes = row.payload;
  if (!IsPlainBytes(value.facts.type)) {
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
          .inline_pieces = read(inline_pieces_),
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
  running_.store(true, std::memory_order_relaxed);
}

void ColdReads::Stop() {
  running_.store(false, std::memory_order_relaxed);
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  wake_.notify_all();
  wake_long_.notify_all();
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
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
    std::vector<LongRequest> longs = ReadShare(batch);
    batch.clear();
    lock.lock();
    // If Stop came, it refuses them.
    for (LongRequest& request : longs) waiting_long_.push_back(std::move(request));
    if (!longs.empty()) wake_long_.notify_all();
  }
}

// Reads the batch of one of the pool's threads, and notes whether more threads would have helped.
std::vector<ColdReads::LongRequest> ColdReads::ReadShare(std::span<const Request> batch) {
  const int64_t waits_before = ThreadWaits();
  std::vector<LongRequest> longs = ReadBatch(batch);
  quick_.store((ThreadWaits() - waits_before) * kReadsPerWait < std::ssize(batch),
               std::memory_order_relaxed);
  return longs;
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
    std::vector<snapshot::ColdHeader> queued = FirstHeaders(waiting_long_);
    lock.unlock();
    ReadLong(request, std::move(queued));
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
    for (size_t i = 0; i < longs.size(); ++i)
      ReadLong(longs[i], FirstHeaders(std::span(longs).subspan(i + 1)));
  }
}

// ---- reading from the page cache

bool ColdReads::MayReadInline(InlineReadBackoff& backoff) {
  return running_.load(std::memory_order_relaxed) && backoff.TakeTurn() &&
         !parts_.rows->IsOpeningTable();
}

// Returns true if the attempt was worthwhile.
bool ColdReads::NoteInlineRead(InlineReadBackoff& backoff, CacheHits hits,
                               Clock::duration time) const {
  HF_DCHECK(hits.tried > 0 && hits.found <= hits.tried);
  const bool worthwhile = 2 * hits.found > hits.tried && time < parts_.slow_inline_read;
  worthwhile ? backoff.NoteQuick() : backoff.NoteWasted();
  return worthwhile;
}

bool ColdReads::ReadCachedPieces(keyspace::PieceLoad& load) {
  if (!SuitsInlineRead(load) || !MayReadInline(piece_backoff_)) return false;
  const Clock::time_point asked = Clock::now();
  const bool found = load.ReadCached();
  const Clock::duration time = Clock::now() - asked;
  NoteInlineRead(piece_backoff_, {.tried = 1, .found = found ? 1U : 0U}, time);
  if (!found) return false;
  latencies_.Add(time);
  inline_pieces_.fetch_add(load.pieces.size(), std::memory_order_relaxed);
  return true;
}

bool ColdReads::ReadCachedLoads(std::span<std::shared_ptr<Load>> loads) {
  HF_CHECK(loads.size() <= keyspace::kMostCachedLoads);
  bool worthwhile = true;
  uint64_t piece_bytes = 0;
  size_t rows = 0;
  for (std::shared_ptr<Load>& load : loads) {
    if (ReadsRow(*load)) ++rows;
    if (load->pieces == nullptr || !worthwhile) continue;
    piece_bytes += BytesToRead(*load->pieces);
    worthwhile = piece_bytes <= keyspace::kMostCachedPieceBytes && ReadCachedPieces(*load->pieces);
    if (worthwhile) parts_.loaded(std::exchange(load, nullptr), std::nullopt);
  }
  if (rows == 0) return worthwhile;
  if (!MayReadInline(key_backoff_)) return false;
  const Clock::time_point asked = Clock::now();
  std::array<Request, keyspace::kMostCachedLoads> batch;
  for (size_t i = 0; i < loads.size(); ++i) batch[i] = {std::move(loads[i]), asked};
  const CacheHits hits = ReadKeysIfCached(std::span(batch).first(loads.size()));
  for (size_t i = 0; i < loads.size(); ++i) loads[i] = std::move(batch[i].load);
  inline_reads_.fetch_add(hits.found, std::memory_order_relaxed);
  return NoteInlineRead(key_backoff_, hits, Clock::now() - asked) && worthwhile;
}

// Looks for all rows of the batch at once. A load that is reported is set to null. An error counts
// as a miss, so it is the read that may wait which reports it.
ColdReads::CacheHits ColdReads::ReadKeysIfCached(std::span<Request> batch) {
  const auto reads_row = [](const Request& request) {
    return request.load != nullptr && ReadsRow(*request.load);
  };
  std::vector<snapshot::ColdKey> keys;
  keys.reserve(batch.size());
  uint64_t long_bytes = kMostCachedStringBytes;
  for (const Request& request : batch) {
    if (!reads_row(request)) continue;
    const Load& load = *request.load;
    keys.push_back(RowKeyOf(load.address()));
    if (load.need != Need::kValue || (load.type && !IsPlainBytes(*load.type))) long_bytes = 0;
  }
  if (keys.empty()) return {};
  ColdRows::CachedRows rows = parts_.rows->ReadCached(keys, long_bytes);
  HF_CHECK(rows.size() == keys.size());
  CacheHits hits;
  for (Request& request : batch) {
    if (!reads_row(request)) continue;
    auto& row = rows[hits.tried++];
    if (row && *row && (*row)->block) long_values_.fetch_add(1, std::memory_order_relaxed);
    if (!row || ReadRow(request, std::move(row)).has_value()) continue;
    request.load.reset();
    ++hits.found;
  }
  if (hits.found > 0) batches_.fetch_add(1, std::memory_order_relaxed);
  return hits;
}

// ---- reading; without locks

// Reports all but those whose values are long.
std::vector<ColdReads::LongRequest> ColdReads::ReadBatch(std::span<const Request> batch) {
  std::vector<Request> keys;
  std::vector<Request> pieces;
  for (const Request& request : batch)
    (request.load->pieces != nullptr ? pieces : keys).push_back(request);
  if (!pieces.empty()) ReadPieces(pieces);
  return keys.empty() ? std::vector<LongRequest>() : ReadKeys(keys);
}

// Each load is reported as soon as it is complete, because a subtree may take long.
void ColdReads::ReadPieces(std::span<const Request> batch) {
  const auto report = [&](size_t i, Status read) {
    latencies_.Add(Clock::now() - batch[i].asked);
    if (read) return parts_.loaded(batch[i].load, std::nullopt);
    errors_.fetch_add(1, std::memory_order_relaxed);
    parts_.loaded(batch[i].load, std::unexpected(std::move(read).error()));
  };
  const auto try_load = [&](size_t i) {
    keyspace::PieceLoad& load = *batch[i].load->pieces;
    const bool is_read = load.extent == memtable::ReadExtent::kPiece && load.ReadCached();
    if (is_read) report(i, {});
    return is_read;
  };
  snapshot::ReadTogether(batch.size(), try_load,
                         [&](size_t i) { report(i, batch[i].load->pieces->Read()); });
}

// A thread that was only preempted has not waited for the disk.
void ColdReads::MeasureDiskWait(size_t keys, const std::function<void()>& read) {
  const auto now_ns = [] {
    return std::chrono::nanoseconds(Clock::now().time_since_epoch()).count();
  };
  const int64_t waits_before = ThreadWaits();
  const int64_t from_ns = now_ns();
  read();
  if (ThreadWaits() == waits_before) return;
  disk_waits_.Add({.from_ns = from_ns, .until_ns = now_ns(), .keys = keys}, KeysRead());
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
  Result<std::vector<std::optional<snapshot::ColdValue>>> rows;
  MeasureDiskWait(keys.size(), [&] { rows = parts_.rows->Read(keys, DepthFor(most)); });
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

// If the page cache lacks the value, the disk gets the next values to work on meanwhile.
void ColdReads::ReadLong(const LongRequest& request, std::vector<snapshot::ColdHeader> next) {
  if (request.request.load->pieces != nullptr) return ReadPieces({&request.request, 1});
  for (const BlockRef& reference : std::exchange(request.request.load->next_references, {}))
    next.push_back(HeaderOfReference(*reference.get()));
  if (!next.empty() && !parts_.rows->StartReading({&request.header, 1})) {
    uint64_t bytes = 0;
    std::erase_if(next, [&bytes](const snapshot::ColdHeader& header) {
      return header.payload_bytes > snapshot::kLargeStringBytes ||
             (bytes += header.payload_bytes) > kBriefBytes;
    });
    parts_.rows->StartReading(next);
  }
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
