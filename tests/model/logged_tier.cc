#include "tests/model/logged_tier.h"

#include <algorithm>
#include <utility>

#include "tests/model/snapshot_model.h"

namespace holdfast::model {

// ---- reads

LoggedTier::MaybeValue LoggedTier::Find(int cell) const {
  const Row* row = FindInLog(cell);
  return row != nullptr ? row->value : tables_.rows[static_cast<size_t>(cell)];
}

// R18
const LoggedTier::Row* LoggedTier::FindInLog(int cell) const {
  const Row* found = nullptr;
  for (const Generation& generation : log_) {
    const auto row = std::ranges::find(generation.rows, cell, &Row::cell);
    if (row != generation.rows.end()) found = &*row;
    if (found != nullptr && bug_ == Bug::kOldestGenerationFirst) break;
  }
  return found;
}

int64_t LoggedTier::CountedTwice(int first, int end) const {
  const auto twice = [&](const Probe& probe) {
    return probe.truth && probe.cell >= first && probe.cell < end;
  };
  int64_t count = std::ranges::count_if(answers_, twice);
  for (const Generation& generation : log_) count += std::ranges::count_if(generation.open, twice);
  return count;
}

// ---- landings and probes

// R20, R22
std::string_view LoggedTier::Land(const Row& row, std::optional<Probe> probe) {
  if (row.value && row.value->expiry != 0) {
    const Hint hint{row.cell, row.value->expiry};
    if (std::ranges::count(tables_.hints, hint) == 0) tables_.hints.push_back(hint);
  }
  if (log_.empty() || log_.back().sealed) log_.push_back({.later = frozen_});
  Generation& current = log_.back();
  std::string_view event = frozen_ ? "row landed while the log was frozen" : "";
  if (bug_ == Bug::kProbeLostWithItsRow)
    std::erase_if(current.open, [&](const Probe& open) { return open.cell == row.cell; });
  const Row* earlier = bug_ == Bug::kProbeIgnoresLog ? nullptr : FindInLog(row.cell);
  if (probe && earlier != nullptr) {
    probe->answer = earlier->value.has_value();
    answers_.push_back(*probe);
    event = "probe answered by the spill log";
  } else if (probe) {
    current.open.push_back(*probe);
  }
  std::erase_if(current.rows, [&](const Row& other) { return other.cell == row.cell; });
  current.rows.push_back(row);
  return event;
}

void LoggedTier::Answer(Generation& generation) {
  for (Probe& probe : generation.open) {
    probe.answer = tables_.rows[static_cast<size_t>(probe.cell)].has_value();
    answers_.push_back(probe);
  }
  generation.open.clear();
}

void LoggedTier::AnswerOpenProbes() {
  for (Generation& generation : log_) Answer(generation);
}

// Several threads report answers, so they arrive in any order.
std::optional<LoggedTier::Probe> LoggedTier::TakeAnswer(SeededRandom& random) {
  if (answers_.empty()) return std::nullopt;
  std::swap(answers_[random.Below(answers_.size())], answers_.back());
  const Probe probe = answers_.back();
  answers_.pop_back();
  return probe;
}

// ---- flushes

void LoggedTier::Seal() {
  if (!log_.empty()) log_.back().sealed = true;
}

// R19, R21. A flush builds a table, ingests it, and removes the generation from the log.
std::string_view LoggedTier::FlushStep(SeededRandom& random) {
  if (log_.empty()) return "";
  const size_t index = bug_ == Bug::kFlushedOutOfOrder ? random.Below(log_.size()) : 0;
  Generation& generation = log_[index];
  if (!generation.sealed) return "";
  if (generation.ingested) {
    Leave(index);
    return "generation flushed";
  }
  if (!generation.table) {
    generation.table = generation.rows;
    if (bug_ == Bug::kLeavesLogBeforeIngestion) generation.rows.clear();
    return "";
  }
  if (generation.later && bug_ != Bug::kLaterGenerationIngested) return "flush held back";
  return Ingest(index, random.Below(8) == 0);
}

std::string_view LoggedTier::Ingest(size_t index, bool fails) {
  Generation& generation = log_[index];
  const std::vector<Probe> asked = generation.open;
  if (bug_ != Bug::kProbeAfterIngestion) Answer(generation);
  const std::vector<Row> table = *std::exchange(generation.table, std::nullopt);
  if (fails) {
    if (bug_ == Bug::kProbeRepeatedByRetry) generation.open = asked;
    if (bug_ == Bug::kFailedFlushNotRetried) Leave(index);
    return "flush failed";
  }
  for (const Row& row : table) tables_.rows[static_cast<size_t>(row.cell)] = row.value;
  generation.ingested = true;
  Answer(generation);
  return "";
}

void LoggedTier::Leave(size_t index) { log_.erase(log_.begin() + static_cast<ptrdiff_t>(index)); }

// R9. A table that has rows of the space is built again.
std::string_view LoggedTier::Drop(int first, int end) {
  const auto dropped = [&](const Row& row) { return row.cell >= first && row.cell < end; };
  std::string_view event;
  for (Generation& generation : log_) {
    if (bug_ == Bug::kDropLeavesSpillLog || std::erase_if(generation.rows, dropped) == 0) continue;
    event = generation.table ? "space dropped during a flush" : "space dropped from the spill log";
    if (bug_ != Bug::kDroppedRowsIngested) generation.table.reset();
  }
  std::fill(tables_.rows.begin() + first, tables_.rows.begin() + end, std::nullopt);
  return event;
}

// R14
void LoggedTier::Restore(const Tables& tables) {
  Thaw();
  if (bug_ != Bug::kLiveTierReused) tables_ = tables;
  if (bug_ != Bug::kSpillLogReused) log_.clear();
  for (Generation& generation : log_) generation.open.clear();
  answers_.clear();
}

// ---- snapshots

// R21
void LoggedTier::Freeze() {
  if (bug_ != Bug::kFreezeWithoutSeal) Seal();
  frozen_ = true;
}

// S4
bool LoggedTier::ReadyToLink(int cuts) const {
  const bool flushed = std::ranges::all_of(
      log_, [](const Generation& generation) { return generation.later || generation.ingested; });
  const bool reported =
      std::ranges::none_of(answers_, [cuts](const Probe& probe) { return probe.cuts <= cuts; });
  return (flushed || bug_ == Bug::kLinksBeforeFlushed) &&
         (reported || bug_ == Bug::kLinksBeforeProbesReported);
}

void LoggedTier::Thaw() {
  frozen_ = false;
  for (Generation& generation : log_) generation.later = false;
}

}  // namespace holdfast::model
