#include "aof/check/deletion_finder.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "aof/check/check_report.h"
#include "aof/check/time_text.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "holdfast/text.h"

namespace holdfast::aof {
namespace {

using DeletionKind = DeletionEvent::Kind;

constexpr uint64_t kLeastKeysOfMassDeletion = 100;
constexpr UnixMs kLongestDeletionPauseMs = 5000;
constexpr size_t kMostDeletionEventsOfKind = 100;
constexpr size_t kMostBurstsOfSeries = 10;
constexpr size_t kMostDeletionSeries = 1000;
constexpr size_t kMostTrackedDeadlines = 1'000'000;
constexpr size_t kMostDeletedPrefixBytes = 100;

uint64_t HashOfLoggedKey(uint32_t database, std::string_view key) {
  return TextHash()(key) + database;
}

// Returns "user" for "user:17". A part with digits is likely an ID, which would split a series.
std::string_view FamilyOfKey(std::string_view key) {
  const size_t end = key.find_first_of(":0123456789");
  return end != std::string_view::npos && key[end] == ':' ? key.substr(0, end) : "";
}

// A replica logs this note before it deletes its data. See engine/core/primary_position.h.
bool BeginsSynchronization(const LogBatch& batch, const LogGroup& group) {
  if (group.command_count != 1) return false;
  const std::span<const std::string_view> args = batch.Args(batch.Commands(group).front());
  return args.size() == 2 && args[0] == "PING" &&
         args[1].starts_with("holdfast-position-1 partial ");
}

void AddToDeletionEvent(DeletionEvent& event, std::string_view prefix, uint64_t keys,
                        const LoggedDeletion& first) {
  HF_DCHECK(keys > 0 && prefix.size() <= kMostDeletedPrefixBytes);
  event.prefix.erase(std::ranges::mismatch(event.prefix, prefix).in1, event.prefix.end());
  event.keys += keys;
  if (first.order < event.first.order) event.first = first;
}

}  // namespace

std::string DeletionEvent::Text() const {
  std::string what =
      kind == Kind::kFlushAll ? "FLUSHALL" : fmt::format("FLUSHDB of database {}", database);
  if (keys > 0) {
    what =
        fmt::format("{} keys{} in database {} were {} within {} s", keys,
                    prefix.empty() ? "" : fmt::format(" with the prefix '{}'", Printable(prefix)),
                    database, kind == Kind::kCommands ? "deleted" : "deleted, evicted or expired",
                    (last_ms - first.unix_ms) / 1000 + 1);
  }
  if (last_ms - first.unix_ms > kLongestDeletionPauseMs)
    what += fmt::format(", with a peak of {} per second at {}", peak_keys, UtcText(peak_ms));
  return what;
}

// A burst may have begun at the end of the previous second.
void DeletionFinder::Series::EndSecond() {
  constexpr double kRiseOfBurst = 10;
  constexpr double kWeightOfSecond = 0.125;
  const auto previous_keys = static_cast<double>(previous_second.keys);
  if (usual_keys == 0) usual_keys = previous_keys;
  const bool is_burst = usual_keys > 0 && second.keys >= kLeastKeysOfMassDeletion &&
                        static_cast<double>(second.keys) >= kRiseOfBurst * usual_keys;
  if (is_burst && !is_in_burst) {
    if (event.bursts.size() == kMostBurstsOfSeries)
      event.bursts.erase(std::ranges::min_element(event.bursts, {}, &DeletionEvent::Burst::keys));
    const bool began_earlier = previous_keys > 2 * usual_keys + 1;
    event.bursts.push_back({began_earlier ? previous_second.first : second.first, second.keys});
  }
  is_in_burst = is_burst;
  usual_keys += kWeightOfSecond * (previous_keys - usual_keys);
  previous_second = std::exchange(second, {});
}

void DeletionFinder::Add(const LogBatch& batch, const LogGroup& group,
                         const HistoryPosition& before) {
  const UnixMs unix_ms = batch.TimeOf(group);
  if (unix_ms <= 0) return;
  if (unix_ms < group_.unix_ms) {
    EndSeriesBefore(INT64_MAX);
  } else if (unix_ms / 1000 != group_.unix_ms / 1000) {
    EndSeriesBefore(unix_ms - kLongestDeletionPauseMs);
  }
  // The data counts as incomplete after that note, so the flush has to be undone together with it.
  if (!std::exchange(follows_note_, BeginsSynchronization(batch, group)))
    group_ = {group_.order + 1, unix_ms, before};
  for (const LogCommand& command : batch.Commands(group))
    AddCommand(command.database, batch.Args(command));
}

void DeletionFinder::AddCommand(uint32_t database, std::span<const std::string_view> args) {
  const UnixMs unix_ms = group_.unix_ms;
  HF_DCHECK(!args.empty() && unix_ms > 0);
  const auto is = [&args](std::string_view name) { return EqualIgnoringCase(args[0], name); };
  if (is("FLUSHALL") || is("FLUSHDB")) {
    if (!deadlines_.empty()) deadlines_.clear();
    Keep({is("FLUSHALL") ? DeletionKind::kFlushAll : DeletionKind::kFlushDatabase, database, group_,
          unix_ms});
  } else if (is("DEL") || is("UNLINK")) {
    const bool like_server = args.size() == 2 && args[0] == "DEL";
    for (const std::string_view key : args.subspan(1)) {
      const auto deadline = deadlines_.extract(HashOfLoggedKey(database, key));
      if (deadline && deadline.mapped() <= unix_ms) {
        ++list_.expired_keys;
      } else {
        AddKey(like_server ? DeletionKind::kUnknownCause : DeletionKind::kCommands, database, key);
      }
    }
  } else if (is("SET") && args.size() > 2) {
    const bool expires = args.size() > 4 && EqualIgnoringCase(args[args.size() - 2], "PXAT");
    SetDeadline(database, args[1], expires ? args.back() : "");
  } else if (is("PEXPIREAT") && args.size() > 2) {
    SetDeadline(database, args[1], args[2]);
  } else if (is("MSET") || is("GETSET") || is("PERSIST") || is("RESTORE")) {
    for (size_t i = 1; i < args.size(); i += 2) SetDeadline(database, args[i], "");
  } else if (is("RENAME")) {
    for (const std::string_view key : args.subspan(1)) SetDeadline(database, key, "");
  }
}

// An empty deadline means that none is known.
void DeletionFinder::SetDeadline(uint32_t database, std::string_view key,
                                 std::string_view deadline) {
  const uint64_t hash = HashOfLoggedKey(database, key);
  deadlines_.erase(hash);
  const auto unix_ms = ParseInteger(deadline);
  if (unix_ms && deadlines_.size() < kMostTrackedDeadlines) deadlines_.emplace(hash, *unix_ms);
}

void DeletionFinder::AddKey(DeletionKind kind, uint32_t database, std::string_view key) {
  const UnixMs unix_ms = group_.unix_ms;
  HF_DCHECK(kind == DeletionKind::kCommands || kind == DeletionKind::kUnknownCause);
  key = key.substr(0, kMostDeletedPrefixBytes);
  SeriesKey id(kind, database, FamilyOfKey(key));
  if (series_.size() >= kMostDeletionSeries && !series_.contains(id))
    std::get<std::string>(id).clear();
  Series& series = series_[id];
  DeletionEvent& event = series.event;
  if (event.keys == 0) event = {kind, database, group_, unix_ms, 0, std::string(key)};
  AddToDeletionEvent(event, key, 1, group_);
  event.last_ms = unix_ms;
  DeletionEvent::Burst& second = series.second;
  if (second.keys > 0 && unix_ms - second.first.unix_ms >= 1000) series.EndSecond();
  if (second.keys == 0) second.first = group_;
  if (++second.keys > event.peak_keys) {
    event.peak_ms = second.first.unix_ms;
    event.peak_keys = second.keys;
  }
  if (kind != DeletionKind::kCommands) return;
  // A client that deletes what SCAN returns sometimes has only one key, even at its start.
  std::get<DeletionKind>(id) = DeletionKind::kUnknownCause;
  const auto singles = series_.find(id);
  if (singles == series_.end() || singles->second.event.keys >= kLeastKeysOfMassDeletion) return;
  const DeletionEvent& few = singles->second.event;
  AddToDeletionEvent(event, few.prefix, few.keys, few.first);
  // The single deletions may be routine ones, among which this command begins a burst.
  if (series.usual_keys == 0) series.usual_keys = singles->second.usual_keys;
  series_.erase(singles);
}

void DeletionFinder::EndSeriesBefore(UnixMs unix_ms) {
  for (auto entry = series_.begin(); entry != series_.end();) {
    Series& series = entry->second;
    if (series.event.last_ms > unix_ms) {
      ++entry;
      continue;
    }
    series.EndSecond();
    if (series.event.keys >= kLeastKeysOfMassDeletion) Keep(std::move(series.event));
    entry = series_.erase(entry);
  }
}

void DeletionFinder::Keep(DeletionEvent event) {
  HF_CHECK(event.first.unix_ms > 0 && event.first.unix_ms <= event.last_ms);
  std::deque<DeletionEvent>& kept = events_.at(std::to_underlying(event.kind));
  kept.push_back(std::move(event));
  if (kept.size() <= kMostDeletionEventsOfKind) return;
  kept.pop_front();
  ++list_.omitted_events;
}

DeletionList DeletionFinder::Finish() {
  EndSeriesBefore(INT64_MAX);
  HF_CHECK(series_.empty() && list_.events.empty());
  for (auto& kept : events_) std::ranges::move(kept, std::back_inserter(list_.events));
  std::ranges::sort(list_.events, {}, [](const DeletionEvent& event) {
    return std::tie(event.first.order, event.kind, event.database, event.prefix);
  });
  return std::move(list_);
}

}  // namespace holdfast::aof
