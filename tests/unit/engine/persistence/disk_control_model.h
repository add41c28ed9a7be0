// A discrete-time model of a store with `max-disk` on a large volume. The real DiskBudget,
// WriterPacer and HoldTimeout make the decisions. The functions that ask them have the names of
// those in DiskLimit, DiskReclaim and TierReclaimer, and have to follow changes to these.
//
// The caller plays the reclaiming thread, and everything else advances while that thread waits.
// Data is a fluid, all keys have one size, and one checkpoint is kept. RocksDB's own
// compactions are left out. One thread uses it, and nothing here can fail.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <functional>
#include <utility>

#include "engine/persistence/disk/disk_budget.h"
#include "engine/persistence/disk/hold_timeout.h"
#include "engine/persistence/disk/writer_pacer.h"

namespace holdfast {

class DiskControlModel {
 public:
  static constexpr int64_t kTickMs = 20;

  // Sizes are in bytes, and speeds are in bytes per tick. `each_tick` may change the load.
  struct Settings {
    double limit = 0;
    double offered = 0;
    double overwrites = 0;  // This share of the writes replaces data.
    bool drops = false;
    double strings = 0;  // This share of the data is in separate strings.
    double memory = 0;   // Dirty data beyond this is spilled.
    double command = 0;
    double landing_speed = 0;
    double compaction_speed = 0;
    int64_t publishing_ms = 0;  // A snapshot takes so long after it has linked the tables.
  };
  struct Observed {
    int64_t now_ms = 0;
    double files = 0;  // This is their peak within the tick.
    double live = 0;
    double admitted = 0;
    double live_before_deletion = 0;  // It is 0 unless a deletion has begun in this tick.
    uint64_t snapshots = 0;
    uint64_t rounds = 0;
    uint64_t steps = 0;
    DiskAdmission admission = DiskAdmission::kOpen;
  };

  DiskControlModel(Settings& settings, std::function<void()> each_tick)
      : settings_(settings), each_tick_(std::move(each_tick)) {}

  const Observed& observed() const { return seen_; }

  DiskBudget Budget() const {
    return {.limit = Whole(settings_.limit),
            .drops = settings_.drops,
            .usage = usage_,
            .outside_after_snapshot = outside_after_snapshots_.front(),
            .kept = std::min(std::ranges::min(outside_after_snapshots_), usage_.outside),
            .evicts_in_steps = in_steps_};
  }

  void SetLimit(double limit) {
    settings_.limit = limit;
    next_watch_ms_ = 0;
  }

  // This is one iteration of DiskReclaim::Loop. It takes at least one tick.
  void Loop() {
    Tick();
    in_steps_ = EvictsInSteps(Budget());
    const DiskBudget budget = Budget();
    stepping_ = in_steps_ && budget.StepDue();
    if (stepping_) RunStep();
    if (!in_steps_ && RoundDue(budget)) RunRound();
    KeepUp();
  }

 private:
  struct Tables {
    double bytes = 0;
    double live = 0;
    double unmerged = 0;
    double linked = 0;   // The last checkpoint links so much of them.
    double linking = 0;  // The running snapshot does.
  };
  enum class Saving : uint8_t { kNo, kWriting, kPublishing };

  static uint64_t Whole(double bytes) { return static_cast<uint64_t>(std::max(bytes, 0.0)); }
  double Tier() const { return rows_.bytes + strings_.bytes; }
  double Live() const { return rows_.live + strings_.live; }
  double Keys() const { return Live() + unlanded_keys_; }
  double Files() const { return Tier() + spilled_ + output_ + log_ + replaced_; }
  double SpillFile() const {
    return std::min(std::max(settings_.memory, 8e6),
                    2 * static_cast<double>(Budget().TableBytes()));
  }

