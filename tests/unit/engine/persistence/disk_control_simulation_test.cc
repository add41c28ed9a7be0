// Drives the control of disk space with seeded loads, and checks the promises of resources.md,
// "Disk space", after every tick. HOLDFAST_SEED chooses the first seed.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <deque>
#include <string>

#include "engine/persistence/disk/disk_ledger.h"
#include "holdfast/random.h"
#include "tests/sim/test_seed.h"
#include "tests/sim/test_size.h"
#include "tests/unit/engine/persistence/disk_control_model.h"

namespace holdfast {
namespace {

class DiskControlRun {
 public:
  explicit DiskControlRun(uint64_t seed) : random_(seed), model_(settings_, [this] { Tick(); }) {
    first_limit_ = Between(100e6, 3000e6);
    has_small_volume_ = random_.Below(3) == 0;
    settings_.limit = has_small_volume_ ? 0 : first_limit_;
    settings_.volume = first_volume_ = first_limit_ * (has_small_volume_ ? 1.2 : Between(2, 20));
    settings_.drops = random_.Below(2) != 0;
    settings_.keeps_history = random_.Below(2) != 0;
    settings_.strings = random_.Below(2) != 0 ? Between(0.9, 0.99) : 0;
    settings_.memory = first_limit_ * Between(0.01, 0.12);
    settings_.command = Between(1e3, 256e3);
    settings_.landing_speed = Speed(0.2, 1);
    settings_.compaction_speed = Speed(0.08, 0.8);
    settings_.publishing_ms = static_cast<int64_t>(Between(20, 400));
    most_overwrites_ = random_.Below(2) != 0 ? 1 : 0.05;
    changes_limit_ = random_.Below(3) == 0;
    model_.Open();
  }

  // Returns the first broken promise with the states before it, or nothing.
  std::string Run() {
    while (failure_.empty() && model_.observed().now_ms < kEndMs) {
      model_.Loop();
      // A new limit applies once the work that was planned before it has ended, and the files
      // have met it together with what is still to be written.
      if (model_.observed().now_ms > changed_ms_ + 1000 &&
          model_.observed().files + settings_.memory <= Limit())
        limit_is_new_ = false;
    }
    return failure_;
  }

 private:
  static constexpr int64_t kLoadEndsMs = 100'000;
  // A store whose data does not fit may pause for a minute before its last pass.
  static constexpr int64_t kRestBeginsMs = 235'000;
  static constexpr int64_t kEndMs = 240'000;

  struct State {
    DiskControlModel::Observed seen;
    DiskLedger ledger;
  };

  // Each order of magnitude is equally likely.
  double Between(double least, double most) {
    return least * std::pow(most / least, static_cast<double>(random_.Below(1001)) / 1000);
  }
  // The arguments are multiples of the first limit per second.
  double Speed(double least, double most) {
    return first_limit_ * Between(least, most) * DiskControlModel::kTickMs / 1000;
  }

  // Neither the history nor an RDB file may cost keys or writes, so this is the limit without them.
  double Limit() const {
    DiskLedger::Inputs inputs = model_.Inputs();
    inputs.usage.free += static_cast<uint64_t>(model_.observed().history + model_.observed().dump);
    return static_cast<double>(DiskLedger(inputs).LimitOrZero());
  }

  void Tick() {
    const State state{model_.observed(), model_.Ledger()};
    if (state.seen.now_ms % 200 == 0) history_.push_back(state);
    if (history_.size() > 16) history_.pop_front();
    CheckSpace(state);
    CheckFullCache(state.seen);
    CheckWriters(state);
    CheckRest(state);
    previous_ = state.seen;
    if (state.seen.now_ms >= next_phase_ms_) BeginPhase(state.seen.now_ms);
    if (state.seen.now_ms >= kLoadEndsMs) settings_.offered = settings_.wanted_dump = 0;
  }

