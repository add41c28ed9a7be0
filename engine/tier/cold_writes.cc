#include "engine/tier/cold_writes.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "engine/keyspace/breather.h"
#include "engine/support/thread_cpu.h"
#include "engine/tier/value_references.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {
namespace {

using keyspace::kMostReported;
using std::chrono::milliseconds;

// Under a memory limit the queue may hold so large a part of it; each of them is 1 to 2 MB at 256
// MB, which is a batch of thousands of items.
constexpr uint64_t kBytesPart = 128;
// No client waits while the store loads, and larger batches make far fewer files to compact.
constexpr uint64_t kLoadingPart = 8;
constexpr uint64_t kBlockPart = 12;
constexpr uint64_t kLeastBytes = uint64_t{128} << 10;
constexpr uint64_t kMostBytes = uint64_t{16} << 20;
constexpr uint64_t kLeastBlockBytes = uint64_t{1} << 20;
constexpr uint64_t kMostBlockBytes = uint64_t{32} << 20;
// Each landing is a file that will be compacted: even in a hurry they are not made of a few items.
constexpr milliseconds kHurriedGather{4};
constexpr milliseconds kCongestedPause{5};
constexpr milliseconds kLongestRetry{1000};  // the disk has room again, or works
constexpr size_t kKeysPerProbe = 256;        // their rows are in memory meanwhile

// The tag of a probe has the shard in its upper bits, so answers that are sorted by tag are also
// sorted by shard.
constexpr int kCutBits = 8;

std::optional<uint32_t> ProbeTagOf(const ColdBatch::Record& record) {
  if (!record.probe) return std::nullopt;
  return ProbeTagOfShard(record.shard) | record.cut;
}

// Calls `report` for all of them, in their order within each shard.
template <typename Item>
void ReportByShard(std::vector<Item>& items,
                   const std::function<void(std::span<const Item>)>& report) {
  std::ranges::stable_sort(items, {}, &Item::shard);
  keyspace::Breather breather;
  for (auto first = items.begin(); first != items.end();) {
    const auto most = first + std::min<ptrdiff_t>(items.end() - first, kMostReported);
    const auto end =
        std::find_if(first, most, [&](const Item& item) { return item.shard != first->shard; });
    report({first, end});
    first = end;
    breather.Breathe();
  }
}

}  // namespace

snapshot::ColdHeader RowHeaderOf(const ColdBatch::Record& record) {
  snapshot::ColdHeader header = HeaderOf(record.facts);
  if (!record.by_reference) return header;
  const snapshot::ColdHeader named = HeaderOfReference(*record.block.get());
  HF_CHECK(named.size == header.size && named.type == header.type);
  header.value_id = named.value_id;
  header.payload_bytes = named.payload_bytes;
  header.shape = named.shape;
  header.pieces_sum = named.pieces_sum;
  return header;
}

uint32_t ProbeTagOfShard(uint16_t shard) { return uint32_t{shard} << kCutBits; }

void ReportProbeAnswers(std::span<const snapshot::ProbeAnswers> answers,
                        const std::function<void(std::span<const keyspace::ColdProbed>)>& report) {
  std::vector<keyspace::ColdProbed> some;
  for (const snapshot::ProbeAnswers& answer : answers) {
    const keyspace::ColdProbed one{.shard = static_cast<uint16_t>(answer.tag >> kCutBits),
                                   .space = answer.space,
                                   .cut = static_cast<uint8_t>(answer.tag),
                                   .existed = answer.existed,
                                   .expires = answer.expires};
    for (uint32_t i = 0; i < answer.count; ++i) {
      if (some.size() == kMostReported || (!some.empty() && some.back().shard != one.shard)) {
        report(some);
        some.clear();
      }
      some.push_back(one);
    }
  }
  if (!some.empty()) report(some);
}

ColdWrites::ColdWrites(ColdWritesParts parts) : parts_(std::move(parts)) {
  HF_CHECK(parts_.rows != nullptr && parts_.budget != nullptr && parts_.landed && parts_.probed);
}

