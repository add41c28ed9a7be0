#include "engine/commands/shared/info_view.h"

#include <fmt/core.h>

#include <algorithm>

#include "engine/config/config.h"
#include "engine/pubsub/subscriber.h"
#include "engine/session/clients.h"

namespace holdfast::commands {
namespace {

void CollectClients(Services& services, InfoView& view) {
  view.clients = services.clients->count();
  services.clients->ForEach([&](Session& session) {
    if (session.shared.blocked.load(std::memory_order_relaxed)) ++view.blocked_clients;
    if (pubsub::Hears(session.subscriber)) ++view.subscribers;
    if (session.connection == nullptr) return;
    view.biggest_input = std::max(view.biggest_input, session.connection->QueryBufferBytes());
    view.biggest_output = std::max(view.biggest_output, session.connection->OutputBytes());
  });
}

// The load of a primary's RDB file is shown like that of the store's own data.
void CollectReplication(const Replication& replication, InfoView& view) {
  view.replication = replication.Figures();
  const LinkFigures& link = view.replication.link;
  if (!link.incomplete || view.load.loading) return;
  const bool loads = link.state == LinkState::kLoading;
  const UnixMs started_ms = loads ? link.load_started_ms : view.now_ms;
  view.load = {.loading = true,
               .started_ms = started_ms,
               .elapsed_seconds = (view.now_ms - started_ms) / 1000,
               .total_bytes = link.rdb_bytes,
               .loaded_bytes = loads ? link.rdb_done_bytes : 0};
}

}  // namespace

InfoView CollectInfo(Services& services, keyspace::LockedShards& locks, UnixMs now_ms) {
  InfoView view;
  view.services = &services;
  view.now_ms = now_ms;
  if (services.host != nullptr) {
    view.process = services.host->Process();
    view.allocator = services.host->Allocator();
    view.store_memory = services.host->Memory();
  }
  if (services.persistence != nullptr) {
    view.log = services.persistence->Log();
    view.load = services.persistence->Load();
  }
  if (services.replication != nullptr) CollectReplication(*services.replication, view);
  if (services.script_control != nullptr) view.scripts = services.script_control->Figures();
  if (services.functions != nullptr) view.functions = services.functions->Counts();
  view.totals = services.statistics->Sum();
  view.rates = services.statistics->RatesNow();
  view.over_limit = services.statistics->OverLimitAt(services.clock->MonotonicNs());
  // Figures, not data: they do not wait for the log, or INFO would not answer while the disk is
  // dead.
  const bool visited = locks.visited();
  view.counters = services.keyspace->Counters(locks);
  for (int database = 0; database < services.keyspace->databases(); ++database)
    view.databases.push_back(services.keyspace->SizeOf(locks, database));
  view.keyspace_bytes = services.keyspace->AllocatedBytes(locks);
  view.policy_bytes = services.keyspace->PolicyBytes(locks);
  locks.set_visited(visited);
  view.used_bytes = view.keyspace_bytes + view.policy_bytes + TotalBytes(view.store_memory);
  view.peak_bytes = services.statistics->NoteMemory(view.used_bytes);
  CollectClients(services, view);
  return view;
}

void CollectAverageTtls(keyspace::LockedShards& locks, InfoView& view) {
  view.average_ttls_ms.assign(view.databases.size(), 0);
  for (size_t i = 0; i < view.databases.size(); ++i) {
    if (view.databases[i].expiring == 0) continue;
    view.average_ttls_ms[i] =
        view.services->keyspace->AverageTtlMs(locks, static_cast<int>(i), view.now_ms);
  }
}

uint64_t UsedBytes(Services& services, keyspace::LockedShards& locks) {
  uint64_t bytes = services.keyspace->AllocatedBytes(locks) + services.keyspace->PolicyBytes(locks);
  if (services.host != nullptr) {
    const StoreMemory memory = services.host->Memory();
    bytes += TotalBytes(memory);
  }
  services.statistics->NoteMemory(bytes);
  return bytes;
}

uint64_t MemoryLimit(const Services& services) {
  const eviction::MemoryBudget& budget = services.keyspace->budget();
  if (budget.limited()) return budget.limit();
  // A replica that ignores it tells it all the same.
  return static_cast<uint64_t>(std::max<int64_t>(services.config->Integer("maxmemory"), 0));
}

std::string HumanBytes(uint64_t bytes) {
  if (bytes < 1024) return fmt::format("{}B", bytes);
  double value = static_cast<double>(bytes);
  size_t unit = 0;
  constexpr std::string_view kUnits = "BKMGTP";
  while (value >= 1024 && unit + 1 < kUnits.size()) {
    value /= 1024;
    ++unit;
  }
  return fmt::format("{:.2f}{}", value, kUnits[unit]);
}

double Ratio(uint64_t part, uint64_t whole) {
  return whole == 0 ? 0 : static_cast<double>(part) / static_cast<double>(whole);
}

}  // namespace holdfast::commands
