#include "engine/persistence/replay/replay_meter.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "engine/commands/spec/command_spec.h"
#include "engine/core/core.h"
#include "engine/keyspace/shard_residency.h"
#include "engine/tier/cold_tier.h"

namespace holdfast {
namespace {

// The estimate already covers this much for each command, through its bytes and its changes.
constexpr uint64_t kOrdinaryCallNs = 5'000;
// This much can be due to a thread that lost the processor in the middle of a command.
constexpr uint64_t kSchedulingNoiseNs = 50'000'000;

// Whether the command's time can depend on the size of stored values, and not only on its
// arguments. The commands inside a transaction or a script are counted on their own.
bool MayReplaySlowly(const commands::CommandEntry& entry) {
  if (!entry.Has(commands::kWrite) || entry.Has(commands::kFast)) return false;
  if (entry.one_key) return entry.spec->keys[0].need != keyspace::Need::kNothing;
  return commands::NamesKeys(entry.spec->locking);
}

}  // namespace

ReplayMeter::Reading ReplayMeter::Read(const ColdTier* tier) const {
  Reading reading;
  if (tier == nullptr) return reading;
  reading.loaded_bytes = tier->BytesRead();
  const ColdTier::Work work = tier->WorkDone();
  reading.spilled_bytes = work.spilled_bytes;
  reading.dropped_bytes = work.dropped_bytes;
  for (const commands::CommandEntry* entry : core_.table().entries()) {
    if (!MayReplaySlowly(*entry)) continue;
    const auto totals = core_.statistics().SumCommand(entry->index);
    reading.commands.resize(std::max<size_t>(reading.commands.size(), entry->index + size_t{1}));
    reading.commands[entry->index] = {.calls = totals.calls, .nanoseconds = totals.nanoseconds};
  }
  return reading;
}

void ReplayMeter::Restart(Reading reading) { at_cut_ = std::move(reading); }

LogLength ReplayMeter::SinceCut(const ColdTier* tier) const {
  LogLength length;
  if (tier == nullptr) return length;
  uint64_t needed_bytes = 0;
  for (const keyspace::Shard& shard : core_.keyspace().shards()) {
    length.cold_keys += shard.residency->needed();
    needed_bytes += shard.residency->needed_bytes();
  }
  length.disk_wait_ns =
      static_cast<uint64_t>(tier->DiskWaitNsPerKey() * static_cast<double>(length.cold_keys));
  const Reading now = Read(tier);
  // Commands that are not logged load values too, and a replay does not repeat those loads.
  length.loaded_bytes = std::min(needed_bytes, now.loaded_bytes - at_cut_.loaded_bytes);
  length.resident_bytes = needed_bytes - length.loaded_bytes;
  length.spilled_bytes = now.spilled_bytes - at_cut_.spilled_bytes;
  length.dropped_bytes = now.dropped_bytes - at_cut_.dropped_bytes;
  uint64_t slow_ns = 0;
  for (size_t i = 0; i < now.commands.size(); ++i) {
    Reading::Command since = now.commands[i];
    const Reading::Command cut =
        i < at_cut_.commands.size() ? at_cut_.commands[i] : Reading::Command();
    // CONFIG RESETSTAT starts the counters again.
    if (since.calls >= cut.calls && since.nanoseconds >= cut.nanoseconds)
      since = {.calls = since.calls - cut.calls,
               .nanoseconds = since.nanoseconds - cut.nanoseconds};
    slow_ns += since.nanoseconds - std::min(since.nanoseconds, since.calls * kOrdinaryCallNs);
  }
  length.slow_commands_ns = slow_ns - std::min(slow_ns, kSchedulingNoiseNs);
  return length;
}

}  // namespace holdfast
