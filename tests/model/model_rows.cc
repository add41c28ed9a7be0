#include "tests/model/model_rows.h"

#include <algorithm>

#include "holdfast/check.h"
#include "memtable/run.h"
#include "snapshot/rocks/pieces.h"

namespace holdfast::model {

using memtable::CollectionImage;
using memtable::PageTree;
using snapshot::ColdHeader;
using snapshot::ColdKey;
using snapshot::ColdValue;
using snapshot::ColdWrite;
using snapshot::ReadDepth;
using snapshot::SpaceId;

// ---- in memory

void MemoryRows::PutPieces(const CollectionImage& image, ColdHeader& header) {
  const uint64_t id = header.value_id = image.pieces.value_id;
  header.shape = image.shape;
  if (image.pieces.named) {
    for (const uint64_t place : image.left) now_.pieces.erase({id, place});
  }
  for (auto at = image.pages.First(); at; image.pages.Next(at)) {
    const CountedBlock& page = *image.pages.Block(at);
    const uint64_t place = image.pages.place(at);
    header.payload_bytes += page.size;
    header.pieces_sum += snapshot::ChecksumOfPiece(snapshot::PieceKey(place), page.view());
    if (memtable::IsMarked(page, image.pieces)) continue;
    now_.pieces[{id, place}] = std::make_shared<const std::string>(page.view());
  }
}

// Some pages.
Result<uint64_t> MemoryRows::LandPieces(const CollectionImage& image, PageTree::Place& next) {
  constexpr int kMostPages = 8;
  uint64_t bytes = 0;
  for (int pages = 0; next && pages < kMostPages; ++pages, image.pages.Next(next)) {
    CountedBlock& page = *image.pages.Block(next);
    if (memtable::IsMarked(page, image.pieces)) continue;
    now_.pieces[{image.pieces.value_id, image.pages.place(next)}] =
        std::make_shared<const std::string>(page.view());
    memtable::Mark(page, image.pieces);
    bytes += page.size;
  }
  return bytes;
}

Status MemoryRows::Land(std::span<const ColdWrite> writes) {
  for (const ColdWrite& write : writes) {
    if (write.erase) {
      now_.rows.erase(KeyOf(write.key));
      continue;
    }
    Row row{write.header, std::string(write.payload)};
    if (write.collection != nullptr && write.collection->pieces.value_id != 0) {
      PutPieces(*write.collection, row.header);
    } else if (write.collection != nullptr) {
      row.payload = memtable::JoinedRun(write.collection->pages, write.collection->shape);
    }
    if (row.header.value_id == 0) row.header.payload_bytes = row.payload.size();
    HF_CHECK(row.payload.size() <= snapshot::kInlineBytes);  // no long strings here
    now_.rows[KeyOf(write.key)] = std::move(row);
  }
  return {};
}

void MemoryRows::FailToLand(std::span<const ColdWrite> writes) {
  if (!lands_by_halves) return;
  for (const ColdWrite& write : writes) {
    ColdHeader header = write.header;
    if (write.collection != nullptr && write.collection->pieces.value_id != 0)
      PutPieces(*write.collection, header);
  }
}

Status MemoryRows::DropSpace(SpaceId space) {
  std::erase_if(now_.rows, [space](const auto& row) { return row.first.first == space; });
  return {};
}

Result<std::vector<std::optional<ColdValue>>> MemoryRows::Read(std::span<const ColdKey> keys,
                                                               ReadDepth depth) {
  std::vector<std::optional<ColdValue>> values(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    const auto row = now_.rows.find(KeyOf(keys[i]));
    if (row == now_.rows.end()) continue;
    ColdValue& value = values[i].emplace();
    value.header = row->second.header;
    if (depth == ReadDepth::kHeader) continue;
    value.payload = row->second.payload;
    if (depth == ReadDepth::kValue && value.header.value_id != 0)
      value.pages = HF_TRY(ReadPages(value.header));
  }
  return values;
}

Result<std::optional<ColdValue>> MemoryRows::ReadLong(const ColdKey& key,
                                                      const ColdHeader& header) {
  if (!reads_twice) return std::move(HF_TRY(Read({&key, 1}, ReadDepth::kValue))[0]);
  ColdValue value{.header = header, .payload = {}};
  value.pages = HF_TRY(ReadPages(header));
  return value;
}

Result<BlockRef> MemoryRows::ReadValue(const ColdHeader&) {
  return MakeError(ErrorCode::kCorruption, "no such value");
}

Result<PageTree> MemoryRows::ReadPages(const ColdHeader& header) {
  ColdHeader found = header;
  found.size = found.payload_bytes = found.pieces_sum = 0;
  PageTree pages;
  for (auto piece = now_.pieces.lower_bound({header.value_id, 0});
       piece != now_.pieces.end() && piece->first.first == header.value_id; ++piece) {
    const uint64_t place = piece->first.second;
    const std::string& page = *piece->second;
    found.size += memtable::ItemsOfRun(page);
    found.payload_bytes += page.size();
    found.pieces_sum += snapshot::ChecksumOfPiece(snapshot::PieceKey(place), page);
    snapshot::AppendPiece(pages, header.type, place, page);
  }
  if (found == header) return pages;
  return MakeError(ErrorCode::kCorruption, "row and pieces do not fit together");
}

void MemoryRows::Sweep(const std::function<bool(uint64_t)>& is_held) {
  std::set<uint64_t> named;
  for (const auto& [key, row] : now_.rows) named.insert(row.header.value_id);
  std::erase_if(now_.pieces, [&](const auto& piece) {
    const uint64_t id = piece.first.first;
    return !is_held(id) && !named.contains(id);
  });
}

std::set<SpaceId> MemoryRows::Spaces(SpaceId end) {
  std::set<SpaceId> spaces;
  for (const auto& [key, row] : now_.rows) {
    if (key.first < end) spaces.insert(key.first);
  }
  return spaces;
}

int MemoryRows::Save() {
  saved_[++last_saved_] = now_;
  return last_saved_;
}

// What is unnamed may have had a number that is given again.
void MemoryRows::Restore(int saved) {
  now_ = saved == 0 ? Contents() : saved_.at(saved);
  next_value_id_ = 1;
  if (!now_.pieces.empty()) next_value_id_ = now_.pieces.rbegin()->first.first + 1;
  for (const auto& [key, row] : now_.rows)
    next_value_id_ = std::max(next_value_id_, row.header.value_id + 1);
}

// ---- on a disk

DiskRows::DiskRows(std::filesystem::path folder) : folder_(std::move(folder)) {
  std::filesystem::remove_all(folder_);
  std::filesystem::create_directories(folder_);
  Restore(0);
}

DiskRows::~DiskRows() {
  tier_.reset();
  std::filesystem::remove_all(folder_);
}

void DiskRows::Sweep(const std::function<bool(uint64_t)>& is_held) {
  uint64_t next = 0;
  do {
    const auto swept = tier_->SweepValues(next, 100, is_held);
    HF_CHECK(swept);
    next = *swept;
  } while (next != 0);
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