  void Tick() {
    seen_.now_ms += kTickMs;
    seen_.files = 0;
    Write();
    Save();
    if (seen_.now_ms >= next_watch_ms_) Watch();
    seen_.files = std::max(seen_.files, Files());
    seen_.live = Keys();
    each_tick_();
    seen_.live_before_deletion = 0;
  }

  // A command is admitted whole. Writers that add dirty data also wait for the landings.
  void Write() {
    const double allowed = std::ceil((bound_ - seen_.admitted) / settings_.command);
    const double bytes = std::min({settings_.offered, std::max(allowed, 0.0) * settings_.command,
                                   settings_.memory - dirty_ + settings_.landing_speed});
    if (bytes > 0 && seen_.admission != DiskAdmission::kRefused) {
      seen_.admitted += bytes;
      log_ += bytes;
      dirty_ += bytes;
      const double replaced = std::min(bytes * settings_.overwrites, Live());
      unlanded_keys_ += bytes;
      Kill(replaced);
      last_write_ms_ = seen_.now_ms;
    }
    Spill(std::max(dirty_ - settings_.memory, 0.0));
    if (spilled_ >= SpillFile() || seen_.now_ms - last_write_ms_ >= 1000) Land();
  }

  void Kill(double bytes) {
    if (bytes <= 0) return;
    const double share = bytes / Live();
    strings_.unmerged += share * (strings_.bytes - strings_.unmerged - tolerated_);
    strings_.live -= share * strings_.live;
    rows_.live -= share * rows_.live;
  }

  void Spill(double bytes) {
    dirty_ -= bytes;
    unsaved_ -= std::min(unsaved_, bytes);
    spilled_ += bytes;
  }

  // For a moment, the spill log and the table that is made of it both exist.
  void Land() {
    seen_.files = std::max(seen_.files, Files() + std::min(spilled_, SpillFile()));
    for (Tables* tables : {&rows_, &strings_}) {
      const double share = tables == &strings_ ? settings_.strings : 1 - settings_.strings;
      tables->bytes += spilled_ * share;
      tables->live += spilled_ * share;
      tables->unmerged += spilled_ * share;
    }
    newest_ += spilled_ * (1 - settings_.strings);
    unlanded_keys_ -= std::exchange(spilled_, 0);
  }

  void StartSave() {
    if (saving_ != Saving::kNo) return;
    saving_ = Saving::kWriting;
    unsaved_ = dirty_;
    saved_log_ = log_;
  }

  void Save() {
    if (saving_ == Saving::kWriting) {
      Spill(std::min({unsaved_, dirty_, settings_.landing_speed}));
      Land();
      if (std::min(unsaved_, dirty_) >= 1) return;
      for (Tables* tables : {&rows_, &strings_}) tables->linking = tables->bytes;
      saving_ = Saving::kPublishing;
      published_ms_ = seen_.now_ms + settings_.publishing_ms;
    }
    if (saving_ != Saving::kPublishing || seen_.now_ms < published_ms_) return;
    saving_ = Saving::kNo;
    for (Tables* tables : {&rows_, &strings_}) tables->linked = std::exchange(tables->linking, 0);
    log_ -= saved_log_;
    replaced_ = std::exchange(replaced_since_linking_, 0);
    ++seen_.snapshots;
    if (!in_round_) ++jobs_;
    Measure();
    std::ranges::rotate(outside_after_snapshots_, outside_after_snapshots_.end() - 1);
    outside_after_snapshots_.front() = Whole(replaced_ - std::exchange(strings_since_linking_, 0));
    if (std::exchange(save_is_scheduled_, false)) StartSave();
  }

  // The spill log counts as unmerged rows of the tier.
  void Measure() {
    const uint64_t pieces = Whole(strings_.bytes);
    const uint64_t unmerged_pieces = std::min(Whole(strings_.unmerged), pieces);
    usage_ = {.total = Whole(Files()),
              .tier = Whole(rows_.bytes + spilled_) + pieces,
              .unmerged = Whole(std::min(rows_.unmerged, rows_.bytes) + spilled_) + unmerged_pieces,
              .pieces = pieces,
              .unmerged_pieces = unmerged_pieces,
              .newest = Whole(newest_),
              .outside = Whole(log_ + replaced_),
              .pending = Whole(dirty_),
              .compacting = Whole(compacting_),
              .merge_speed = Whole(settings_.compaction_speed * 1000 / kTickMs),
              .admitted = Whole(seen_.admitted)};
  }