void ColdWrites::Start() {
  HF_CHECK(!thread_.joinable() && !stop_);
  closed_.store(false, std::memory_order_release);
  thread_ = NewThread([this] { Loop(); });
}

void ColdWrites::Stop() {
  closed_.store(true, std::memory_order_release);
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  wake_.notify_all();
  landed_.notify_all();
  if (!thread_.joinable()) return;
  thread_.join();
  for (ColdBatch& batch : taken_) Release(batch);
  for (ColdBatch& batch : long_) Release(batch);
  for (ShardsQueue& queue : queues_) {
    const std::lock_guard lock(queue.mutex);
    Release(queue.batch);
  }
}

void ColdWrites::Release(ColdBatch& batch) {
  items_.fetch_sub(batch.items(), std::memory_order_relaxed);
  block_bytes_.fetch_sub(batch.block_bytes(), std::memory_order_relaxed);
  Count(-static_cast<int64_t>(batch.allocated_bytes()));
  batch.Clear();
}

// Twice: once where it is, once as what will not be there long.
void ColdWrites::Count(int64_t bytes) {
  if (bytes == 0) return;
  bytes_.fetch_add(static_cast<uint64_t>(bytes), std::memory_order_relaxed);
  parts_.budget->Add(bytes);
  parts_.budget->AddLeaving(bytes);
}

void ColdWrites::BoundLandings(uint64_t bytes) {
  bytes = std::clamp(bytes, kLeastBytes, kMostBlockBytes);
  // Every queued item reads it, so it is written only when it changes.
  if (bytes != disk_bound_.load(std::memory_order_relaxed))
    disk_bound_.store(bytes, std::memory_order_relaxed);
}

uint64_t ColdWrites::ByteBound() const {
  const uint64_t most = std::min(kMostBytes, disk_bound_.load(std::memory_order_relaxed));
  if (!parts_.budget->limited()) return most;
  const uint64_t part = parts_.loading && parts_.loading() ? kLoadingPart : kBytesPart;
  // Of the room that eviction makes ahead of need, half is for the entries and half for their
  // copies.
  const uint64_t bytes = parts_.budget->limit() / part + parts_.budget->ahead() / 2;
  return std::clamp(bytes, kLeastBytes, most);
}

uint64_t ColdWrites::BlockBound() const {
  const uint64_t most = std::min(kMostBlockBytes, disk_bound_.load(std::memory_order_relaxed));
  if (!parts_.budget->limited()) return most;
  return std::min(std::max(parts_.budget->limit() / kBlockPart, kLeastBlockBytes), most);
}

bool ColdWrites::HasRoom(const keyspace::ColdItem& item) const {
  if (closed_.load(std::memory_order_acquire) || failing_.load(std::memory_order_relaxed))
    return false;
  const uint64_t bytes = bytes_.load(std::memory_order_relaxed);
  // What is longer than the bound goes alone.
  if (bytes != 0 && bytes + ColdBatch::MostBytes(item) > ByteBound()) return false;
  const uint64_t shared = item.SharedBytes();
  if (shared == 0) return true;
  const uint64_t blocks = block_bytes_.load(std::memory_order_relaxed);
  return blocks == 0 || blocks + shared <= BlockBound();
}

void ColdWrites::Queue(keyspace::ColdItem item) {
  ShardsQueue& queue = queues_[item.shard % kQueues];
  size_t grown = 0;
  uint64_t blocks = 0;
  {
    const std::lock_guard lock(queue.mutex);
    const size_t before = queue.batch.allocated_bytes();
    const uint64_t blocks_before = queue.batch.block_bytes();
    // Before the landing thread can have reported it.
    items_.fetch_add(1, std::memory_order_relaxed);
    queue.batch.Append(std::move(item));
    grown = queue.batch.allocated_bytes() - before;
    blocks = queue.batch.block_bytes() - blocks_before;
    Count(static_cast<int64_t>(grown));
    block_bytes_.fetch_add(blocks, std::memory_order_relaxed);
  }
  if (!armed_.load(std::memory_order_relaxed)) Wake(armed_);
  if (grown == 0 && blocks == 0) return;
  if (PlentyQueued() && !plenty_.load(std::memory_order_relaxed)) Wake(plenty_);
}

