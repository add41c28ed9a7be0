#include "tests/model/stepped_tier.h"

#include <algorithm>
#include <utility>

#include "engine/keyspace/key_installer.h"
#include "engine/tier/cold_reads.h"
#include "engine/tier/cold_writes.h"
#include "holdfast/check.h"

namespace holdfast::model {

using keyspace::ColdAddress;
using keyspace::ColdItem;
using keyspace::Load;
using keyspace::Need;
using snapshot::ColdWrite;
using snapshot::ReadDepth;

namespace {

Error Unused() { return {ErrorCode::kUnsupported, "not in this model"}; }

bool IsInPieces(const ColdWrite& write) {
  return write.collection != nullptr && write.collection->InPieces();
}

eviction::AccessRule Rule() {
  return eviction::AccessRule::At(1000, eviction::StateUse::kClock, {});
}

}  // namespace

// ---- writes

bool SteppedTier::HasRoom(const ColdItem& /*item*/) const { return has_room && !failing_; }

void SteppedTier::Queue(ColdItem item) { queues_.at(item.shard).Append(std::move(item)); }

Status SteppedTier::WaitUntilLanded() {
  LandAll();
  return {};
}

Status SteppedTier::WaitUntilProbed() {
  LandAll();
  ReportAllProbes();
  return {};
}

void SteppedTier::ReportProbe() {
  if (answers_.empty()) return;
  std::swap(answers_[parts_.random->Below(answers_.size())], answers_.back());
  parts_.keyspace->write_back().Probed({&answers_.back(), 1});
  answers_.pop_back();
}

void SteppedTier::ReportAllProbes() {
  while (!answers_.empty()) ReportProbe();
}

void SteppedTier::LetSpacesGo() {
  keeps_spaces_ = false;
  forgotten_.insert(forgotten_.end(), held_.begin(), held_.end());
  held_.clear();
}

bool SteppedTier::Idle() const {
  const auto empty = [](const ColdBatch& batch) { return batch.items() == 0; };
  return stage_ == Stage::kQueued && std::ranges::all_of(queues_, empty);
}

void SteppedTier::Land(bool may_fail) {
  switch (stage_) {
    case Stage::kQueued:
      return Take();
    case Stage::kTaken:
      return Probe();
    case Stage::kProbed:
      return Number();
    case Stage::kNumbered:
      return Write(may_fail && parts_.random->Below(5) == 0);
    case Stage::kLanded:
      return ReportLanded();
  }
}

void SteppedTier::LandAll() {
  do {
    Land(false);
  } while (!Idle());
}

// Sometimes the writes of one shard overtake those of another, as they do in a long landing.
void SteppedTier::Take() {
  if (Idle() && forgotten_.empty()) return;
  const size_t waiting_shard = parts_.random->Below(3 * kShards);
  if (waiting_shard >= kShards) dropped_ = std::exchange(forgotten_, {});
  for (size_t i = 0; i < kShards; ++i) {
    if (i != waiting_shard) taken_[i] = std::exchange(queues_[i], {});
  }
  stage_ = Stage::kTaken;
}

void SteppedTier::Probe() {
  for (const ColdBatch& batch : taken_) {
    batch.ForEach([&](const ColdBatch::Record& record) {
      if (!record.probe) return;
      const snapshot::ColdKey key = RowKeyOf(record.address());
      const auto row = parts_.rows->Read({&key, 1}, ReadDepth::kHeader);
      HF_CHECK(row);
      const bool existed = (*row)[0].has_value();
      const bool expires = existed && (*row)[0]->header.expiry_ms != memtable::kNoExpiry;
      answers_.push_back({record.shard, record.space, record.cut, existed, expires});
    });
  }
  // The product lands pieces ahead only if they amount to many megabytes.
  for (const ColdWrite& write : WritesTaken()) {
    if (IsInPieces(write) && parts_.random->Below(5) == 0) ahead_.push_back(write.collection);
  }
  stage_ = Stage::kProbed;
}

void SteppedTier::Number() {
  stage_ = Stage::kNumbered;
  if (!ahead_.empty()) return parts_.rows->Number(*ahead_.back(), true);
  for (const ColdWrite& write : WritesTaken()) {
    if (IsInPieces(write)) parts_.rows->Number(*write.collection, false);
  }
}

std::vector<ColdWrite> SteppedTier::WritesTaken() const {
  std::vector<ColdWrite> writes;
  for (const ColdBatch& batch : taken_) {
    batch.ForEach([&](const ColdBatch::Record& record) {
      // A disk that is full may have no room for what goes next.
      if (!record.write || (failing_ && std::ranges::count(dropped_, record.space) != 0)) return;
      writes.push_back({.key = RowKeyOf(record.address()),
                        .erase = record.erase,
                        .header = RowHeaderOf(record),
                        .payload = record.value(),
                        .collection = record.collection.get()});
    });
  }
  if (parts_.fault == Fault::kLaterWriteOvertakes) std::ranges::reverse(writes);
  return writes;
}

void SteppedTier::Write(bool fails) {
  const std::vector<ColdWrite> writes = WritesTaken();
  failing_ = fails;
  stage_ = Stage::kProbed;
  if (fails) return parts_.rows->FailToLand(*parts_.random);
  if (!ahead_.empty()) {
    const Result<bool> complete = parts_.rows->LandPieces(*ahead_.back());
    HF_CHECK(complete);
    if (*complete) ahead_.pop_back();
    return Saw("pieces landed ahead of their row");
  }
  HF_CHECK(parts_.rows->Land(writes));
  if (std::ranges::any_of(writes, IsInPieces)) Saw("collection landed in pieces");
  reported_shards_ = 0;
  stage_ = Stage::kLanded;
}

// Reports the writes of one shard. After the last shard, the forgotten spaces are dropped.
void SteppedTier::ReportLanded() {
  ColdBatch& batch = taken_.at(reported_shards_);
  batch.ForEach([&](const ColdBatch::Record& record) {
    if (!record.write) return;
    keyspace::ColdLanded item{.shard = record.shard,
                              .key = record.address(),
                              .ticket = record.ticket,
                              .evict = record.evict,
                              .leaving_bytes = record.leaving_bytes,
                              .collection = record.collection.get()};
    if (parts_.fault == Fault::kHoldNotMoved) item.collection = nullptr;
    parts_.keyspace->write_back().Landed({&item, 1});
  });
  batch.Clear();
  if (++reported_shards_ < kShards) return;
  for (const keyspace::SpaceId space : std::exchange(dropped_, {}))
    HF_CHECK(parts_.rows->DropSpace(space));
  stage_ = Stage::kQueued;
}

// ---- reads

// What is still being read waits for nobody any more: it and those who wait hold each other.
SteppedTier::~SteppedTier() {
  for (const Reading& reading : reads_) reading.load->waiting.clear();
}

void SteppedTier::StartReads(std::vector<std::shared_ptr<Load>> loads) {
  for (std::shared_ptr<Load>& load : loads) reads_.push_back({std::move(load)});
}

void SteppedTier::ReadInPlace(std::span<const std::shared_ptr<Load>> loads) {
  for (const std::shared_ptr<Load>& load : loads) {
    Reading reading{load};
    Fetch(reading);
    Report(reading);
  }
}

void SteppedTier::Read(bool may_fail) {
  if (reads_.empty()) return;
  const auto at = reads_.begin() + static_cast<ptrdiff_t>(parts_.random->Below(reads_.size()));
  if (!at->fetched) return Fetch(*at);
  Reading reading = std::move(*at);
  reads_.erase(at);
  if (may_fail && parts_.random->Below(40) == 0)
    reading.row = MakeError(ErrorCode::kIoError, "the disk has failed");
  Report(reading);
}

void SteppedTier::ReadAll() {
  while (!reads_.empty()) Read(false);
}

void SteppedTier::Fetch(Reading& reading) const {
  Load& load = *reading.load;
  HF_CHECK(!load.reference);
  reading.fetched = true;
  if (load.pieces == nullptr) {
    reading.row = parts_.rows->ReadOne(RowKeyOf(load.address()), ReadDepth::kRow);
  } else if (const Status read = load.pieces->Read(); !read) {
    reading.row = std::unexpected(read.error());
  } else {
    Saw(load.pieces->extent == memtable::ReadExtent::kPiece ? "pieces read" : "subtrees read");
  }
  if (!reading.row) parts_.rows->report("a load has failed: " + reading.row.error().message);
}

// This follows ColdReads::ReadRow.
void SteppedTier::Report(Reading& reading) const {
  const auto loaded = [&](Result<std::optional<keyspace::ColdValue>> found) {
    keyspace::KeyInstaller(*parts_.keyspace).Loaded(reading.load, std::move(found), Rule());
  };
  if (!reading.row) return loaded(std::unexpected(reading.row.error()));
  if (!*reading.row) return loaded(std::nullopt);
  snapshot::ColdValue& row = **reading.row;
  if (reading.load->need < Need::kRow && !row.header.fields_expire)
    return loaded(keyspace::ColdValue{.facts = FactsOf(row.header)});
  if (row.header.paged) Saw(reading.load->overtaken ? "roots read too late" : "roots read");
  auto value = ValueOf(row, parts_.keyspace->seed());
  HF_CHECK(value);
  value->whole = true;
  loaded(*std::move(value));
}

Result<memtable::KeyOrder> SteppedTier::List(keyspace::SpaceId, memtable::KeyOrder,
                                             memtable::KeyOrder, size_t, const TakeName&) {
  return std::unexpected(Unused());
}
Status SteppedTier::ReadEach(std::span<const ColdAddress>, const TakeValue&) {
  return std::unexpected(Unused());
}
Result<keyspace::ColdValue> SteppedTier::ReadReferenced(const CountedBlock&) {
  return std::unexpected(Unused());
}
Result<std::vector<keyspace::ColdHint>> SteppedTier::DueHints(UnixMs, size_t) {
  return std::unexpected(Unused());
}

}  // namespace holdfast::model
