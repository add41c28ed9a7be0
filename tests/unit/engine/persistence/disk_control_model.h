// A discrete-time model of a store with `max-disk` or a small volume. The real DiskLedger,
// ReservePlan and WriterPacer make the decisions. The functions that ask them have the
// names of those in DiskLimit, DiskReclaim and SteadyEvictor, and have to follow changes to these.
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

#include "engine/persistence/disk/disk_ledger.h"
#include "engine/persistence/disk/writer_pacer.h"

namespace holdfast {

class DiskControlModel {
 public:
  static constexpr int64_t kTickMs = 20;

  // Sizes are in bytes, and speeds are in bytes per tick. `each_tick` may change the load.
  struct Settings {
    double limit = 0;   // This is `max-disk`, or 0.
    double volume = 0;  // This much of it is not taken by other programs.
    double offered = 0;
    double deleted = 0;     // Clients want to delete so much.
    double overwrites = 0;  // This share of the writes replaces data.
    bool drops = false;
    bool keeps_history = false;
    double wanted_dump = 0;  // An RDB file grows to this size, if it may.
    double strings = 0;      // This share of the data is in separate strings.
    double memory = 0;       // Dirty data beyond this is spilled.
    double command = 0;
    double landing_speed = 0;
    double compaction_speed = 0;
    int64_t publishing_ms = 0;  // A snapshot takes so long after it has linked the tables.
  };
  struct Observed {
    int64_t now_ms = 0;
    double files = 0;  // This is their peak within the tick, with the history.
    double history = 0;
    double dump = 0;
    double free = 0;  // It is negative if a write has found no space.
    double live = 0;
    double admitted = 0;
    double live_before_deletion = 0;  // It is 0 unless a deletion has begun in this tick.
    uint64_t snapshots = 0;
    uint64_t steps = 0;
    DiskAdmission admission = DiskAdmission::kOpen;
  };

  DiskControlModel(Settings& settings, std::function<void()> each_tick)
      : settings_(settings), each_tick_(std::move(each_tick)) {}

  void Open() { Measure(); }

  const Observed& observed() const { return seen_; }

  DiskLedger::Inputs Inputs() const {
    return {.max_disk = Whole(settings_.limit),
            .drops = settings_.drops,
            .usage = usage_,
            .outside_after_snapshot = outside_after_snapshots_.front(),
            .kept = std::min(std::ranges::min(outside_after_snapshots_), usage_.outside),
            .claimed = Whole(claimed_)};
  }
  DiskLedger Ledger() const { return DiskLedger(Inputs()); }

  void SetLimit(double limit) {
    settings_.limit = limit;
    next_watch_ms_ = 0;
  }

