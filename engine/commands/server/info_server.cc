// INFO's Server, Clients, Memory and CPU sections. A field about a feature that Holdfast does not
// have (such as fork) has the value that Redis reports when that feature was never used.
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/commands/cluster/node_info.h"
#include "engine/commands/server/info_sections.h"
#include "engine/commands/spec/version.h"
#include "engine/config/config.h"
#include "engine/config/storage_rules.h"
#include "engine/session/clients.h"
#include "engine/stats/info_field.h"

namespace holdfast::commands {
namespace {

using View = const InfoView&;

const config::Config& ConfigOf(View v) { return *v.services->config; }
int64_t UptimeMs(View v) { return v.services->clock->MonotonicMs() - v.services->started_ms; }

static_assert(kCompatibleVersion == config::kDefaultRedisVersion);

constexpr InfoFieldSpec kServer[] = {
    {"redis_version", kPlainText, [](View v) { return ConfigOf(v).Text("redis-version"); }},
    {"redis_git_sha1", kPlainText, "00000000"},
    {"redis_git_dirty", kPlainNumber, 0},
    {"redis_build_id", kPlainText, "0"},
    {"redis_mode", kPlainText, [](View v) { return ServerMode(*v.services); }},
    {"holdfast_version", kPlainText, kHoldfastVersion},
    {"os", kPlainText, [](View v) { return v.process.system; }},
    {"arch_bits", kPlainNumber, sizeof(void*) == 8 ? 64 : 32},
    {"monotonic_clock", kPlainText, "POSIX clock_gettime"},
    {"multiplexing_api", kPlainText, "epoll"},
    {"atomicvar_api", kPlainText, "c++-builtin"},
    {"gcc_version", kPlainText, [](View v) { return v.process.compiler; }},
    {"process_id", kPlainNumber, [](View v) { return v.process.process_id; }},
    {"process_supervised", kPlainText, [](View v) { return v.services->supervised; }},
    {"run_id", kPlainText, [](View v) { return v.services->run_id; }},
    {"tcp_port", kPlainNumber,
     [](View v) {
       const int64_t port = ConfigOf(v).Integer("port");
       return port != 0 ? port : ConfigOf(v).Integer("tls-port");
     }},
    {"server_time_usec", kUnixMicrosecondsGauge, [](View v) { return v.services->clock->NowUs(); }},
    {"uptime_in_seconds", kSecondsGauge, [](View v) { return UptimeMs(v) / 1000; }},
    {"uptime_in_days", kPlainDays, [](View v) { return UptimeMs(v) / 86'400'000; }},
    {"hz", kPerSecondGauge, [](View v) { return ConfigOf(v).Integer("hz"); }},
    {"configured_hz", kPerSecondGauge, [](View v) { return ConfigOf(v).Integer("hz"); }},
    {"lru_clock", kPlainNumber, [](View v) { return (v.now_ms / 1000) & 0xffffff; }},
    {"executable", kPlainText, [](View v) { return v.process.executable; }},
    {"config_file", kPlainText, [](View v) { return ConfigOf(v).ConfPath(); }},
    {"io_threads_active", kFlagGauge,
     [](View v) { return ConfigOf(v).Integer("io-threads") != 1; }},
};

constexpr InfoFieldSpec kClients[] = {
    {"connected_clients", kCountGauge, [](View v) { return v.clients; }},
    {"cluster_connections", kCountGauge, 0},
    {"maxclients", kCountGauge, [](View v) { return ConfigOf(v).Integer("maxclients"); }},
    {"client_recent_max_input_buffer", kBytesGauge, [](View v) { return v.biggest_input; }},
    {"client_recent_max_output_buffer", kBytesGauge, [](View v) { return v.biggest_output; }},
    {"blocked_clients", kCountGauge, [](View v) { return v.blocked_clients; }},
    {"tracking_clients", kCountGauge, [](View v) { return v.services->clients->tracking(); }},
    {"pubsub_clients", kCountGauge, [](View v) { return v.subscribers; }},
    {"clients_in_timeout_table", kCountGauge, 0},
    {"total_blocking_keys", kCountGauge, [](View v) { return v.counters.awaited; }},
    {"total_blocking_keys_on_nokey", kCountGauge,
     [](View v) { return v.counters.awaited_until_gone; }},
};

// In Redis the policy says what is lost when memory is full, and whoever needs all of it (job
// queues) looks here for `noeviction`. What moves to the cold tier is not lost. CONFIG GET says by
// which policy it is chosen.
std::string PolicyName(View v) {
  const config::Config& config = ConfigOf(v);
  const std::string chosen = config.Get({{"maxmemory-policy"}}).front().second;
  const bool drops_from_disk =
      v.services->keyspace->cold_store() != nullptr && config::DropsColdKeys(config);
  if (drops_from_disk) return chosen == "noeviction" ? "allkeys-lru" : chosen;
  return config::Spills(config) ? "noeviction" : chosen;
}

constexpr InfoFieldSpec kMemory[] = {
    {"used_memory", kBytesGauge, [](View v) { return v.used_bytes; }},
    {"used_memory_human", kPlainHumanBytes, [](View v) { return v.used_bytes; }},
    {"used_memory_rss", kBytesGauge, [](View v) { return v.process.resident_bytes; }},
    {"used_memory_rss_human", kPlainHumanBytes, [](View v) { return v.process.resident_bytes; }},
    {"used_memory_peak", kBytesGauge, [](View v) { return v.peak_bytes; }},
    {"used_memory_peak_human", kPlainHumanBytes, [](View v) { return v.peak_bytes; }},
    {"used_memory_peak_perc", kPercentSignGauge,
     [](View v) { return Ratio(v.used_bytes, v.peak_bytes) * 100; }},
    {"used_memory_overhead", kBytesGauge, [](View v) { return v.overhead_bytes(); }},
    {"used_memory_startup", kBytesGauge, 0},
    {"used_memory_dataset", kBytesGauge, [](View v) { return v.keyspace_bytes; }},
    {"used_memory_dataset_perc", kPercentSignGauge,
     [](View v) { return Ratio(v.keyspace_bytes, v.used_bytes) * 100; }},
    {"allocator_allocated", kBytesGauge, [](View v) { return v.allocator.allocated; }},
    {"allocator_active", kBytesGauge, [](View v) { return v.allocator.active; }},
    {"allocator_resident", kBytesGauge, [](View v) { return v.allocator.resident; }},
    {"total_system_memory", kBytesGauge, [](View v) { return v.process.machine_bytes; }},
    {"total_system_memory_human", kPlainHumanBytes, [](View v) { return v.process.machine_bytes; }},
    {"used_memory_lua", kBytesGauge, [](View v) { return v.scripts.machine_bytes; }},
    {"used_memory_vm_eval", kBytesGauge, [](View v) { return v.scripts.machine_bytes; }},
    {"used_memory_lua_human", kPlainHumanBytes, [](View v) { return v.scripts.machine_bytes; }},
    {"used_memory_scripts_eval", kBytesGauge, [](View v) { return v.scripts.text_bytes; }},
    {"number_of_cached_scripts", kCountGauge, [](View v) { return v.scripts.scripts; }},
    {"number_of_functions", kCountGauge, [](View v) { return v.functions.functions; }},
    {"number_of_libraries", kCountGauge, [](View v) { return v.functions.libraries; }},
    {"used_memory_vm_functions", kBytesGauge, 0},
    {"used_memory_vm_total", kBytesGauge, [](View v) { return v.scripts.machine_bytes; }},
    {"used_memory_vm_total_human", kPlainHumanBytes,
     [](View v) { return v.scripts.machine_bytes; }},
    {"used_memory_functions", kBytesGauge, [](View v) { return v.functions.code_bytes; }},
    {"used_memory_scripts", kBytesGauge,
     [](View v) { return v.scripts.text_bytes + v.functions.code_bytes; }},
    {"used_memory_scripts_human", kPlainHumanBytes,
     [](View v) { return v.scripts.text_bytes + v.functions.code_bytes; }},
    {"maxmemory", kBytesGauge, [](View v) { return MemoryLimit(*v.services); }},
    {"maxmemory_human", kPlainHumanBytes, [](View v) { return MemoryLimit(*v.services); }},
    {"maxmemory_policy", kPlainText, [](View v) { return PolicyName(v); }},
    {"allocator_frag_ratio", kRatioGauge,
     [](View v) { return Ratio(v.allocator.active, v.allocator.allocated); }},
    {"allocator_frag_bytes", kBytesGauge,
     [](View v) { return Difference(v.allocator.active, v.allocator.allocated); }},
    {"allocator_rss_ratio", kRatioGauge,
     [](View v) { return Ratio(v.allocator.resident, v.allocator.active); }},
    {"allocator_rss_bytes", kBytesGauge,
     [](View v) { return Difference(v.allocator.resident, v.allocator.active); }},
    {"rss_overhead_ratio", kRatioGauge,
     [](View v) { return Ratio(v.process.resident_bytes, v.allocator.resident); }},
    {"rss_overhead_bytes", kBytesGauge,
     [](View v) { return Difference(v.process.resident_bytes, v.allocator.resident); }},
    {"mem_fragmentation_ratio", kRatioGauge, [](View v) { return v.fragmentation(); }},
    {"mem_fragmentation_bytes", kBytesGauge,
     [](View v) { return Difference(v.process.resident_bytes, v.used_bytes); }},
    {"mem_not_counted_for_evict", kBytesGauge, [](View v) { return v.store_memory.not_counted; }},
    {"mem_replication_backlog", kBytesGauge,
     [](View v) {
       return std::min<uint64_t>(
           v.replication.backlog.memory_bytes,
           static_cast<uint64_t>(v.services->config->Integer("repl-backlog-size")));
     }},
    {"mem_total_replication_buffers", kBytesGauge,
     [](View v) { return v.replication.backlog.memory_bytes; }},
    {"mem_clients_slaves", kBytesGauge, 0},
    {"mem_clients_normal", kBytesGauge, [](View v) { return v.store_memory.clients; }},
    {"request_budget_bytes", kBytesGauge,
     [](View v) {
       const uint64_t limit = v.services->keyspace->requests().limit();
       return limit == eviction::RequestBudget::kUnlimited ? 0 : limit;
     }},
    {"request_budget_used_bytes", kBytesGauge,
     [](View v) { return v.services->keyspace->requests().used(); }},
    {"mem_cluster_links", kBytesGauge, 0},
    {"mem_aof_buffer", kBytesGauge, [](View v) { return v.log.pending_bytes; }},
    {"mem_allocator", kPlainText, [](View v) { return v.allocator.name; }},
    {"active_defrag_running", kFlagGauge,
     [](View v) { return v.services->keyspace->defrag().running.load(); }},
    {"lazyfree_pending_objects", kCountGauge, 0},
    {"lazyfreed_objects", kEventCounter, 0},
};

constexpr InfoType kProcessCpuTime = kSecondsCounter.WithDecimals(6);
// This is the time of whichever thread runs INFO, so a later reading can be lower.
constexpr InfoType kThreadCpuTime = kSecondsGauge.WithDecimals(6);

constexpr InfoFieldSpec kCpu[] = {
    {"used_cpu_sys", kProcessCpuTime, [](View v) { return v.process.system_seconds; }},
    {"used_cpu_user", kProcessCpuTime, [](View v) { return v.process.user_seconds; }},
    {"used_cpu_sys_children", kProcessCpuTime,
     [](View v) { return v.process.child_system_seconds; }},
    {"used_cpu_user_children", kProcessCpuTime,
     [](View v) { return v.process.child_user_seconds; }},
    {"used_cpu_sys_main_thread", kThreadCpuTime,
     [](View v) { return v.process.thread_system_seconds; }},
    {"used_cpu_user_main_thread", kThreadCpuTime,
     [](View v) { return v.process.thread_user_seconds; }},
};

// Redis has reported its listeners since version 7.2.
void AddListeners(const config::Config& config, std::vector<InfoRecord>& records) {
  const auto add = [&](std::string_view kind, const std::vector<std::string>& addresses,
                       int64_t port) {
    InfoRecord record{"listener", std::to_string(records.size()), {{"name", kPlainText, kind}}};
    for (const std::string& address : addresses)
      record.fields.emplace_back("bind", kPlainText, address);
    if (port != 0) record.fields.emplace_back("port", kPlainNumber, port);
    records.push_back(std::move(record));
  };
  const std::vector<std::string> addresses = config.Words("bind");
  if (const int64_t port = config.Integer("port"); port != 0) add("tcp", addresses, port);
  if (const std::string path = config.Path("unixsocket"); !path.empty()) add("unix", {path}, 0);
  if (const int64_t port = config.Integer("tls-port"); port != 0) add("tls", addresses, port);
}

}  // namespace

void FillServerSection(const InfoView& view, InfoSection& section) {
  AddInfoFields(kServer, view, section);
  if (const std::optional<int64_t>& left_ms = view.replication.stop_in_ms)
    section.fields.emplace_back("shutdown_in_milliseconds", kMillisecondsGauge, *left_ms);
  AddListeners(ConfigOf(view), section.records);
}

void FillClientsSection(const InfoView& view, InfoSection& section) {
  AddInfoFields(kClients, view, section);
}

void FillMemorySection(const InfoView& view, InfoSection& section) {
  AddInfoFields(kMemory, view, section);
}

void FillCpuSection(const InfoView& view, InfoSection& section) {
  AddInfoFields(kCpu, view, section);
}

}  // namespace holdfast::commands