bool ColdWrites::PlentyQueued() const {
  return bytes_.load(std::memory_order_relaxed) >= ByteBound() / 2 ||
         block_bytes_.load(std::memory_order_relaxed) >= BlockBound() / 2;
}

bool ColdWrites::Congested() const {
  return failing_.load(std::memory_order_relaxed) || PlentyQueued();
}

void ColdWrites::Hurry() {
  if (!hurried_.load(std::memory_order_relaxed)) Wake(hurried_);
}

void ColdWrites::Wake(std::atomic<bool>& why) {
  {
    const std::lock_guard lock(mutex_);
    why.store(true, std::memory_order_relaxed);
  }
  wake_.notify_one();
}

Status ColdWrites::WaitUntilLanded() {
  std::unique_lock lock(mutex_);
  const uint64_t wait = ++waits_wanted_;
  const uint64_t failures = failures_;
  wake_.notify_one();
  landed_.wait(lock, [&] { return stop_ || waits_done_ >= wait || failures_ != failures; });
  if (waits_done_ >= wait) return {};
  if (failures_ != failures) return std::unexpected(last_error_);
  return MakeError(ErrorCode::kUnavailable, "the store is closing");
}

void ColdWrites::ForgetSpace(keyspace::SpaceId space) {
  {
    const std::lock_guard lock(mutex_);
    if (holds_ > 0) {
      held_.push_back(space);
    } else {
      forgotten_.push_back({.space = space, .wait = ++waits_wanted_});
    }
  }
  wake_.notify_one();
}

void ColdWrites::KeepSpaces() {
  const std::lock_guard lock(mutex_);
  ++holds_;
}

void ColdWrites::LetSpacesGo() {
  {
    const std::lock_guard lock(mutex_);
    HF_CHECK(holds_ > 0);
    if (--holds_ > 0) return;
    for (const keyspace::SpaceId space : std::exchange(held_, {}))
      forgotten_.push_back({.space = space, .wait = ++waits_wanted_});
  }
  wake_.notify_one();
}

Error ColdWrites::LastError() const {
  const std::lock_guard lock(mutex_);
  if (last_error_.code == ErrorCode::kNoSpace) return {last_error_.code, "No space left on device"};
  return last_error_;
}

ColdWritesFigures ColdWrites::Figures() const {
  const std::lock_guard lock(mutex_);
  return {.queued_items = items_.load(std::memory_order_relaxed),
          .queued_bytes = bytes_.load(std::memory_order_relaxed),
          .probed_items = probed_items_,
          .landed_items = landed_items_,
          .landed_bytes = landed_bytes_,
          .spilled_bytes = spilled_bytes_.load(std::memory_order_relaxed),
          .cpu_ns = cpu_ns_.load(std::memory_order_relaxed),
          .landings = landings_,
          .failed_landings = failures_,
          .waits_for_compaction = congestions_,
          .forgotten_spaces = forgotten_.size() + held_.size(),
          .failing = failing_.load(std::memory_order_relaxed),
          .last_error = last_error_.message};
}

// ---- the landing thread

void ColdWrites::Loop() {
  NameThisThread("cold-write");
  while (Gather()) {
    TakeQueued();
    if (!LandAndReport() || !LandLong()) return;
    cpu_ns_.store(ThreadCpuNs(), std::memory_order_relaxed);
  }
}

// Until there is something to do, and then a moment longer unless that cannot wait. False: Stop.
bool ColdWrites::Gather() {
  std::unique_lock lock(mutex_);
  const auto asked = [this] { return stop_ || waits_done_ != waits_wanted_; };
  wake_.wait(lock, [&] { return asked() || armed_ || !forgotten_.empty(); });
  const auto short_of_memory = [&] { return asked() || plenty_; };
  if (wake_.wait_for(lock, kHurriedGather, short_of_memory)) return !stop_;
  if (parts_.gather > kHurriedGather) {
    wake_.wait_for(lock, parts_.gather - kHurriedGather,
                   [&] { return short_of_memory() || hurried_; });
  }
  return !stop_;
}