  void Watch() {
    const bool skips = skipped_ < 4 && seen_.admission == DiskAdmission::kOpen &&
                       Whole(seen_.admitted) - usage_.admitted < Budget().Allowance() / 8;
    skipped_ = skips ? skipped_ + 1 : 0;
    if (!skips) Measure();
    const DiskBudget budget = Budget();
    const WriterPacer::Time now{std::chrono::milliseconds(seen_.now_ms)};
    seen_.admission = budget.Admission();
    if (timeout_.Expired(seen_.admission, usage_, jobs_, now))
      seen_.admission = DiskAdmission::kRefused;
    bound_ =
        static_cast<double>(usage_.admitted + pacer_.Allowance(seen_.admission, budget.Allowance(),
                                                               usage_.admitted, now));
    if (budget.SnapshotDue(in_round_ || stepping_)) StartSave();
    const int64_t open_ms = last_write_ms_ == seen_.now_ms ? 20 : 100;
    next_watch_ms_ = seen_.now_ms + (seen_.admission == DiskAdmission::kOpen ? open_ms : 40);
  }

  uint64_t LiveBytes() const { return std::min(Whole(Keys() * bytes_per_key_), usage_.tier); }

  bool EvictsInSteps(const DiskBudget& budget) const { return budget.SuitsSteps(LiveBytes()); }

  bool RoundDue(const DiskBudget& budget) {
    const bool left_too_much = budget.drops && std::min(Whole(compacted_), usage_.tier) >
                                                   budget.Room() - budget.Room() / 8;
    if (budget.CompactionDue() || left_too_much) return true;
    if (!budget.Overfull() || seen_.now_ms < next_attempt_ms_) return false;
    next_attempt_ms_ = seen_.now_ms + 1000;
    const std::pair state(seen_.admitted, budget.limit);
    return std::exchange(attempted_, state) != state;
  }

  double MakeRoom(double wanted) {
    Measure();
    const DiskBudget budget = Budget();
    if (budget.RoomForCompaction() < Whole(wanted) &&
        usage_.outside > budget.kept + budget.TableBytes()) {
      while (saving_ != Saving::kNo) Tick();
      StartSave();
      for (const uint64_t before = seen_.snapshots; seen_.snapshots == before;) Tick();
    }
    return static_cast<double>(Budget().RoomForCompaction());
  }

  void AwaitSnapshots() {
    Measure();
    for (const uint64_t before = seen_.snapshots;
         seen_.snapshots < before + 2 && Budget().SnapshotDue(true); Tick())
      StartSave();
  }

  // The inputs are assumed to be linked by a checkpoint for as long as any table is.
  void Rewrite(Tables& tables, double input, double output) {
    compacting_ = &tables == &rows_ ? input : 0;  // The meter knows only RocksDB's jobs.
    for (; output_ < output; Tick())
      output_ = std::min(output_ + settings_.compaction_speed, output);
    compacting_ = output_ = 0;
    const double linked = std::min(input, tables.linked);
    const double linking = std::min(input, tables.linking);
    tables.linked -= linked;
    tables.linking -= linking;
    replaced_ += std::max(linked, linking);
    replaced_since_linking_ += linking;
    if (&tables == &strings_) strings_since_linking_ += linking;
    tables.bytes -= input - output;
  }

