#include "tests/model/model_rows.h"

#include <fmt/core.h>

#include <algorithm>

#include "holdfast/check.h"
#include "snapshot/format/piece_format.h"

namespace holdfast::model {

using memtable::CollectionImage;
using memtable::HeldPieces;
using snapshot::ColdHeader;
using snapshot::ColdKey;
using snapshot::ColdValue;
using snapshot::ColdWrite;
using snapshot::ReadDepth;
using snapshot::SpaceId;

namespace {

int Patience(SeededRandom& random) { return random.Below(3) == 0 ? 40 : 0; }

snapshot::ColdRow DecodedRow(const std::string& bytes) {
  const auto row = snapshot::DecodeColdRow(bytes);
  HF_CHECK(row);
  return *row;
}

}  // namespace

Result<std::optional<ColdValue>> ModelRows::ReadLong(const ColdKey&, const ColdHeader&) {
  return MakeError(ErrorCode::kUnsupported, "the model has no long strings");
}

Result<BlockRef> ModelRows::ReadValue(const ColdHeader&) {
  return MakeError(ErrorCode::kUnsupported, "the model has no long strings");
}

Result<memtable::PageTree> ModelRows::ReadPages(const ColdHeader&) {
  return MakeError(ErrorCode::kUnsupported, "the model has no pieces of version 2");
}

Result<std::optional<ColdValue>> ModelRows::ReadOne(const ColdKey& key, ReadDepth depth) {
  return std::move(HF_TRY(Read({&key, 1}, depth))[0]);
}

// ---- landing in memory

snapshot::PieceWriter& MemoryRows::Writer() {
  if (writer_) return *writer_;
  return writer_.emplace(*pieces_, [this](uint64_t id, uint64_t number, std::string_view bytes) {
    pieces_->Announce(id, number, bytes);
    numbered_.push_back(number);
  });
}

void MemoryRows::Number(const CollectionImage& image, bool ahead) {
  Writer().Add(image, ahead ? kMostBytesAhead : UINT64_MAX);
}

// A landing can also fail after its pieces were ingested, when it appends its rows.
void MemoryRows::FailToLand(SeededRandom& random) {
  if (fault_ == Fault::kMarkedAfterFailure) Writer().MarkLanded();
  if (!numbered_.empty()) ++events["landing of pieces that failed"];
  if (!numbered_.empty() && random.Below(2) == 0) {
    ++events["landing that failed after its pieces"];
    IngestPieces();
  }
  numbered_.clear();
  writer_.reset();
}

void MemoryRows::IngestPieces() {
  if (!numbered_.empty()) stored_counter_ = pieces_->NextNumber();
  if (fault_ == Fault::kRowBeforePieces) numbered_.swap(late_pieces_);
  for (const uint64_t number : numbered_) {
    if (tables_.IsMarked(number))
      report(fmt::format("the piece {} lands although it is marked as dead", number));
    pieces_->Store(number);
  }
  tables_.Ingest(std::exchange(numbered_, {}));
}

void MemoryRows::TakeInPieces() {
  if (frozen_ && !numbered_.empty()) ++events["pieces landed while the log was frozen"];
  IngestPieces();
  Writer().MarkLanded();
  writer_.reset();
}

Result<bool> MemoryRows::LandPieces(const CollectionImage& image) {
  const bool complete = Writer().Add(image, kMostBytesAhead);
  TakeInPieces();
  return complete;
}

void MemoryRows::PutRow(const ColdWrite& write) {
  ColdHeader header = write.header;
  std::string payload(write.payload);
  if (write.collection != nullptr && write.collection->InPieces()) {
    HF_CHECK(Writer().Add(*write.collection));
    payload = snapshot::PieceWriter::Describe(*write.collection, header);
  } else if (write.collection != nullptr) {
    payload = memtable::JoinedRun(write.collection->pages, write.collection->shape);
  }
  if (!header.paged) header.payload_bytes = payload.size();
  HF_CHECK(payload.size() <= snapshot::kInlineBytes);
  auto row = std::make_shared<std::string>();
  snapshot::AppendColdRow(*row, header, payload);
  rows_[KeyOf(write.key)] = std::move(row);
}

Status MemoryRows::Land(std::span<const ColdWrite> writes) {
  for (const ColdWrite& write : writes) {
    if (write.erase) {
      rows_.erase(KeyOf(write.key));
    } else {
      PutRow(write);
    }
  }
  TakeInPieces();
  return {};
}

Status MemoryRows::DropSpace(SpaceId space) {
  std::erase_if(rows_, [space](const auto& row) { return row.first.first == space; });
  return {};
}

Result<std::vector<std::optional<ColdValue>>> MemoryRows::Read(std::span<const ColdKey> keys,
                                                               ReadDepth depth) {
  std::vector<std::optional<ColdValue>> values;
  for (const ColdKey& key : keys) values.push_back(HF_TRY(ReadFrom(rows_, key, depth)));
  return values;
}

Result<std::optional<ColdValue>> MemoryRows::ReadFrom(const Rows& rows, const ColdKey& key,
                                                      ReadDepth depth) {
  const auto found = rows.find(KeyOf(key));
  if (found == rows.end()) return std::nullopt;
  const snapshot::ColdRow row = DecodedRow(*found->second);
  ColdValue value{.header = row.header, .payload = {}};
  if (depth == ReadDepth::kHeader) return value;
  if (!row.header.paged) {
    value.payload = row.payload;
    return value;
  }
  const snapshot::RootHolds holds = HF_TRY(pieces_->Hold(row.header, row.payload));
  value.collection = HF_TRY(snapshot::PieceStore::Open(row.header, holds));
  if (fault_ == Fault::kHoldNeverReleased) leaked_holds_.push_back(holds);
  return value;
}

// ---- sweeping in memory

std::vector<HeldPieces> MemoryRows::RootsOfRows(uint64_t value_id) const {
  std::vector<HeldPieces> roots;
  for (const auto& [key, bytes] : fault_ == Fault::kSweepIgnoresSpillLog ? flushed_rows_ : rows_) {
    const snapshot::ColdRow row = DecodedRow(*bytes);
    if (row.header.value_id != value_id) continue;
    const auto trees = snapshot::DecodeRoots(row.payload);
    HF_CHECK(trees);
    roots.push_back({.kind = {row.header.type, false}, .base = (*trees)[0]});
    roots.push_back({.kind = {row.header.type, true}, .base = (*trees)[1]});
  }
  return roots;
}

void MemoryRows::BeginSweep(uint64_t value_id) {
  sweeping_ = Sweeping{.value = pieces_->Value(value_id), .early_rows = RootsOfRows(value_id)};
}

// Says whether this is a dangerous moment for the next step of the sweep. Before it has its roots,
// that is when only a new row protects the value. Afterwards it is when new pieces have landed.
bool MemoryRows::IsOvertaken() const {
  const memtable::StoredValue& value = *sweeping_->value;
  if (sweeping_->roots) {
    const auto piece = pieces_->CursorOf(value.id())->From(sweeping_->roots->next_number);
    return piece && piece->number != 0;
  }
  return value.Holds().empty() &&
         !std::ranges::equal(RootsOfRows(value.id()), sweeping_->early_rows, {}, &HeldPieces::base,
                             &HeldPieces::base);
}

// This is one step, because the product lets nothing land meanwhile.
void MemoryRows::TakeRoots() {
  snapshot::SweepRoots roots{.next_number = pieces_->NextNumber(),
                             .holds = sweeping_->value->Holds(),
                             .rows = RootsOfRows(sweeping_->value->id())};
  if (fault_ == Fault::kSweepReadsRowsFirst) roots.rows = sweeping_->early_rows;
  if (fault_ == Fault::kSweepIgnoresHolds) roots.holds.clear();
  if (fault_ == Fault::kSweepIgnoresSecondTrees)
    std::erase_if(roots.rows, [](const HeldPieces& row) { return row.kind.second; });
  for (HeldPieces& hold : roots.holds) {
    if (fault_ == Fault::kSweepIgnoresBases) hold.base = {};
    if (fault_ == Fault::kSweepIgnoresFloors) hold.floor = HeldPieces::kNoFloor;
  }
  sweeping_->roots = std::move(roots);
}

// The garbage that a cancelled sweep has found is deleted too.
void MemoryRows::FindGarbage(SeededRandom& random, bool may_fail) {
  // N8 allows this, because the roots were read before the freeze.
  if (frozen_) ++events["earlier sweep went on while the log was frozen"];
  Sweeping sweeping = *std::exchange(sweeping_, std::nullopt);
  if (fault_ == Fault::kSweepReadsCounterLate) sweeping.roots->next_number = pieces_->NextNumber();
  snapshot::PieceSweep::Options options;
  const bool in_passes = random.Below(4) == 0;
  if (in_passes)
    options.most_numbers = random.Below(12) == 0 ? 1 + random.Below(8) : 20 + random.Below(40);
  const bool cancels = may_fail && random.Below(8) == 0;
  if (cancels) options.cancelled = [&random] { return random.Below(30) == 0; };
  const uint64_t value_id = sweeping.value->id();
  snapshot::PieceSweep sweep(*pieces_, value_id, *std::move(sweeping.roots), std::move(options));
  const auto result = sweep.Run(*pieces_->CursorOf(value_id), [this](uint64_t number) -> Status {
    garbage_.push_back(number);
    return {};
  });
  if (!result && !cancels) report("a sweep has failed: " + result.error().message);
  if (!result) ++events["sweep that was cancelled"];
  if (result && in_passes && result->garbage_bytes > 0) ++events["sweep in several passes"];
  if (result && result->held_bytes > 0) ++events["sweep that spared held pieces"];
}

void MemoryRows::Mark(uint64_t number) {
  tables_.Mark(number);
  pieces_->Erase(number);
}

void MemoryRows::Clean(SeededRandom& random) {
  const std::string_view event = tables_.CleanOne(random);
  if (event.empty()) return;
  ++events[std::string(event)];
  const std::set<uint64_t> left = tables_.Numbers();
  std::vector<uint64_t> lost;
  for (const auto& [number, piece] : pieces_->stored()) {
    if (!left.contains(number)) lost.push_back(number);
  }
  for (const uint64_t number : lost) pieces_->Erase(number);
}

void MemoryRows::DeleteGarbage(size_t most) {
  for (; most > 0 && !garbage_.empty(); --most, garbage_.pop_back()) {
    Mark(garbage_.back());
    ++events["piece swept"];
  }
}

// This stands for LiveTier::SweepValues.
void MemoryRows::FreeUnnamedValues() {
  if (frozen_ && fault_ != Fault::kValueFreedWhileFrozen) return;
  for (const uint64_t value_id : pieces_->ValueIds()) {
    const bool held = pieces_->IsHeld(value_id) && fault_ != Fault::kSweepFreesHeldValue;
    if (held || !RootsOfRows(value_id).empty() || overlooked_values_.contains(value_id)) continue;
    std::vector<uint64_t> numbers;
    for (const auto& [number, piece] : pieces_->stored()) {
      if (piece.value_id == value_id) numbers.push_back(number);
    }
    for (const uint64_t number : numbers) Mark(number);
    ++events["value freed"];
  }
}

void MemoryRows::SweepStep(SeededRandom& random) {
  if (random.Below(8) == 0) Clean(random);
  if (frozen_) FreeUnnamedValues();
  if (!garbage_.empty() && random.Below(2) == 0)
    return DeleteGarbage(random.Below(2) == 0 ? garbage_.size() : 1 + garbage_.size() / 2);
  if (sweeping_) {
    if (sweeping_->patience-- > 0 && !IsOvertaken()) return;
    if (sweeping_->roots) return FindGarbage(random, true);
    if (frozen_ && fault_ != Fault::kSweepWhileFrozen) {
      ++events["sweep held back by the freeze"];
      return;
    }
    sweeping_->patience = Patience(random);
    return TakeRoots();
  }
  if (random.Below(4) == 0) FreeUnnamedValues();
  if (pieces_->stored().empty()) return;
  // Recent pieces belong to the values that are changing.
  const auto& stored = pieces_->stored();
  const uint64_t last = stored.rbegin()->first;
  const uint64_t number = random.Below(3) != 0 ? last : random.Below(last + 1);
  const uint64_t value_id = stored.lower_bound(number)->second.value_id;
  if (overlooked_values_.contains(value_id)) return;
  BeginSweep(value_id);
  sweeping_->patience = Patience(random);
}

// This does not use PieceSweep, whose result it serves to check.
void MemoryRows::AddReached(const HeldPieces& root, std::set<uint64_t>& reached) const {
  if (root.base.number == 0 || !reached.insert(root.base.number).second) return;
  const auto found = pieces_->stored().find(root.base.number);
  if (found == pieces_->stored().end())
    return report(fmt::format("a root reaches the piece {}, which is missing", root.base.number));
  if (root.base.height == 0) return;
  const auto children = snapshot::DecodeNode(*found->second.bytes, root.base, root.kind);
  if (!children) return report(children.error().message);
  for (const snapshot::StoredChild& child : *children)
    AddReached({.kind = root.kind, .base = child.piece}, reached);
}

std::optional<std::set<uint64_t>> MemoryRows::ReachedBy(const memtable::TreeHold& hold) const {
  std::set<uint64_t> reached;
  AddReached({.kind = hold.kind(), .base = hold.base()}, reached);
  return reached;
}

void MemoryRows::SweepAll(SeededRandom& random) {
  HF_CHECK(!frozen_);
  flushed_rows_ = rows_;
  if (sweeping_ && !sweeping_->roots) TakeRoots();
  if (sweeping_) FindGarbage(random, false);
  DeleteGarbage(garbage_.size());
  FreeUnnamedValues();
  std::set<uint64_t> reached;
  for (const uint64_t value_id : pieces_->ValueIds()) {
    if (overlooked_values_.contains(value_id)) continue;
    BeginSweep(value_id);
    TakeRoots();
    FindGarbage(random, false);
    DeleteGarbage(garbage_.size());
    for (const HeldPieces& root : RootsOfRows(value_id)) AddReached(root, reached);
  }
  tables_.CleanAll();
  if (const size_t left = tables_.Numbers().size(); left > reached.size())
    report(fmt::format("{} pieces are left over", left - reached.size()));
}

// ---- checkpoints in memory

std::set<SpaceId> MemoryRows::Spaces(SpaceId end) {
  std::set<SpaceId> spaces;
  for (const auto& [key, row] : rows_) {
    if (key.first < end) spaces.insert(key.first);
  }
  return spaces;
}

void MemoryRows::Freeze() { frozen_ = {.rows = rows_, .counter = stored_counter_}; }

Result<std::optional<ColdValue>> MemoryRows::ReadToSave(const ColdKey& key) {
  return ReadFrom(frozen_.value().rows, key, ReadDepth::kValue);
}

// The checkpoint has the pieces that landed after the freeze, and it has no marks.
int MemoryRows::Save() {
  const Frozen& frozen = frozen_.value();
  Saved& saved = saved_[++last_saved_];
  saved = {.rows = frozen.rows,
           .pieces = pieces_->Among(tables_.Numbers()),
           .tables = tables_.tables(),
           .counter = fault_ == Fault::kCounterOfTheFreeze ? frozen.counter : stored_counter_};
  if (saved.pieces.size() > pieces_->stored().size()) ++events["checkpoint with dead pieces"];
  return last_saved_;
}

// The id of a value that has no pieces left may be used again.
void MemoryRows::Restore(int saved) {
  Saved from = saved == 0 ? Saved() : saved_.at(saved);
  writer_.reset();
  sweeping_.reset();
  numbered_ = garbage_ = late_pieces_ = {};
  leaked_holds_.clear();
  frozen_.reset();
  flushed_rows_ = rows_ = std::move(from.rows);
  tables_ = PieceTables(fault_, std::move(from.tables));
  stored_counter_ = fault_ == Fault::kCounterNotRestored ? 1 : from.counter;
  pieces_ = std::make_shared<MapPieces>(std::move(from.pieces), stored_counter_, report);
  const std::set<uint64_t> ids = pieces_->ValueIds();
  next_value_id_ = ids.empty() ? 1 : *ids.rbegin() + 1;
  overlooked_values_.clear();
  for (const uint64_t id : ids) {
    if (fault_ == Fault::kRemovedValueNotSweptAgain && RootsOfRows(id).empty())
      overlooked_values_.insert(id);
  }
}

// ---- on a disk

DiskRows::DiskRows(std::filesystem::path folder) : folder_(std::move(folder)) {
  std::filesystem::remove_all(folder_);
  std::filesystem::create_directories(folder_);
}

DiskRows::~DiskRows() {
  tier_.reset();
  std::filesystem::remove_all(folder_);
}

void DiskRows::Freeze() {
  tier_->Freeze();
  frozen_ = true;
}

void DiskRows::Thaw() {
  to_save_.reset();
  if (std::exchange(frozen_, false)) tier_->Thaw();
}

Result<std::optional<ColdValue>> DiskRows::ReadToSave(const ColdKey& key) {
  if (to_save_ == nullptr) {
    const std::string path = folder_ / "to-save";
    std::filesystem::remove_all(path);
    HF_TRY_STATUS(tier_->Checkpoint(path));
    to_save_ =
        HF_TRY(snapshot::LiveTier::Open({.directory = folder_ / "opened", .checkpoint = path}));
  }
  return std::move(HF_TRY(to_save_->Read({&key, 1}, ReadDepth::kValue))[0]);
}

// While the spill log is frozen, the tier itself has to refuse what N8 forbids.
void DiskRows::SweepStep(SeededRandom& random) {
  if (random.Below(4) == 0) SweepAll(random);
}

void DiskRows::SweepAll(SeededRandom& /*random*/) {
  uint64_t next = 0;
  do {
    const auto swept = tier_->SweepValues(next, 100, [](uint64_t) { return false; });
    HF_CHECK(swept || frozen_);
    next = swept.value_or(0);
  } while (next != 0);
  snapshot::PieceCollector collector(*tier_);
  const Status collected = collector.Collect(true);
  HF_CHECK(collected || frozen_);
  events["piece swept"] += collector.pieces_deleted();
}

std::set<SpaceId> DiskRows::Spaces(SpaceId end) {
  std::set<SpaceId> spaces;
  for (SpaceId from = 0;;) {
    const auto next = tier_->NextSpace(from);
    HF_CHECK(next);
    if (!*next || **next >= end) return spaces;
    spaces.insert(**next);
    from = **next + 1;
  }
}

int DiskRows::Save() {
  const Status made = tier_->Checkpoint(PathOf(++last_saved_));
  HF_CHECK(made);
  return last_saved_;
}

void DiskRows::Restore(int saved) {
  tier_.reset();
  auto tier = snapshot::LiveTier::Open(
      {.directory = folder_ / "live", .checkpoint = saved == 0 ? "" : PathOf(saved)});
  HF_CHECK(tier);
  tier_ = *std::move(tier);
}

void DiskRows::Forget(int saved) {
  if (saved != 0) std::filesystem::remove_all(PathOf(saved));
}

}  // namespace holdfast::model
