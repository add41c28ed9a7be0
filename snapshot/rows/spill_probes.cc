#include "snapshot/rows/spill_probes.h"

#include <algorithm>
#include <numeric>
#include <vector>

#include "holdfast/check.h"
#include "snapshot/env/key_lookups.h"
#include "snapshot/env/read_batch.h"
#include "snapshot/format/rocks_conversions.h"
#include "snapshot/names/listed_row.h"
#include "snapshot/names/name_lists.h"
#include "snapshot/rows/row_database.h"
#include "snapshot/rows/row_store.h"
#include "snapshot/rows/spill_merge.h"

namespace holdfast::snapshot {

// D5: a marker may not have been counted.
void ProbeTally::Add(SpaceId space, uint32_t tag, const std::optional<ColdHeader>& found) {
  const bool existed = found && !IsMarker(*found);
  ++counts_[{space, tag, existed, existed && found->expiry_ms != memtable::kNoExpiry}];
}

std::vector<ProbeAnswers> ProbeTally::List() const {
  std::vector<ProbeAnswers> all;
  all.reserve(counts_.size());
  for (const auto& [answer, count] : counts_) {
    const auto& [space, tag, existed, expires] = answer;
    all.push_back(
        {.space = space, .tag = tag, .existed = existed, .expires = expires, .count = count});
  }
  return all;
}

Result<std::vector<bool>> SpillProbes::AnswerFromLog(const SpillView* view, const KeyBatch& batch,
                                                     ProbeTally& tally) const {
  const std::vector<KeyBatch::Change>& changes = batch.changes();
  std::vector<bool> open(changes.size());
  std::vector<size_t> probes;
  for (size_t i = 0; i < changes.size(); ++i) {
    open[i] = changes[i].probe_tag.has_value();
    if (open[i] && view != nullptr) probes.push_back(i);
  }
  const auto place_of = [&](size_t at) { return batch.Key(changes[probes[at]]); };
  const auto answer = [&](size_t at, const SpilledRow& earlier) -> Status {
    open[probes[at]] = false;
    std::optional<ColdHeader> header;
    if (!earlier.erased && !database_.damage.MayShowOlderRow(place_of(at)))
      header = HF_TRY(DecodeColdRow(earlier.row)).header;
    tally.Add(HF_TRY(KeyAtPlace(place_of(at))).space, *changes[probes[at]].probe_tag, header);
    return {};
  };
  Status status;
  const auto take = [&](size_t at, const Result<std::optional<SpilledRow>>& earlier) {
    if (!earlier) status = std::unexpected(earlier.error());
    if (status && *earlier) status = answer(at, **earlier);
  };
  const BackgroundReads background;
  if (view != nullptr) view->FindEach(probes.size(), place_of, /*only_cached=*/false, take);
  HF_TRY_STATUS(status);
  return open;
}

Status SpillProbes::AnswerOpen(const SpillView::Entry& entry) {
  const MutexLock lock(mutex_);
  if (entry.number < generation_) return {};
  const size_t end = entry.generation->segments();
  SpillMerge merge(SpillMerge::Records::kProbes);
  merge.Add(entry, entry.number == generation_ ? segment_ : 0, end);
  ProbeTally tally;
  const BackgroundReads background;
  std::vector<std::string> places(ReadBatch::kMostItems);
  std::vector<uint32_t> tags(places.size());
  for (merge.Seek(0, 0); merge.Valid();) {
    size_t count = 0;
    for (; count < places.size() && merge.Valid(); ++count, merge.Next()) {
      places[count] = merge.row().place;
      tags[count] = merge.row().probe_tag;
    }
    HF_TRY_STATUS(Ask({places.data(), count}, {tags.data(), count}, tally));
  }
  HF_TRY_STATUS(merge.status());
  for (const auto& [space, order] : merge.given_up())
    tally.Add(space, lost_probe_tag_ ? lost_probe_tag_(order) : 0, std::nullopt);
  generation_ = entry.number;
  segment_ = end;
  failing_since_.reset();
  // The mutex is still held, so that a second caller does not return before the report.
  Report(tally);
  return {};
}

Status SpillProbes::Ask(std::span<const std::string> places, std::span<const uint32_t> tags,
                        ProbeTally& tally) {
  HF_CHECK(places.size() == tags.size() && places.size() <= ReadBatch::kMostItems);
  const std::vector<size_t> open = HF_TRY(AskLists(places, tags, tally));
  std::vector<rocksdb::Slice> keys(open.size());
  std::ranges::transform(open, keys.begin(), [&](size_t i) { return ToSlice(places[i]); });
  const KeyLookups rows = RowStore(database_).LookUpStored(keys, /*only_cached=*/false);
  std::string scratch;
  const auto header_of = [&](size_t at) -> Result<std::optional<ColdHeader>> {
    if (rows.status(at).IsNotFound() || database_.damage.MayShowOlderRow(places[open[at]]))
      return std::nullopt;
    HF_TRY_STATUS(FromRocks(rows.status(at), "reading a cold key"));
    return HF_TRY(database_.codec->DecodeHeader(ToView(rows.value(at)), scratch)).header;
  };
  for (size_t at = 0; at < open.size(); ++at) {
    const size_t i = open[at];
    const auto header = header_of(at);
    if (!header && !GivesUp(header.error())) return std::unexpected(header.error());
    if (!header) database_.damage.Recount({.first = places[i], .last = places[i]});
    tally.Add(HF_TRY(KeyAtPlace(places[i])).space, tags[i], header.value_or(std::nullopt));
  }
  return {};
}

// The filters show without a read that a key is new. They are skipped while most keys would pass.
Result<std::vector<size_t>> SpillProbes::AskLists(std::span<const std::string> places,
                                                  std::span<const uint32_t> tags,
                                                  ProbeTally& tally) {
  const std::shared_ptr<const NameView> lists = RowStore(database_).Listed();
  std::vector<size_t> askers(places.size());
  std::iota(askers.begin(), askers.end(), size_t{0});
  if (lists == nullptr) return askers;
  const auto is_new = [&](size_t i) {
    rocksdb::ReadOptions without_reads;
    without_reads.read_tier = rocksdb::kBlockCacheTier;
    rocksdb::PinnableSlice none;
    return database_.db->Get(without_reads, database_.family(kRows), places[i], &none).IsNotFound();
  };
  if (!finds_most_) std::erase_if(askers, is_new);
  std::vector<std::string_view> asked(askers.size());
  std::ranges::transform(askers, asked.begin(),
                         [&](size_t i) { return std::string_view(places[i]); });
  std::vector<std::optional<ColdHeader>> headers(places.size());
  size_t found = 0;
  std::vector<size_t> open = lists->Find(asked, [&](size_t at, std::string_view row) {
    if (!row.empty()) headers[askers[at]] = ParseListedRow(row).row.header;
    ++found;
  });
  finds_most_ = found > places.size() / 2;
  if (!open.empty()) database_.name_lists->NoteMissing();
  for (size_t& at : open) at = askers[at];
  for (size_t i = 0; i < places.size(); ++i) {
    if (!std::ranges::binary_search(open, i))
      tally.Add(HF_TRY(KeyAtPlace(places[i])).space, tags[i], headers[i]);
  }
  return open;
}

// A row that is damaged or stays unreadable is taken to be absent. A key that is counted twice does
// no harm, but one that is not counted would look absent itself.
bool SpillProbes::GivesUp(const Error& error) {
  const auto now = std::chrono::steady_clock::now();
  if (!failing_since_) failing_since_ = now;
  if (error.code != ErrorCode::kCorruption && now - *failing_since_ < patience_) return false;
  database_.errors->Note({ErrorCode::kCorruption, error.message});
  return true;
}

void SpillProbes::Report(const ProbeTally& tally) const {
  const std::vector<ProbeAnswers> answers = tally.List();
  if (!answers.empty() && report_) report_(answers);
}

}  // namespace holdfast::snapshot
