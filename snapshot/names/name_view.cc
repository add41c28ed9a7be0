#include "snapshot/names/name_view.h"

#include <algorithm>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

std::span<const NameView::Table> TablesFrom(const NameView::Run& run, std::string_view place) {
  return {std::ranges::lower_bound(run, place, {}, &NameView::Table::largest_key), run.end()};
}

}  // namespace

std::vector<size_t> NameView::Find(std::span<const std::string_view> places,
                                   const NameList::TakeFound& take) const {
  enum class State : uint8_t { kOpen, kFound, kUnknown };
  std::vector<State> states(places.size());
  std::vector<std::string_view> asked;
  std::vector<size_t> askers;
  const auto note_found = [&](size_t at, std::string_view row) {
    HF_CHECK(states[askers[at]] == State::kOpen);
    states[askers[at]] = State::kFound;
    take(askers[at], row);
  };
  for (size_t run = 0; run < runs.size() && !places.empty(); ++run) {
    for (const Table& table : TablesFrom(runs[run], places.front())) {
      auto i = static_cast<size_t>(std::ranges::lower_bound(places, table.smallest_key) -
                                   places.begin());
      if (i == places.size()) break;
      asked.clear();
      askers.clear();
      for (; i < places.size() && places[i] <= table.largest_key; ++i) {
        if (states[i] != State::kOpen) continue;
        asked.push_back(places[i]);
        askers.push_back(i);
      }
      if (!asked.empty() && table.IsListed()) table.list->Find(asked, note_found);
      if (table.IsListed()) continue;
      for (const size_t asker : askers) {
        if (states[asker] == State::kOpen) states[asker] = State::kUnknown;
      }
    }
  }
  std::vector<size_t> unknown;
  for (size_t i = 0; i < states.size(); ++i) {
    if (states[i] == State::kUnknown) unknown.push_back(i);
  }
  return unknown;
}

NameCursor::NameCursor(std::shared_ptr<const NameView> view, std::string_view from,
                       std::string_view end)
    : view_(std::move(view)), end_(end), sources_(view_->runs.size()), passed_(from) {
  for (size_t run = 0; run < sources_.size() && !has_failed_; ++run) {
    Source& source = sources_[run];
    source.tables = TablesFrom(view_->runs[run], from);
    if (!source.tables.empty() && source.tables.front().list != nullptr)
      source.next_block = source.tables.front().list->BlockOf(from);
    bool has_entry = Advance(source);
    while (has_entry && source.entry.place < from) has_entry = Advance(source);
    if (has_entry) order_.push_back(&source);
  }
  if (!has_failed_) std::ranges::sort(order_, ComesFirst);
  while (Valid() && entry().row.empty()) PassPlace();
}

void NameCursor::Next() {
  HF_DCHECK(Valid());
  PassPlace();
  while (Valid() && entry().row.empty()) PassPlace();
}

bool NameCursor::ComesFirst(const Source* first, const Source* second) {
  const int order = first->entry.place.compare(second->entry.place);
  return order != 0 ? order < 0 : first < second;
}

// Most entries come from the largest runs, so a source seldom moves far.
void NameCursor::PassPlace() {
  HF_DCHECK(has_passed_ ? entry().place > passed_ : entry().place >= passed_);
  passed_ = entry().place;
  has_passed_ = true;
  while (!has_failed_ && !order_.empty() && entry().place == passed_) {
    if (!Advance(*order_.front())) {
      order_.erase(order_.begin());
      continue;
    }
    for (size_t i = 1; i < order_.size() && ComesFirst(order_[i], order_[i - 1]); ++i)
      std::swap(order_[i], order_[i - 1]);
  }
}

// Returns false at the end of the run, and after a failure.
bool NameCursor::Advance(Source& source) {
  if (source.rest.empty() && !ReadBlocks(source)) return false;
  source.entry = TakeNameEntry(source.rest);
  return true;
}

// Many callers want only a few keys, so the reads begin small.
bool NameCursor::ReadBlocks(Source& source) {
  for (; !source.tables.empty(); source.tables = source.tables.subspan(1), source.next_block = 0) {
    const NameView::Table& table = source.tables.front();
    if (table.smallest_key >= end_) return false;
    has_failed_ = !table.IsListed();
    if (has_failed_) return false;
    const size_t blocks = table.list->index().size();
    HF_CHECK(source.next_block <= blocks);
    if (source.next_block == blocks) continue;
    const size_t end =
        std::min(source.next_block + source.blocks_per_read, table.list->BlockOf(end_) + 1);
    if (end <= source.next_block) return false;
    has_failed_ = !table.list->Read(source.next_block, end, source.buffer);
    source.next_block = end;
    source.blocks_per_read = std::min(2 * source.blocks_per_read, NameList::kMostBlocks);
    source.rest = source.buffer;
    return !has_failed_;
  }
  return false;
}

}  // namespace holdfast::snapshot