  // The oldest tables have twice the average share of dead strings. The job deletes `victims` of
  // the live ones, and the rows of their keys die as well.
  void CleanOldest(double victims) {
    const double dead = strings_.bytes - strings_.live;
    const double dead_share = std::min(2 * dead / strings_.bytes, 0.9);
    const double table = static_cast<double>(Budget().TableBytes());
    const double input =
        std::min(std::min(table, strings_.live) / (1 - dead_share), strings_.bytes);
    const double freed = std::min(dead, input * dead_share);
    const double deleted = dead_share > 0.5 ? 0 : (input - freed) * victims;
    if (deleted > 0) seen_.live_before_deletion = Keys();
    rows_.live -= rows_.live * deleted / strings_.live;
    strings_.live -= deleted;
    strings_.unmerged -= strings_.unmerged * input / strings_.bytes;
    tolerated_ -= std::min(tolerated_, freed);
    Rewrite(strings_, input, input - freed - deleted);
  }

  double Range() const { return static_cast<double>(Budget().RangeBytes()); }

  // The new tables are divided among the ranges, and then merged once more within these.
  void Drain() {
    for (double left = newest_; left >= 1;) {
      const double bytes = std::min(
          {left, 2 * Range(), std::max(MakeRoom(std::min(left, 2 * Range())), Range() / 2)});
      Rewrite(rows_, bytes, bytes);
      newest_ -= bytes;
      left -= bytes;
      MakeRoom(bytes);
      Rewrite(rows_, bytes, bytes);
    }
  }

  void KeepUp() {
    if (newest_ > Range() && Budget().NeedsSmallJobs(false)) Drain();
  }

  // The next ranges have twice the average share of dead rows. Listing their keys is twice as fast
  // as rewriting them.
  void CleanRows(double victims) {
    const double input = std::min(2 * Range(), rows_.bytes);
    const double dead = std::min(2 * (rows_.bytes - rows_.live) / rows_.bytes, 1.0) * input;
    const double freed = std::min(dead, rows_.bytes - rows_.live);
    const double deleted = (input - freed) * victims;
    if (deleted > 0) seen_.live_before_deletion = Keys();
    rows_.live -= deleted;
    const double ticks = deleted > 0 ? std::ceil(input / settings_.compaction_speed / 2) : 0;
    for (int tick = 0; tick < static_cast<int>(ticks); ++tick) Tick();
    Land();
    Drain();
    for (int range = 0; range < 2; ++range) {
      MakeRoom(input / 2);
      rows_.unmerged -= rows_.unmerged * std::min(input / rows_.bytes, 1.0);
      Rewrite(rows_, input / 2, (input - freed - deleted) / 2);
    }
  }

  // The step has sampled the sizes of the keys. The rows of a cache of strings are cleaned once in
  // a pass, when the keys of about half of them are gone.
  void RunStep() {
    Measure();
    if (!Budget().StepDue()) return;
    ++seen_.steps;
    bytes_per_key_ = 1;
    compacted_ = Keys();
    if (LiveBytes() > Budget().MostSteppedBytes()) return;
    const auto deletes = [this] { return LiveBytes() > Budget().LeastLiveBytes(); };
    if (settings_.strings == 0) return CleanRows(deletes() ? 0.45 : 0);
    if (rows_.bytes > 1.5 * rows_.live) CleanRows(0);
    CleanOldest(deletes() && strings_.live >= 0.875 * strings_.bytes ? 0.5 : 0);
  }

  void Drop() {
    const DiskBudget budget = Budget();
    const double share = EvictsInSteps(budget) ? 0 : budget.ShareToDrop(LiveBytes());
    if (share == 0) return;
    seen_.live_before_deletion = Keys();
    Land();
    // Listing the keys is eight times as fast as rewriting their data.
    const double ticks = std::ceil(Live() / settings_.compaction_speed / 8);
    const double each = share * Live() / ticks;
    for (int tick = 0; tick < static_cast<int>(ticks); ++tick) {
      Kill(std::min(each, Live()));
      Tick();
    }
  }