// But for the queues whose long collections are landing.
void ColdWrites::TakeQueued() {
  // Before the queues are emptied: what comes behind sets them again.
  for (std::atomic<bool>* why : {&armed_, &plenty_, &hurried_})
    why->store(false, std::memory_order_relaxed);
  uint64_t waits = 0;
  {
    const std::lock_guard lock(mutex_);
    waits = waits_wanted_;
  }
  for (size_t i = 0; i < kQueues; ++i) {
    if (long_[i].items() > 0) continue;
    HF_CHECK(taken_[i].items() == 0);
    taken_waits_[i] = waits;
    const std::lock_guard lock(queues_[i].mutex);
    taken_[i] = std::exchange(queues_[i].batch, {});
  }
  SetLongAside();
}

// Long collections may come as fast as they land: who waits for a queue waits for what was in it.
void ColdWrites::NoteLanded() {
  for (size_t i = 0; i < kQueues; ++i) {
    if (long_[i].items() == 0) landed_waits_[i] = taken_waits_[i];
  }
  const uint64_t landed = std::ranges::min(landed_waits_);
  DropForgotten(landed);
  const std::lock_guard lock(mutex_);
  if (landed == waits_done_) return;
  HF_CHECK(landed > waits_done_);
  waits_done_ = landed;
  landed_.notify_all();
}

// Until it succeeds: at once if somebody has begun to wait since the last try, as the disk may have
// room again. `step` is told whether that has not lasted long yet. False: Stop came first.
bool ColdWrites::Retry(const std::function<Status(bool patient)>& step) {
  using Steady = std::chrono::steady_clock;
  std::optional<Steady::time_point> failed;
  std::unique_lock lock(mutex_);
  for (milliseconds retry = parts_.first_retry;; retry = std::min(2 * retry, kLongestRetry)) {
    const uint64_t waits = waits_wanted_;
    lock.unlock();
    const Status done = step(!failed || Steady::now() - *failed < parts_.patience);
    if (done) break;
    if (!failed) failed = Steady::now();
    if (closed_.load(std::memory_order_acquire)) return false;
    NoteFailure(done.error());
    lock.lock();
    wake_.wait_for(lock, retry, [&] { return stop_ || waits_wanted_ != waits; });
    if (stop_) return false;
  }
  NoteSuccess();
  return true;
}

// Without the rows of spaces that are to be dropped: a full disk may have no room for what FLUSHALL
// has taken away meanwhile, and then never get any.
std::vector<snapshot::ColdWrite> ColdWrites::WritesTaken() {
  const std::vector<keyspace::SpaceId> dead = ForgottenSpaces();
  std::vector<snapshot::ColdWrite> writes;
  size_t items = 0;
  for (const ColdBatch& batch : taken_) items += batch.items();
  writes.reserve(items);
  for (const ColdBatch& batch : taken_) {
    batch.ForEach([&](const ColdBatch::Record& record) {
      if (!record.write || std::ranges::find(dead, record.space) != dead.end()) return;
      writes.push_back({.key = RowKeyOf(record.address()),
                        .erase = record.erase,
                        .header = RowHeaderOf(record),
                        .payload = record.value(),
                        .collection = record.collection.get(),
                        .first_field_expiry_ms = record.facts.first_field_expiry_ms,
                        .frees_memory = record.evict || (!record.erase && record.leaving_bytes > 0),
                        .probe_tag = ProbeTagOf(record)});
    });
  }
  HF_CHECK(writes.size() <= items);
  return writes;
}

