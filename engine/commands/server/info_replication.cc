// INFO's Replication section.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/commands/cluster/node_info.h"
#include "engine/commands/replication.h"
#include "engine/commands/server/info_sections.h"
#include "engine/config/config.h"
#include "engine/stats/info_field.h"

namespace holdfast::commands {
namespace {

using View = const InfoView&;

const LinkFigures& LinkOf(View v) { return v.replication.link; }
bool LinkIsUp(View v) { return LinkOf(v).state == LinkState::kStreaming; }

bool IsSynchronizing(View v) {
  const LinkState state = LinkOf(v).state;
  return state == LinkState::kTransfer || state == LinkState::kVerifying ||
         state == LinkState::kLoading;
}

int64_t SecondsAgo(View v, std::optional<int64_t> then_ms) {
  return then_ms ? std::max<int64_t>(v.services->clock->MonotonicMs() - *then_ms, 0) / 1000 : -1;
}

// Redis shows 1 for a replica that has never been connected.
uint64_t LinkOffset(View v, uint64_t offset) { return LinkOf(v).id.empty() ? 1 : offset; }

std::string_view LinkStateName(View v) {
  constexpr std::string_view kNames[] = {"waiting", "handshake", "transfer", "verifying",
                                         "loading", "streaming", "stopped"};
  return kNames[static_cast<size_t>(LinkOf(v).state)];
}

// As in Redis, a replica shows the ID and the offset of its primary's stream.
bool ShowsPrimaryStream(View v) { return LinkOf(v).primary && !LinkOf(v).id.empty(); }

std::string StreamIdOf(View v) {
  if (ShowsPrimaryStream(v)) return LinkOf(v).id;
  return v.replication.backlog.active ? v.replication.backlog.id : v.services->run_id;
}

std::string PreviousIdOf(View v) {
  const std::string& id = v.replication.backlog.previous_id;
  return id.empty() ? "0000000000000000000000000000000000000000" : id;
}

int64_t OffsetAfterPreviousId(View v) {
  const BacklogFigures& backlog = v.replication.backlog;
  return backlog.previous_id.empty() ? -1 : static_cast<int64_t>(backlog.previous_end) + 1;
}

std::string_view FailoverStateName(View v) {
  constexpr std::string_view kNames[] = {"no-failover", "waiting-for-sync", "failover-in-progress"};
  return kNames[static_cast<size_t>(v.replication.failover)];
}

uint64_t BacklogLength(View v) {
  const BacklogFigures& backlog = v.replication.backlog;
  return backlog.active ? backlog.offset + 1 - backlog.first_offset : 0;
}

constexpr InfoFieldSpec kLink[] = {
    {"master_link_status", kPlainText, [](View v) { return LinkIsUp(v) ? "up" : "down"; }},
    {"master_last_io_seconds_ago", kSecondsGauge,
     [](View v) { return SecondsAgo(v, LinkIsUp(v) ? LinkOf(v).last_input_ms : std::nullopt); }},
    {"master_sync_in_progress", kFlagGauge, [](View v) { return IsSynchronizing(v); }},
    {"slave_read_repl_offset", kBytesGauge,
     [](View v) { return LinkOffset(v, LinkOf(v).received_offset); }},
    {"slave_repl_offset", kBytesGauge,
     [](View v) { return LinkOffset(v, LinkOf(v).applied_offset); }},
    {"master_link_state", kPlainText, [](View v) { return LinkStateName(v); }},
    {"master_link_spool_bytes", kBytesGauge, [](View v) { return LinkOf(v).spool_bytes; }},
};

constexpr InfoFieldSpec kSynchronization[] = {
    {"master_sync_total_bytes", kBytesGauge, [](View v) { return LinkOf(v).rdb_bytes; }},
    {"master_sync_read_bytes", kBytesGauge, [](View v) { return LinkOf(v).rdb_received_bytes; }},
    {"master_sync_left_bytes", kBytesGauge,
     [](View v) {
       return LinkOf(v).rdb_bytes - std::min(LinkOf(v).rdb_bytes, LinkOf(v).rdb_received_bytes);
     }},
    {"master_sync_perc", kPercentGauge,
     [](View v) { return Ratio(LinkOf(v).rdb_received_bytes, LinkOf(v).rdb_bytes) * 100; }},
    {"master_sync_last_io_seconds_ago", kSecondsGauge,
     [](View v) { return SecondsAgo(v, LinkOf(v).last_input_ms); }},
    {"master_sync_processed_bytes", kBytesGauge, [](View v) { return LinkOf(v).rdb_done_bytes; }},
};

constexpr InfoFieldSpec kReplicaSettings[] = {
    {"slave_priority", kPlainNumber,
     [](View v) {
       const bool lacks_data = LinkOf(v).incomplete || v.services->replication->AwaitsFirstSync();
       return lacks_data ? 0 : v.services->config->Integer("replica-priority");
     }},
    {"slave_read_only", kFlagGauge,
     [](View v) { return v.services->config->Bool("replica-read-only"); }},
    {"replica_announced", kFlagGauge,
     [](View v) { return v.services->config->Bool("replica-announced"); }},
};

constexpr InfoFieldSpec kOwnStream[] = {
    {"master_failover_state", kPlainText, [](View v) { return FailoverStateName(v); }},
    {"master_replid", kPlainText, [](View v) { return StreamIdOf(v); }},
    {"master_replid2", kPlainText, [](View v) { return PreviousIdOf(v); }},
    {"master_repl_offset", kBytesGauge,
     [](View v) {
       return ShowsPrimaryStream(v) ? LinkOf(v).applied_offset : v.replication.backlog.offset;
     }},
    {"second_repl_offset", kBytesGauge, [](View v) { return OffsetAfterPreviousId(v); }},
    {"repl_backlog_active", kFlagGauge, [](View v) { return v.replication.backlog.active; }},
    {"repl_backlog_size", kBytesGauge,
     [](View v) { return v.services->config->Integer("repl-backlog-size"); }},
    {"repl_backlog_first_byte_offset", kBytesGauge,
     [](View v) { return v.replication.backlog.first_offset; }},
    {"repl_backlog_histlen", kBytesGauge, [](View v) { return BacklogLength(v); }},
    {"repl_spool_bytes", kBytesGauge, [](View v) { return v.replication.spool_bytes; }},
};

void AddLinkFields(View view, const Endpoint& primary, InfoSection& section) {
  const LinkFigures& link = LinkOf(view);
  section.fields.emplace_back("master_host", kPlainText, primary.host);
  section.fields.emplace_back("master_port", kPlainText, std::to_string(primary.port));
  AddInfoFields(kLink, view, section);
  if (IsSynchronizing(view)) AddInfoFields(kSynchronization, view, section);
  if (!LinkIsUp(view)) {
    section.fields.emplace_back("master_link_down_since_seconds", kSecondsGauge,
                                SecondsAgo(view, link.down_since_ms));
  }
  if (!link.error.empty()) section.fields.emplace_back("master_link_error", kPlainText, link.error);
}

// On a follower the fields of Redis describe the leader, so only the leader shows the primary.
void FillForNode(View view, InfoSection& section) {
  FillNodeReplicationSection(*view.services, section);
  const std::optional<Endpoint>& primary = LinkOf(view).primary;
  const bool describes_leader = std::ranges::find(section.fields, "master_link_status",
                                                  &InfoField::name) != section.fields.end();
  if (primary && !describes_leader) AddLinkFields(view, *primary, section);
}

}  // namespace

void FillReplicationSection(const InfoView& view, InfoSection& section) {
  if (view.services->cluster != nullptr) return FillForNode(view, section);
  const std::optional<Endpoint>& primary = LinkOf(view).primary;
  section.fields.emplace_back("role", kPlainText, primary ? "slave" : "master");
  if (primary) {
    AddLinkFields(view, *primary, section);
    AddInfoFields(kReplicaSettings, view, section);
  }
  const std::vector<ReplicaFigures>& replicas = view.replication.replicas;
  section.fields.emplace_back("connected_slaves", kCountGauge, replicas.size());
  const config::Config& config = *view.services->config;
  if (config.Integer("min-replicas-to-write") > 0 && config.Integer("min-replicas-max-lag") > 0)
    section.fields.emplace_back("min_slaves_good_slaves", kCountGauge,
                                view.replication.good_replicas);
  AddInfoFields(kOwnStream, view, section);
  for (const ReplicaFigures& replica : replicas) {
    section.records.push_back({"slave",
                               std::to_string(section.records.size()),
                               {{"ip", kPlainText, replica.address},
                                {"port", kPlainNumber, replica.port},
                                {"state", kPlainText, replica.state},
                                {"offset", kBytesGauge, replica.offset},
                                {"lag", kSecondsGauge, replica.lag_seconds}}});
  }
}

}  // namespace holdfast::commands
