// Lists the parameters that Redis 8 and Valkey have added, so that their conf files can be read.
// They are not in the parameter table, which follows Redis 7.2.
#pragma once

#include <string_view>

namespace holdfast::config {

struct LaterName {
  std::string_view name;
  std::string_view known_as;  // the row that it is another name of; empty: it has no effect here
};

inline constexpr LaterName kLaterNames[] = {
    {"aof-rewrite-cpulist", "aof_rewrite_cpulist"},
    {"bgsave-cpulist", "bgsave_cpulist"},
    {"bio-cpulist", "bio_cpulist"},
    {"commandlog-execution-slower-than", "slowlog-log-slower-than"},
    {"commandlog-slow-execution-max-len", "slowlog-max-len"},
    {"primaryauth", "masterauth"},
    {"primaryuser", "masteruser"},
    {"server-cpulist", "server_cpulist"},

    {"active-defrag-cycle-us", ""},
    {"array-slice-size", ""},
    {"array-sparse-kmax", ""},
    {"array-sparse-kmin", ""},
    {"availability-zone", ""},
    {"backup-sealed-ttl", ""},
    {"backupdirname", ""},
    {"cluster-announce-client-ipv4", ""},
    {"cluster-announce-client-ipv6", ""},
    {"cluster-announce-client-port", ""},
    {"cluster-announce-client-tls-port", ""},
    {"cluster-blacklist-ttl", ""},
    {"cluster-compatibility-sample-ratio", ""},
    {"cluster-config-save-behavior", ""},
    {"cluster-databases", ""},
    {"cluster-manual-failover-timeout", ""},
    {"cluster-slot-migration-handoff-max-lag-bytes", ""},
    {"cluster-slot-migration-log-max-len", ""},
    {"cluster-slot-migration-max-archived-tasks", ""},
    {"cluster-slot-migration-sync-buffer-drain-timeout", ""},
    {"cluster-slot-migration-write-pause-timeout", ""},
    {"cluster-slot-stats-enabled", ""},
    {"commandlog-large-reply-max-len", ""},
    {"commandlog-large-request-max-len", ""},
    {"commandlog-reply-larger-than", ""},
    {"commandlog-request-larger-than", ""},
    {"dual-channel-replication-enabled", ""},
    {"extended-redis-compatibility", ""},
    {"hash-max-template-entries", ""},
    {"hash-min-template-entries", ""},
    {"hash-rdb-load-max-template-entries", ""},
    {"hash-rdb-load-min-template-entries", ""},
    {"hash-rdb-load-template-disassembly-threshold", ""},
    {"hash-seed", ""},
    {"hide-user-data-from-log", ""},
    {"import-mode", ""},
    {"key-memory-histograms", ""},
    {"lazyexpire-nested-arbitrary-keys", ""},
    {"log-format", ""},
    {"log-timestamp-format", ""},
    {"lookahead", ""},
    {"max-new-connections-per-cycle", ""},
    {"max-new-tls-connections-per-cycle", ""},
    {"mptcp", ""},
    {"prefetch-batch-max-size", ""},
    {"preload-file", ""},
    {"rdb-version-check", ""},
    {"rdma-bind", ""},
    {"rdma-completion-vector", ""},
    {"rdma-port", ""},
    {"rdma-rx-size", ""},
    {"repl-mptcp", ""},
    {"repl-rdb-channel", ""},
    {"replica-full-sync-buffer-limit", ""},
    {"slot-migration-max-failover-repl-bytes", ""},
    {"slowlog-entry-max-argc", ""},
    {"slowlog-entry-max-string-len", ""},
    {"stream-idmp-duration", ""},
    {"stream-idmp-maxsize", ""},
    {"tls-expected-peer-name", ""},
    {"vset-force-single-threaded-execution", ""},
};

}  // namespace holdfast::config