// False: Stop came first.
bool ColdWrites::LandTaken() {
  if (!Probe()) return false;
  std::vector<snapshot::ColdWrite> writes = WritesTaken();
  if (writes.empty()) return true;
  const auto land = [&](bool) -> Status {
    if (Failing()) {
      EmptyForgotten();
      writes = WritesTaken();
    }
    return writes.empty() ? Status{} : LandOnce(writes);
  };
  if (!Retry(land)) return false;
  uint64_t bytes = 0;
  uint64_t probes = 0;
  for (const snapshot::ColdWrite& write : writes) {
    if (write.probe_tag) ++probes;
    bytes += write.key.name.size() + write.payload.size();
    if (write.collection != nullptr && !write.collection->InPieces())
      bytes += write.collection->unstored_bytes;
  }
  const std::lock_guard lock(mutex_);
  probed_items_ += probes;
  landed_bytes_ += bytes;
  landed_items_ += writes.size();
  ++landings_;
  return true;
}

// False: Stop came first.
bool ColdWrites::LandAndReport() {
  if (!LandTaken()) return false;
  ReportTaken();
  NoteLanded();
  return true;
}

// Nothing of these keys is on its way but what was taken, so what the tier has now is what it had
// when they were written. The tier itself answers the probes that come with a write. False: Stop
// came first.
bool ColdWrites::Probe() {
  std::vector<const ColdBatch::Record*> records;
  for (const ColdBatch& batch : taken_) {
    batch.ForEach([&](const ColdBatch::Record& record) {
      if (record.probe && !record.write) records.push_back(&record);
    });
  }
  // Neighbours in the tier's order share tables, index blocks and often a data block.
  std::ranges::sort(records, {}, [](const ColdBatch::Record* record) {
    return std::pair(record->space, record->order);
  });
  std::vector<keyspace::ColdProbed> found;
  for (std::span<const ColdBatch::Record* const> left = records; !left.empty();) {
    const auto some = left.first(std::min(left.size(), kKeysPerProbe));
    left = left.subspan(some.size());
    const bool asked = Retry([&](bool patient) {
      found.clear();
      return ProbeOnce(some, patient, found);
    });
    if (!asked) return false;
    ReportByShard(found, parts_.probed);
  }
  if (records.empty()) return true;
  const std::lock_guard lock(mutex_);
  probed_items_ += records.size();
  return true;
}

// A row that is damaged, or cannot be read for good, is taken for none: a key that is counted twice
// harms nothing, one that is counted too seldom would be taken for absent.
Status ColdWrites::ProbeOnce(std::span<const ColdBatch::Record* const> records, bool patient,
                             std::vector<keyspace::ColdProbed>& found) {
  std::vector<snapshot::ColdKey> keys;
  keys.reserve(records.size());
  for (const ColdBatch::Record* record : records) keys.push_back(RowKeyOf(record->address()));
  const auto rows = parts_.rows->Read(keys, snapshot::ReadDepth::kHeader);
  const bool is_known_damage = !rows && memtable::IsDamagedKey(rows.error());
  if (!rows && patient && rows.error().code != ErrorCode::kCorruption && !is_known_damage)
    return std::unexpected(rows.error());
  if (!rows && records.size() > 1) {
    for (size_t i = 0; i < records.size(); ++i)
      HF_TRY_STATUS(ProbeOnce(records.subspan(i, 1), patient, found));
    return {};
  }
  if (!rows && !is_known_damage) parts_.damaged(rows.error());
  for (size_t i = 0; i < records.size(); ++i) {
    const ColdBatch::Record& record = *records[i];
    const bool existed = rows && (*rows)[i].has_value();
    found.push_back({.shard = record.shard,
                     .space = record.space,
                     .cut = record.cut,
                     .existed = existed,
                     .expires = existed && (*rows)[i]->header.expiry_ms != memtable::kNoExpiry});
  }
  return {};
}

Status ColdWrites::LandOnce(const std::vector<snapshot::ColdWrite>& writes) {
  HF_TRY_STATUS(AwaitCompaction());
  return parts_.rows->Land(writes);
}

Status ColdWrites::AwaitCompaction() {
  if (!parts_.rows->Congested()) {
    compaction_waits_.CaughtUp();
    return {};
  }
  milliseconds left = compaction_waits_.Next();
  if (left.count() == 0) return {};
  {
    const std::lock_guard lock(mutex_);
    ++congestions_;
  }
  for (; left.count() > 0; left -= kCongestedPause) {
    if (!Pause(kCongestedPause)) return MakeError(ErrorCode::kUnavailable, "the store is closing");
    if (!parts_.rows->Congested()) return {};
  }
  compaction_waits_.WaitedInVain();
  return {};
}

