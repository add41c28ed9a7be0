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
    {"bf.bloom-capacity", "bf-initial-size"},
    {"bf.bloom-expansion", "bf-expansion-factor"},
    {"bf.bloom-fp-rate", "bf-error-rate"},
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
    {"cluster-message-gossip-perc", ""},
    {"cluster-ping-interval", ""},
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
    {"debug-context", ""},
    {"dual-channel-replication-enabled", ""},
    {"enable-debug-assert", ""},
    {"events-per-io-thread", ""},
    {"extended-redis-compatibility", ""},
    {"hash-max-template-entries", ""},
    {"hash-min-template-entries", ""},
    {"hash-rdb-load-max-template-entries", ""},
    {"hash-rdb-load-min-template-entries", ""},
    {"hash-rdb-load-template-disassembly-threshold", ""},
    {"hash-seed", ""},
    {"import-mode", ""},
    {"io-threads-always-active", ""},
    {"key-memory-histograms", ""},
    {"lazyexpire-nested-arbitrary-keys", ""},
    {"loading-process-events-interval-bytes", ""},
    {"log-format", ""},
    {"log-timestamp-format", ""},
    {"lookahead", ""},
    {"lua-enable-insecure-api", ""},
    {"max-new-connections-per-cycle", ""},
    {"max-new-tls-connections-per-cycle", ""},
    {"min-io-threads-avoid-copy-reply", ""},
    {"min-string-size-avoid-copy-reply", ""},
    {"min-string-size-avoid-copy-reply-threaded", ""},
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
    {"vset-force-single-threaded-execution", ""},
};

// The modules that come with Redis 8 and Valkey have parameters with these prefixes. Those that are
// not listed above have no effect.
inline constexpr std::string_view kModulePrefixes[] = {"bf.",     "cf-",     "json.",
                                                       "search-", "search.", "ts-"};

}  // namespace holdfast::config