  void BeginPhase(int64_t now_ms) {
    if (now_ms >= kLoadEndsMs) return;
    next_phase_ms_ = now_ms + static_cast<int64_t>(Between(500, 15'000));
    const uint64_t kind = random_.Below(5);
    settings_.offered = kind == 0 ? 0 : kind <= 2 ? Speed(0.005, 0.1) : Speed(0.1, 2);
    settings_.offered = std::min(settings_.offered, 2e9 * DiskControlModel::kTickMs / 1000);
    settings_.overwrites = most_overwrites_ * static_cast<double>(random_.Below(5)) / 4;
    // Only a cache asks for the room of an RDB file. Writers that go on could outgrow any room.
    const bool dumps = settings_.drops && settings_.offered == 0;
    settings_.wanted_dump = dumps ? settings_.volume : 0;
    if (!settings_.drops && random_.Below(4) == 0) {
      settings_.deleted = model_.observed().live * Between(0.2, 0.9);
      deleted_ms_ = now_ms;
    }
    if (!changes_limit_ || random_.Below(6) != 0) return;
    if (has_small_volume_) {
      // Another program takes all that is free, or removes its files.
      const double taken =
          std::clamp(model_.observed().free, 0.0, settings_.volume - first_limit_ / 2);
      settings_.volume = random_.Below(2) != 0 ? settings_.volume - taken : first_volume_;
    } else {
      model_.SetLimit(first_limit_ * Between(0.6, 1.5));
    }
    limit_is_new_ = true;
    changed_ms_ = now_ms;
    full_ticks_ = sum_of_full_shares_ = 0;
  }

  void CheckSpace(const State& state) {
    const DiskControlModel::Observed& seen = state.seen;
    const double limit = Limit();
    // A store that may not delete keys needs more room than that for much live data.
    most_staying_ = settings_.drops ? 0 : std::max(most_staying_, std::min(seen.live, limit));
    const double bound = std::max(1.045 * limit + 5e6, 1.25 * most_staying_);
    Require(limit_is_new_ || has_small_volume_ || seen.files <= bound,
            "The files exceed their bound.");
    Require(seen.free >= -1 || settings_.volume < first_volume_, "A write finds no space.");
    Require(settings_.drops || limit_is_new_ || seen.live <= 1.01 * limit,
            "The live data exceeds the limit.");
    if (seen.live_before_deletion > 0) {
      Require(settings_.drops, "A key is deleted under the policy refuse.");
      const uint64_t room = state.ledger.TierCapacity(static_cast<uint64_t>(limit));
      Require(seen.live_before_deletion >= 0.7 * static_cast<double>(room),
              "A key is deleted although the live data fits well.");
    }
  }

  // Overwritten values take a part of the room, so the promise holds only if they are rare. It is
  // about the average, because each step frees a few percent at once.
  void CheckFullCache(const DiskControlModel::Observed& seen) {
    if (!settings_.drops || most_overwrites_ == 1 || limit_is_new_) return;
    const double share = seen.live / Limit();
    if (seen.now_ms > kLoadEndsMs || (full_ticks_ == 0 && share < 0.85)) return;
    ++full_ticks_;
    sum_of_full_shares_ += share;
    Require(share >= 0.68, "A full cache loses too much at once.");
    Require(seen.now_ms < kLoadEndsMs || sum_of_full_shares_ >= 0.77 * full_ticks_,
            "A full cache keeps less than 77% of the limit on average.");
  }

  void CheckWriters(const State& state) {
    const DiskControlModel::Observed& seen = state.seen;
    const bool is_refused = seen.admission == DiskAdmission::kRefused;
    Require(!is_refused || !settings_.drops, "A cache refuses writes.");
    // A pass shows what the deletions have freed.
    const double pass_ms = first_limit_ / settings_.compaction_speed * DiskControlModel::kTickMs;
    const double longest_ms =
        10'000 + 3 * pass_ms + 64.0 * static_cast<double>(settings_.publishing_ms);
    if (settings_.deleted >= 10) deleted_ms_ = seen.now_ms;
    Require(!is_refused || limit_is_new_ || seen.live > 0.85 * Limit() ||
                static_cast<double>(seen.now_ms - deleted_ms_) < 60'000 + longest_ms,
            "Writes are refused although the live data fits well.");
    if (is_refused || settings_.offered == 0 || limit_is_new_ || seen.admitted > previous_.admitted)
      advanced_ms_ = seen.now_ms;
    const auto waited_ms = static_cast<double>(seen.now_ms - advanced_ms_);
    // Near the limit of its data, a store may need two passes to see whether a write still fits.
    Require(waited_ms <= longest_ms, "The writers do not advance.");
    const bool has_room = settings_.drops || most_staying_ < 0.88 * Limit();
    Require(!has_room || changes_limit_ || waited_ms <= 1100, "A writer waits for over a second.");
  }

  void CheckRest(const State& state) {
    const DiskControlModel::Observed& seen = state.seen;
    if (seen.now_ms < kRestBeginsMs) return;
    Require(seen.snapshots == previous_.snapshots && seen.steps == previous_.steps &&
                seen.files == previous_.files,
            "An idle store does not come to rest.");
    const bool fits = settings_.drops || seen.live <= 0.95 * Limit();
    Require(!fits || seen.files <= Limit(), "An idle store stays above its limit.");
    Require(!fits || seen.admission < DiskAdmission::kHeld, "An idle store accepts no writes.");
    Require(settings_.deleted < 10 || seen.live < 10, "A deletion waits for ever.");
  }

  void Require(bool holds, const char* otherwise) {
    if (holds || !failure_.empty()) return;
    const DiskControlModel::Settings& s = settings_;
    failure_ = fmt::format(
        "{}\ndrops {}, strings {:.2f}, overwrites {:.2f}, memory {:.2f}, volume {:.2f}. "
        "Sizes are in percent of the limit.\n",
        otherwise, s.drops, s.strings, s.overwrites, s.memory / Limit(), s.volume / Limit());
    history_.push_back({model_.observed(), model_.Ledger()});
    for (const auto& [seen, ledger] : history_) {
      const uint64_t limit = ledger.LimitOrZero();
      const auto percent = [limit](auto bytes) {
        return 100 * static_cast<double>(bytes) / static_cast<double>(limit);
      };
      const DiskUsage& usage = ledger.usage();
      failure_ += fmt::format(
          "{} ms: limit {} MB, files {:.1f}, free {:.1f}, live {:.1f}, tier {:.1f}, "
          "unmerged {:.1f}, outside {:.1f}, pending {:.1f}, job {:.1f}, admission {}, "
          "snapshots {}, steps {}\n",
          seen.now_ms, limit / 1'000'000, percent(seen.files), percent(seen.free),
          percent(seen.live), percent(usage.tier), percent(usage.unmerged), percent(usage.outside),
          percent(usage.pending), percent(usage.compacting), static_cast<int>(seen.admission),
          seen.snapshots, seen.steps);
    }
  }

  SeededRandom random_;
  DiskControlModel::Settings settings_;
  DiskControlModel model_;
  double first_limit_ = 0;
  double first_volume_ = 0;
  bool has_small_volume_ = false;
  double most_overwrites_ = 0;
  bool changes_limit_ = false;
  int64_t next_phase_ms_ = 0;

  DiskControlModel::Observed previous_;
  bool limit_is_new_ = false;
  int64_t changed_ms_ = 0;
  double most_staying_ = 0;
  double full_ticks_ = 0;
  double sum_of_full_shares_ = 0;
  int64_t advanced_ms_ = 0;
  int64_t deleted_ms_ = INT32_MIN;
  std::deque<State> history_;
  std::string failure_;
};

TEST(DiskControlSimulation, KeepsThePromisesOfTheManual) {
  const uint64_t seeds = TestRounds(uint64_t{100});
  for (uint64_t seed = TestSeed(); seed < TestSeed() + seeds; ++seed) {
    const std::string failure = DiskControlRun(seed).Run();
    EXPECT_TRUE(failure.empty()) << "HOLDFAST_SEED=" << seed << ": " << failure;
  }
}

}  // namespace
}  // namespace holdfast