  void CompactRows(bool awaits_snapshots) {
    Drain();
    const double input = rows_.bytes - newest_;
    const double freed = std::min(rows_.bytes - rows_.live, input);
    const double unmerged = std::max(rows_.unmerged - newest_, 0.0);
    const double ranges = std::ceil(input / Range());
    for (int done = 0; done < static_cast<int>(ranges) && (unmerged >= 1 || freed >= 1); ++done) {
      MakeRoom(input / ranges);
      Rewrite(rows_, input / ranges, (input - freed) / ranges);
      rows_.unmerged -= unmerged / ranges;
      if (awaits_snapshots) AwaitSnapshots();
      KeepUp();
    }
  }

  void RunRound() {
    const int64_t started_ms = seen_.now_ms;
    in_round_ = true;
    Drop();
    Land();
    const double keys = Keys();
    const double strings = strings_.bytes;
    const double landed = seen_.admitted - dirty_;
    const bool rewrites_little = Budget().CleansSteadily();
    double excess = strings - strings_.live - (settings_.drops ? 0.125 : 0.015) * strings;
    CompactRows(!rewrites_little);
    while (excess >= 1) {
      const double dead = strings_.bytes - strings_.live;
      excess -= static_cast<double>(Budget().TableBytes()) * 2 * dead / strings_.bytes;
      CleanOldest(0);
      if (!rewrites_little) AwaitSnapshots();
      MakeRoom(static_cast<double>(Budget().TableBytes()));
      if (strings_.live > (settings_.drops ? 0.875 : 0.985) * strings_.bytes) break;
    }
    // Only the tables that have landed during the round stay unsettled.
    const double newer = (seen_.admitted - dirty_ - spilled_ - landed) * settings_.strings;
    strings_.unmerged = std::clamp(newer, 0.0, strings_.bytes);
    tolerated_ = std::min(strings_.bytes - strings_.live, strings_.bytes - strings_.unmerged);
    compacted_ = Tier() - rows_.unmerged - strings_.unmerged - tolerated_;
    bytes_per_key_ = keys > 0 ? compacted_ / keys : 0;
    in_round_ = false;
    ++seen_.rounds;
    ++jobs_;
    Measure();
    next_attempt_ms_ =
        seen_.now_ms + std::clamp<int64_t>(4 * (seen_.now_ms - started_ms), 1000, 60'000);
    if (usage_.total <= Budget().limit) return;
    save_is_scheduled_ = saving_ != Saving::kNo;
    StartSave();
  }

  Settings& settings_;
  const std::function<void()> each_tick_;
  Observed seen_;

  Tables rows_;
  Tables strings_;
  double tolerated_ = 0;  // These strings were dead when their tables were settled.
  double dirty_ = 0;
  double spilled_ = 0;
  double newest_ = 0;         // These rows are in level 0.
  double unlanded_keys_ = 0;  // Keys are counted by their bytes.
  double log_ = 0;
  double replaced_ = 0;  // Only checkpoints link these tables.
  double compacting_ = 0;
  double output_ = 0;
  int64_t last_write_ms_ = 0;

  Saving saving_ = Saving::kNo;
  bool save_is_scheduled_ = false;
  double unsaved_ = 0;
  double saved_log_ = 0;
  double replaced_since_linking_ = 0;
  double strings_since_linking_ = 0;  // This part of it was in piece tables.
  int64_t published_ms_ = 0;

  DiskUsage usage_;
  std::array<uint64_t, 4> outside_after_snapshots_ = {};
  WriterPacer pacer_;
  HoldTimeout timeout_;
  double bound_ = 0;
  uint64_t jobs_ = 0;
  int skipped_ = 0;
  int64_t next_watch_ms_ = 0;

  bool in_round_ = false;
  bool in_steps_ = false;
  bool stepping_ = false;
  double compacted_ = 0;
  double bytes_per_key_ = 0;
  int64_t next_attempt_ms_ = 0;
  std::pair<double, uint64_t> attempted_;
};

}  // namespace holdfast