  // This is one iteration of DiskReclaim::Loop. It takes at least one tick.
  void Loop() {
    Tick();
    const DiskLedger ledger = Ledger();
    if (!ledger.HasLimit()) return;
    const bool is_thorough = ThoroughPassDue(ledger);
    stepping_ = is_thorough || ledger.StepDue(/*may_drop=*/true);
    if (is_thorough) RunThoroughPass();
    if (stepping_) RunStep(/*is_thorough=*/false);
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
  double Free() const { return settings_.volume - Files() - reserve_ - seen_.history - seen_.dump; }
  double Table() const { return static_cast<double>(Ledger().TableBytes()); }
  double SpillFile() const {
    return std::min({std::max(settings_.memory, 8e6), 2 * Table(), std::max(Free(), 16e6) / 16});
  }

  void Tick() {
    seen_.now_ms += kTickMs;
    seen_.files = 0;
    Write();
    const bool has_deleted = Delete();
    WriteDump();
    Save();
    if (seen_.now_ms >= next_watch_ms_) Watch();
    seen_.files = std::max(seen_.files, Files() + seen_.history);
    // Only snapshots, some steps and deletions get the space of the reserve. The log waits for the
    // room that they have taken, which the model treats as a short extension of their work.
    if (saving_ != Saving::kNo || uses_reserve_ || has_deleted) work_ends_ms_ = seen_.now_ms + 100;
    if (seen_.now_ms <= work_ends_ms_) reserve_ = std::clamp(reserve_ + Free(), 0.0, reserve_);
    seen_.free = Free();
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

  // A deletion is logged, and its tombstone takes as much again.
  bool Delete() {
    constexpr double kLoggedShare = 0.1;
    if (Live() < 10) settings_.deleted = 0;  // Only data that has landed can be deleted here.
    const double logged = std::min({kLoggedShare * std::min(settings_.deleted, Live()),
                                    deletion_bound_ - seen_.admitted, deletion_burst_});
    if (logged < 1 || holds_deletions_) return false;
    if (Ledger().ForDeletionsOnVolume() < (uint64_t{512} << 20)) seen_.admitted += logged;
    deleted_ += logged;
    deletion_burst_ -= logged;
    log_ += logged;
    rows_.bytes += logged;
    rows_.unmerged += logged;
    newest_ += logged;
    settings_.deleted -= logged / kLoggedShare;
    Kill(logged / kLoggedShare);
    last_write_ms_ = seen_.now_ms;
    return true;
  }

  // This is FileBesideStore. A file that is refused is removed.
  void WriteDump() {
    const double bytes = std::min(settings_.wanted_dump - seen_.dump, settings_.landing_speed);
    if (bytes > dump_grant_) {
      Measure();
      const auto room = static_cast<double>(Ledger().ForOtherFiles());
      dump_grant_ = std::max(room / 2, bytes);
      if (room < bytes) settings_.wanted_dump = dump_grant_ = 0;
    }
    dump_grant_ -= std::max(bytes, 0.0);
    seen_.dump = std::min(seen_.dump + std::max(bytes, 0.0), settings_.wanted_dump);
    if (seen_.dump == 0) dump_grant_ = 0;
  }

  void Kill(double bytes) {
    if (bytes <= 0) return;
    const double share = bytes / Live();
    strings_.unmerged += share * (strings_.bytes - strings_.unmerged);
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
    seen_.files = std::max(seen_.files, Files() + seen_.history + std::min(spilled_, SpillFile()));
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
    if (settings_.keeps_history) seen_.history += saved_log_;
    replaced_ = std::exchange(replaced_since_linking_, 0);
    ++seen_.snapshots;
    Measure();
    std::ranges::rotate(outside_after_snapshots_, outside_after_snapshots_.end() - 1);
    outside_after_snapshots_.front() = Whole(replaced_ - std::exchange(strings_since_linking_, 0));
    next_watch_ms_ = 0;
    if (std::exchange(save_is_scheduled_, false)) StartSave();
  }

  // The spill log counts as unmerged rows of the tier.
  void Measure() {
    const uint64_t pieces = Whole(strings_.bytes);
    const uint64_t unmerged_pieces = std::min(Whole(strings_.unmerged), pieces);
    usage_ = {.total = Whole(Files()),
              .tier = Whole(rows_.bytes + spilled_) + pieces,
              .unmerged = Whole(std::min(rows_.unmerged, rows_.bytes) + spilled_) + unmerged_pieces,
              .newest = Whole(newest_),
              .outside = Whole(log_ + replaced_),
              .pending = Whole(dirty_),
              .spilled = Whole(spilled_),
              .compacting = Whole(compacting_),
              .merge_speed = Whole(settings_.compaction_speed * 1000 / kTickMs),
              .admitted = Whole(seen_.admitted),
              .free = Whole(Free()),
              .reserve = Whole(reserve_)};
    seen_.history = std::min(seen_.history, static_cast<double>(Ledger().ForHistory()));
    usage_.history = Whole(seen_.history);
    usage_.free = Whole(Free());
    if (!uses_reserve_ && saving_ == Saving::kNo) {
      const auto target = static_cast<double>(ReservePlan{usage_}.ReserveTarget());
      reserve_ = std::min(target, reserve_ + std::max(Free(), 0.0));
    }
    usage_.reserve = Whole(reserve_);
    usage_.free = Whole(Free());
  }

  void Watch() {
    const bool skips = skipped_ < 4 && seen_.admission == DiskAdmission::kOpen &&
                       Ledger().limit() == Whole(settings_.limit) && deleted_ == seen_deleted_ &&
                       Whole(seen_.admitted) - usage_.admitted < Ledger().ForWriters().bytes / 8;
    skipped_ = skips ? skipped_ + 1 : 0;
    seen_deleted_ = deleted_;
    if (!skips) Measure();
    const DiskLedger ledger = Ledger();
    const WriterPacer::Time now{std::chrono::milliseconds(seen_.now_ms)};
    const DiskLedger::WriteGrant grant = ledger.ForWriters();
    seen_.admission = grant.admission;
    if (pacer_.HasTimedOut(seen_.admission, usage_, now)) seen_.admission = DiskAdmission::kRefused;
    bound_ = static_cast<double>(usage_.admitted) +
             static_cast<double>(pacer_.Allowance(seen_.admission, grant.bytes, usage_.admitted,
                                                  now, grant.largest_step));
    deletion_bound_ = bound_ + static_cast<double>(ledger.ForDeletionsOnVolume());
    deletion_burst_ = static_cast<double>(ledger.ForDeletions());
    holds_deletions_ = (uses_reserve_ || saving_ != Saving::kNo) && ledger.DeletionsMustWait();
    if (ledger.SnapshotDue(stepping_)) StartSave();
    const int64_t open_ms = last_write_ms_ == seen_.now_ms ? 20 : 100;
    next_watch_ms_ =
        seen_.now_ms + (seen_.admission == DiskAdmission::kOpen ? open_ms : pacer_.pause().count());
  }

  bool ThoroughPassDue(const DiskLedger& ledger) {
    if (!ledger.IsOverfull() || ledger.drops() || seen_.now_ms < next_attempt_ms_) return false;
    next_attempt_ms_ = seen_.now_ms + 1000;
    const std::pair state(seen_.admitted + deleted_, Whole(settings_.limit));
    return std::exchange(attempted_, state) != state;
  }

  void Snapshot() {
    while (saving_ != Saving::kNo) Tick();
    StartSave();
    for (const uint64_t before = seen_.snapshots; seen_.snapshots == before;) Tick();
  }

  uint64_t RoomForJob() const {
    return std::min(Ledger().ForJob(), uses_reserve_ ? UINT64_MAX : Ledger().ForJobBesideReserve());
  }

  double MakeRoom(double wanted, bool may_use_reserve = true) {
    Measure();
    if (RoomForJob() < Whole(wanted) || Ledger().SnapshotPrecedesJobs()) {
      claimed_ = wanted;
      if (Ledger().SnapshotFreesSpace()) Snapshot();
      claimed_ = 0;
      if (may_use_reserve && Ledger().ForJobBesideReserve() < Whole(wanted)) uses_reserve_ = true;
    }
    return static_cast<double>(RoomForJob());
  }

  // The inputs are assumed to be linked by a checkpoint for as long as any table is.
  void Rewrite(Tables& tables, double input, double output) {
    compacting_ = &tables == &rows_ ? input : output;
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

  // The oldest tables have twice the average share of dead and of unmerged strings. The job deletes
  // `victims` of the live ones, and the rows of their keys die as well. Returns what it has taken.
  double CleanOldest(double victims, bool is_thorough) {
    if (const double bytes = strings_.bytes; strings_.live < 1) {
      strings_.unmerged = 0;
      Rewrite(strings_, bytes, 0);
      return bytes;
    }
    const double dead = strings_.bytes - strings_.live;
    const double factor = is_thorough ? strings_.bytes / std::max(untaken_strings_, 1.0) : 2;
    const double dead_share = std::min(factor * dead / strings_.bytes, 0.9);
    const double input =
        std::min(std::min(Table(), strings_.live) / (1 - dead_share), strings_.bytes);
    const double freed = std::min(dead, input * dead_share);
    const double deleted = dead_share > 0.5 ? 0 : (input - freed) * victims;
    if (deleted > 0) seen_.live_before_deletion = Keys();
    if (deleted > 0) rows_.live -= rows_.live * deleted / strings_.live;
    strings_.live -= deleted;
    strings_.unmerged -= strings_.unmerged * std::min(factor * input / strings_.bytes, 1.0);
    if (freed + deleted < 0.03 * input) {
      Tick();
      return input;
    }
    Rewrite(strings_, input, input - freed - deleted);
    return input;
  }

  double Range() const { return static_cast<double>(Ledger().RangeBytes()); }

  // The new tables are divided among the ranges, and then merged once more within these. The
  // upkeep gives up if it lacks room.
  void Drain(bool is_upkeep) {
    for (double left = newest_; left >= 1;) {
      const double wanted = std::min(left, Range());
      const double room = MakeRoom(wanted, !is_upkeep);
      if (is_upkeep && room < wanted) return;
      const double bytes = std::min({left, 2 * Range(), std::max(room, Range() / 2)});
      Rewrite(rows_, bytes, bytes);
      newest_ -= bytes;
      left -= bytes;
      for (double unpushed = bytes; unpushed > 0;) {
        const double part = std::min(unpushed, Range() / 2);
        unpushed -= part;
        if (MakeRoom(part, !is_upkeep) < part && is_upkeep) return;
        Rewrite(rows_, part, part);
      }
    }
  }

  void KeepUp() {
    if (newest_ > Range() && Ledger().NeedsSmallJobs(false)) Drain(/*is_upkeep=*/true);
  }

  // The next ranges have twice the average share of dead rows. Listing their keys is twice as fast
  // as rewriting them. Returns what it has taken.
  double CleanRows(double victims, bool is_thorough) {
    const double input = std::min(2 * Range(), rows_.bytes);
    const double factor = is_thorough ? rows_.bytes / std::max(untaken_rows_, 1.0) : 2;
    const double share = std::min(factor * input / (rows_.bytes + 1), 1.0);
    const double freed = std::min(share * (rows_.bytes - rows_.live), input);
    const double deleted = (input - freed) * victims;
    if (deleted > 0) seen_.live_before_deletion = Keys();
    rows_.live -= deleted;
    const double ticks = deleted > 0 ? std::ceil(input / settings_.compaction_speed / 2) : 0;
    for (int tick = 0; tick < static_cast<int>(ticks); ++tick) Tick();
    Land();
    Drain(/*is_upkeep=*/false);
    const double merged = share * std::max(rows_.unmerged - newest_, 0.0);
    for (int range = 0; range < 2; ++range) {
      MakeRoom(input / 2);
      rows_.unmerged -= merged / 2;
      Rewrite(rows_, input / 2, (input - freed - deleted) / 2);
    }
    return input;
  }

  // The sample of a step is exact here. Rows and strings make their passes at the same pace.
  void RunStep(bool is_thorough) {
    Measure();
    if (!is_thorough && !Ledger().StepDue(/*may_drop=*/true)) return;
    ++seen_.steps;
    if (Ledger().LacksVolume()) uses_reserve_ = true;
    if (strings_.bytes >= 1) MakeRoom(std::min(strings_.bytes, Range() / 2));
    const DiskLedger ledger = Ledger();
    const auto least = static_cast<double>(ledger.LeastLiveBytes());
    const double live = std::min(Keys(), Tier() + spilled_);
    const bool deletes = ledger.drops() && live > least;
    const double excess = deletes ? 1 - least / live : 0;
    const bool has_strings = is_thorough ? untaken_strings_ >= 1 : strings_.bytes >= 1;
    if (!has_strings || (lag_of_rows_ > 0 && (!is_thorough || untaken_rows_ >= 1))) {
      const double bytes = rows_.bytes + 1;
      const double taken =
          CleanRows(deletes && strings_.bytes < 1 ? std::max(0.45, excess) : 0, is_thorough);
      lag_of_rows_ = has_strings ? lag_of_rows_ - taken / bytes : 0;
      untaken_rows_ -= taken + 1;
    } else {
      const double bytes = strings_.bytes;
      const bool is_wasteful = strings_.live < 0.875 * bytes;
      const double taken =
          CleanOldest(deletes && !is_wasteful ? std::max(0.5, excess) : 0, is_thorough);
      lag_of_rows_ += taken / bytes;
      untaken_strings_ -= taken;
    }
    uses_reserve_ = is_thorough;
  }

  void RunThoroughPass() {
    const int64_t started_ms = seen_.now_ms;
    const bool takes_snapshots = Ledger().IsStuck();
    uses_reserve_ = true;
    if (takes_snapshots && log_ > 0) Snapshot();
    Land();
    untaken_rows_ = rows_.bytes;
    untaken_strings_ = strings_.bytes;
    while (untaken_rows_ >= 1 || untaken_strings_ >= 1) RunStep(/*is_thorough=*/true);
    if (takes_snapshots) Snapshot();
    uses_reserve_ = false;
    Measure();
    const int64_t longest_ms = Ledger().LacksVolume() ? 2000 : 60'000;
    next_attempt_ms_ =
        seen_.now_ms + std::clamp<int64_t>(4 * (seen_.now_ms - started_ms), 1000, longest_ms);
    if (!Ledger().ExceedsOwnLimit()) return;
    save_is_scheduled_ = saving_ != Saving::kNo;
    StartSave();
  }

  Settings& settings_;
  const std::function<void()> each_tick_;
  Observed seen_;

  Tables rows_;
  Tables strings_;
  double dirty_ = 0;
  double spilled_ = 0;
  double newest_ = 0;         // These rows are in level 0.
  double unlanded_keys_ = 0;  // Keys are counted by their bytes.
  double log_ = 0;
  double replaced_ = 0;  // Only checkpoints link these tables.
  double compacting_ = 0;
  double claimed_ = 0;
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
  double bound_ = 0;
  double deleted_ = 0;
  double seen_deleted_ = 0;
  double deletion_bound_ = 0;
  double deletion_burst_ = 0;
  bool holds_deletions_ = false;
  double reserve_ = 0;
  int64_t work_ends_ms_ = 0;
  double dump_grant_ = 0;
  int skipped_ = 0;
  int64_t next_watch_ms_ = 0;

  bool uses_reserve_ = false;
  bool stepping_ = false;
  double lag_of_rows_ = 0;
  // A thorough pass has yet to take so much.
  double untaken_rows_ = 0;
  double untaken_strings_ = 0;
  int64_t next_attempt_ms_ = 0;
  std::pair<double, uint64_t> attempted_;
};

}  // namespace holdfast