void ColdWrites::ReportTaken() {
  std::vector<keyspace::ColdLanded> landed;
  uint64_t spilled_bytes = 0;
  for (ColdBatch& batch : taken_) {
    // Writers slow down evenly if the delay is spread over the reports.
    if (batch.items() > 0 && parts_.pace) parts_.pace();
    landed.clear();
    batch.ForEach([&](const ColdBatch::Record& record) {
      if (!record.write) return;
      if (!record.erase) spilled_bytes += static_cast<uint64_t>(record.leaving_bytes);
      landed.push_back({.shard = record.shard,
                        .key = record.address(),
                        .ticket = record.ticket,
                        .evict = record.evict,
                        .leaving_bytes = record.leaving_bytes,
                        .collection = record.collection.get()});
    });
    ReportByShard(landed, parts_.landed);
    Release(batch);
  }
  spilled_bytes_.fetch_add(spilled_bytes, std::memory_order_relaxed);
}

// False: Stop came first.
bool ColdWrites::Pause(milliseconds time) {
  std::unique_lock lock(mutex_);
  return !wake_.wait_for(lock, time, [this] { return stop_; });
}

void ColdWrites::NoteFailure(const Error& error) {
  // Whoever is told of the failure finds that there is no room.
  const bool known = failing_.exchange(true, std::memory_order_relaxed);
  {
    const std::lock_guard lock(mutex_);
    ++failures_;
    last_error_ = error;
  }
  landed_.notify_all();
  if (known || parts_.logger == nullptr) return;
  parts_.logger->Write(
      LogLevel::kWarning,
      fmt::format("Writing to the cold tier failed; no keys are evicted until it works again: {}",
                  error.message));
}

void ColdWrites::NoteSuccess() {
  if (!failing_.exchange(false, std::memory_order_relaxed) || parts_.logger == nullptr) return;
  parts_.logger->Write(LogLevel::kNotice, "Writing to the cold tier works again");
}

std::vector<keyspace::SpaceId> ColdWrites::ForgottenSpaces() const {
  std::vector<keyspace::SpaceId> spaces;
  const std::lock_guard lock(mutex_);
  for (const Forgotten& forgotten : forgotten_) spaces.push_back(forgotten.space);
  return spaces;
}

bool ColdWrites::IsForgotten(keyspace::SpaceId space) const {
  const std::lock_guard lock(mutex_);
  return std::ranges::find(forgotten_, space, &Forgotten::space) != forgotten_.end();
}

// A full disk cannot wait until all that is queued has landed: of these spaces nothing does any
// more.
void ColdWrites::EmptyForgotten() {
  if (LastError().code != ErrorCode::kNoSpace) return;
  for (const keyspace::SpaceId space : ForgottenSpaces()) {
    const auto at = [&] { return std::ranges::find(forgotten_, space, &Forgotten::space); };
    {
      const std::lock_guard lock(mutex_);
      if (at()->emptied) continue;
    }
    if (!parts_.rows->DropSpace(space)) return;
    const std::lock_guard lock(mutex_);
    at()->emptied = true;
  }
}

// Those of whom all that was queued has landed.
void ColdWrites::DropForgotten(uint64_t landed) {
  for (;;) {
    keyspace::SpaceId space = 0;
    {
      const std::lock_guard lock(mutex_);
      const auto ready = std::ranges::find_if(
          forgotten_, [&](const Forgotten& one) { return one.wait <= landed; });
      if (ready == forgotten_.end()) return;
      space = ready->space;
    }
    if (const Status dropped = parts_.rows->DropSpace(space); !dropped) {
      NoteFailure(dropped.error());
      Pause(parts_.first_retry);
      return;
    }
    NoteSuccess();
    const std::lock_guard lock(mutex_);
    std::erase_if(forgotten_, [space](const Forgotten& one) { return one.space == space; });
  }
}

}  // namespace holdfast
