// INFO's Persistence and Stats sections.
#include <algorithm>
#include <cstdint>
#include <string>

#include "engine/acl/users.h"
#include "engine/commands/server/info_sections.h"
#include "engine/config/config.h"
#include "engine/config/storage_rules.h"
#include "engine/pubsub/registry.h"
#include "engine/session/clients.h"
#include "engine/stats/info_field.h"

namespace holdfast::commands {
namespace {

using View = const InfoView&;

uint64_t Denied(View v, acl::Denied reason) { return v.services->users->denials().Count(reason); }

// What a crash leaves (docs/durability.md).
std::string Durability(View v) {
  const config::Config& config = *v.services->config;
  if (v.log.complete) return "log-" + config.Get({{"appendfsync"}}).front().second;
  if (v.services->keyspace->cold_store() == nullptr && !config::WritesDump(config)) return "none";
  return config.SavePoints().empty() ? "snapshots-on-request" : "snapshots";
}

constexpr InfoFieldSpec kPersistence[] = {
    {"loading", kFlagGauge, [](View v) { return v.load.loading; }},
    {"async_loading", kFlagGauge, 0},
    {"current_cow_peak", kBytesGauge, 0},
    {"current_cow_size", kBytesGauge, 0},
    {"current_cow_size_age", kSecondsGauge, 0},
    {"current_fork_perc", kPercentGauge,
     [](View v) { return Ratio(v.log.save_keys_processed, v.log.save_keys_total) * 100; }},
    {"current_save_keys_processed", kCountGauge, [](View v) { return v.log.save_keys_processed; }},
    {"current_save_keys_total", kCountGauge, [](View v) { return v.log.save_keys_total; }},
    {"rdb_changes_since_last_save", kCountGauge, [](View v) { return v.log.changes_since_save; }},
    {"rdb_bgsave_in_progress", kFlagGauge,
     [](View v) { return v.log.rewrite_in_progress || v.log.save_scheduled; }},
    {"rdb_last_save_time", kUnixSecondsGauge,
     [](View v) {
       const Persistence* persistence = v.services->persistence;
       return persistence == nullptr ? 0 : persistence->LastSaveMs() / 1000;
     }},
    {"rdb_last_bgsave_status", kStatusGauge,
     [](View v) { return v.log.failed_rewrites == 0 && !v.log.dump_failed; }},
    {"rdb_last_bgsave_time_sec", kSecondsGauge, [](View v) { return v.log.last_rewrite_seconds; }},
    {"rdb_current_bgsave_time_sec", kSecondsGauge,
     [](View v) { return v.log.current_rewrite_seconds; }},
    {"rdb_saves", kEventCounter, [](View v) { return v.log.rewrites; }},
    {"rdb_last_cow_size", kBytesGauge, 0},
    {"rdb_last_load_keys_expired", kCountGauge, [](View v) { return v.load.rdb_keys_expired; }},
    {"rdb_last_load_keys_loaded", kCountGauge, [](View v) { return v.load.rdb_keys; }},
    {"aof_enabled", kFlagGauge, [](View v) { return v.log.enabled; }},
    {"aof_rewrite_in_progress", kFlagGauge, [](View v) { return v.log.rewrite_in_progress; }},
    {"aof_rewrite_scheduled", kFlagGauge, [](View v) { return v.log.rewrite_scheduled; }},
    {"aof_last_rewrite_time_sec", kSecondsGauge, [](View v) { return v.log.last_rewrite_seconds; }},
    {"aof_current_rewrite_time_sec", kSecondsGauge,
     [](View v) { return v.log.current_rewrite_seconds; }},
    {"aof_last_bgrewrite_status", kStatusGauge, [](View v) { return v.log.failed_rewrites == 0; }},
    {"aof_rewrites", kEventCounter, [](View v) { return v.log.rewrites; }},
    {"aof_rewrites_consecutive_failures", kCountGauge,
     [](View v) { return v.log.failed_rewrites; }},
    {"aof_last_write_status", kStatusGauge, [](View v) { return v.log.last_write_ok; }},
    {"aof_last_cow_size", kBytesGauge, 0},
    {"module_fork_in_progress", kFlagGauge, 0},
    {"module_fork_last_cow_size", kBytesGauge, 0},
    {"durability", kPlainText, [](View v) { return Durability(v); }},
    {"history_earliest_time", kUnixSecondsGauge,
     [](View v) { return v.log.history_earliest_ms / 1000; }},
    {"history_bytes", kBytesGauge, [](View v) { return v.log.history_bytes; }},
    {"backup_in_progress", kFlagGauge, [](View v) { return v.log.backup.in_progress; }},
    {"backup_current_perc", kPercentGauge, [](View v) { return v.log.backup.current_percent; }},
    {"backup_current_duration_sec", kSecondsGauge,
     [](View v) { return v.log.backup.current_seconds; }},
    {"backup_eta_seconds", kSecondsGauge, [](View v) { return v.log.backup.seconds_left; }},
    {"backup_last_status", kStatusGauge, [](View v) { return v.log.backup.last_ok; }},
    {"backup_last_time", kUnixSecondsGauge,
     [](View v) { return v.log.backup.last_success_ms / 1000; }},
    {"backup_last_duration_sec", kSecondsGauge, [](View v) { return v.log.backup.last_seconds; }},
    {"backup_successes", kEventCounter, [](View v) { return v.log.backup.successes; }},
    {"backup_failures", kEventCounter, [](View v) { return v.log.backup.failures; }},
};

constexpr InfoFieldSpec kLogFields[] = {
    {"aof_current_size", kBytesGauge, [](View v) { return v.log.current_bytes; }},
    {"aof_base_size", kBytesGauge, [](View v) { return v.log.base_bytes; }},
    {"aof_pending_rewrite", kFlagGauge, 0},
    {"aof_buffer_length", kBytesGauge, [](View v) { return v.log.pending_bytes; }},
    {"aof_pending_bio_fsync", kFlagGauge, [](View v) { return v.log.unsynced_bytes > 0; }},
    {"aof_delayed_fsync", kEventCounter, [](View v) { return v.log.delayed_syncs; }},
    {"aof_unsynced_bytes", kBytesGauge, [](View v) { return v.log.unsynced_bytes; }},
    {"aof_fsyncs", kEventCounter, [](View v) { return v.log.syncs; }},
    {"aof_estimated_replay_ms", kMillisecondsGauge, [](View v) { return v.log.replay_ms; }},
};

// Like Redis, this returns 1 while the speed is not known.
uint64_t SecondsLeft(View v) {
  if (v.load.seconds_left) return *v.load.seconds_left;
  if (v.load.elapsed_seconds <= 0 || v.load.loaded_bytes == 0) return 1;
  const uint64_t left = v.load.total_bytes - std::min(v.load.loaded_bytes, v.load.total_bytes);
  return static_cast<uint64_t>(v.load.elapsed_seconds) * left / (v.load.loaded_bytes + 1);
}

constexpr InfoFieldSpec kLoadFields[] = {
    {"loading_start_time", kUnixSecondsGauge, [](View v) { return v.load.started_ms / 1000; }},
    {"loading_total_bytes", kBytesGauge, [](View v) { return v.load.total_bytes; }},
    {"loading_rdb_used_mem", kBytesGauge, 0},
    {"loading_loaded_bytes", kBytesGauge, [](View v) { return v.load.loaded_bytes; }},
    {"loading_loaded_perc", kPercentGauge,
     [](View v) { return Ratio(v.load.loaded_bytes, v.load.total_bytes) * 100; }},
    {"loading_eta_seconds", kSecondsGauge, [](View v) { return SecondsLeft(v); }},
};

constexpr InfoFieldSpec kStats[] = {
    {"total_connections_received", kEventCounter,
     [](View v) { return v.services->clients->total_connections(); }},
    {"total_commands_processed", kEventCounter, [](View v) { return v.totals.commands; }},
    {"instantaneous_ops_per_sec", kPerSecondGauge, [](View v) { return v.rates.commands; }},
    {"total_net_input_bytes", kBytesCounter, [](View v) { return v.totals.input_bytes; }},
    {"total_net_output_bytes", kBytesCounter, [](View v) { return v.totals.output_bytes; }},
    {"total_net_repl_input_bytes", kBytesCounter,
     [](View v) { return v.replication.link.input_bytes; }},
    {"total_net_repl_output_bytes", kBytesCounter,
     [](View v) { return v.replication.output_bytes; }},
    {"instantaneous_input_kbps", kBandwidthGauge,
     [](View v) { return v.rates.input_bytes / 1024; }},
    {"instantaneous_output_kbps", kBandwidthGauge,
     [](View v) { return v.rates.output_bytes / 1024; }},
    {"instantaneous_input_repl_kbps", kBandwidthGauge, 0},
    {"instantaneous_output_repl_kbps", kBandwidthGauge, 0},
    {"rejected_connections", kEventCounter,
     [](View v) { return v.services->statistics->rejected_connections.load(); }},
    {"sync_full", kEventCounter, [](View v) { return v.replication.full_syncs; }},
    {"sync_partial_ok", kEventCounter, [](View v) { return v.replication.partial_syncs; }},
    {"sync_partial_err", kEventCounter, [](View v) { return v.replication.refused_partial_syncs; }},
    {"expired_keys", kEventCounter, [](View v) { return v.counters.expired; }},
    {"expired_subkeys", kEventCounter, [](View v) { return v.counters.expired_fields; }},
    {"expired_fields", kEventCounter, [](View v) { return v.counters.expired_fields; }},
    {"expired_stale_perc", kPercentGauge, 0},
    {"expired_time_cap_reached_count", kEventCounter,
     [](View v) { return v.services->statistics->expire_cycles_cut_short.load(); }},
    {"expire_cycle_cpu_milliseconds", kMillisecondsCounter,
     [](View v) { return v.services->statistics->expire_cycle_us.load() / 1000; }},
    {"evicted_keys", kEventCounter, [](View v) { return v.counters.evicted; }},
    {"evicted_clients", kEventCounter,
     [](View v) { return v.services->statistics->evicted_clients.load(); }},
    {"evicted_scripts", kEventCounter, [](View v) { return v.scripts.evicted_scripts; }},
    {"total_eviction_exceeded_time", kMillisecondsCounter,
     [](View v) { return v.over_limit.total_ms; }},
    {"current_eviction_exceeded_time", kMillisecondsGauge,
     [](View v) { return v.over_limit.current_ms; }},
    {"keyspace_hits", kEventCounter, [](View v) { return v.counters.hits; }},
    {"keyspace_misses", kEventCounter, [](View v) { return v.counters.misses; }},
    {"pubsub_channels", kCountGauge,
     [](View v) { return v.services->pubsub->Count(pubsub::Kind::kChannel); }},
    {"pubsub_patterns", kCountGauge,
     [](View v) { return v.services->pubsub->Count(pubsub::Kind::kPattern); }},
    {"pubsubshard_channels", kCountGauge,
     [](View v) { return v.services->pubsub->Count(pubsub::Kind::kShardChannel); }},
    {"latest_fork_usec", kMicrosecondsGauge, 0},
    {"total_forks", kEventCounter, 0},
    {"migrate_cached_sockets", kCountGauge, [](View v) { return v.replication.cached_links; }},
    {"slave_expires_tracked_keys", kCountGauge, 0},
    {"active_defrag_hits", kEventCounter,
     [](View v) { return v.services->keyspace->defrag().moved.load(); }},
    {"active_defrag_misses", kEventCounter,
     [](View v) { return v.services->keyspace->defrag().kept.load(); }},
    {"active_defrag_key_hits", kEventCounter,
     [](View v) { return v.services->keyspace->defrag().keys_moved.load(); }},
    {"active_defrag_key_misses", kEventCounter,
     [](View v) { return v.services->keyspace->defrag().keys_kept.load(); }},
    {"total_active_defrag_time", kMillisecondsCounter,
     [](View v) { return v.services->keyspace->defrag().total_us.load() / 1000; }},
    {"current_active_defrag_time", kMillisecondsGauge,
     [](View v) { return v.services->keyspace->defrag().current_us.load() / 1000; }},
    {"tracking_total_keys", kCountGauge,
     [](View v) { return v.services->keyspace->tracking().keys.load(); }},
    {"tracking_total_items", kCountGauge,
     [](View v) { return v.services->keyspace->tracking().readers.load(); }},
    {"tracking_total_prefixes", kCountGauge,
     [](View v) { return v.services->clients->prefixes().count(); }},
    {"unexpected_error_replies", kEventCounter, 0},
    {"total_error_replies", kEventCounter, [](View v) { return v.totals.errors; }},
    {"dump_payload_sanitizations", kEventCounter, 0},
    {"total_reads_processed", kEventCounter, [](View v) { return v.totals.reads; }},
    {"total_writes_processed", kEventCounter, [](View v) { return v.totals.writes; }},
    {"io_threaded_reads_processed", kEventCounter, [](View v) { return v.totals.reads; }},
    {"io_threaded_writes_processed", kEventCounter, [](View v) { return v.totals.writes; }},
    {"reply_buffer_shrinks", kEventCounter, 0},
    {"reply_buffer_expands", kEventCounter, 0},
    {"acl_access_denied_auth", kEventCounter,
     [](View v) { return Denied(v, acl::Denied::kAuthentication); }},
    {"acl_access_denied_cmd", kEventCounter,
     [](View v) { return Denied(v, acl::Denied::kCommand); }},
    {"acl_access_denied_key", kEventCounter, [](View v) { return Denied(v, acl::Denied::kKey); }},
    {"acl_access_denied_channel", kEventCounter,
     [](View v) { return Denied(v, acl::Denied::kChannel); }},
};

}  // namespace

void FillPersistenceSection(const InfoView& view, InfoSection& section) {
  AddInfoFields(kPersistence, view, section);
  // Like Redis, this also reports the log's fields while the log is being loaded.
  const bool loads_log = view.load.loading && view.services->config->Bool("appendonly");
  if (view.log.enabled || loads_log) AddInfoFields(kLogFields, view, section);
  if (view.load.loading) AddInfoFields(kLoadFields, view, section);
}

void FillStatsSection(const InfoView& view, InfoSection& section) {
  AddInfoFields(kStats, view, section);
}

}  // namespace holdfast::commands
