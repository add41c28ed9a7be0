// These constants give docs/configuration.md the heading of each parameter, and the reason why a
// parameter without effect is accepted. tools/dev/config_rows.cc prints them.
#pragma once

#include <string_view>

#include "engine/config/config_table.h"

namespace holdfast::config {

// The rows from `first` on, as far as the next section.
struct ConfigSection {
  RowKey first;
  std::string_view heading;
  std::string_view without_effect = "";  // why its rows with kInert have none
};

inline constexpr ConfigSection kSections[] = {
    {"bind", "Network"},
    {"daemonize", "Process"},
    {"requirepass", "Security"},
    {"dir", "Data directory and log"},
    {"save", "Snapshots"},
    {"maxmemory", "Memory and the cold tier"},
    {"hz", "Background work"},
    {"hash-max-listpack-entries", "Encodings"},
    {"slowlog-log-slower-than", "Monitoring"},
    {"busy-reply-threshold", "Scripts"},
    {"replicaof", "Replication",
     "A full synchronization starts at once, and always goes through a temporary file."},
    {"cluster-enabled", "Cluster",
     "It belongs to Redis Cluster's gossip protocol, which Holdfast's cluster does not use."},
    {"metrics-port", "Monitoring"},
    {"tls-port", "TLS"},
};

// Of a single row; it comes before what the section says.
struct WithoutEffect {
  RowKey row;
  std::string_view why;
};

inline constexpr std::string_view kNoSyslog =
    "The server logs to `logfile` or standard output, not to syslog.";
inline constexpr std::string_view kNoTitle = "The server does not change its process title.";
inline constexpr std::string_view kNoReport =
    "After a crash, the server logs a report and terminates with the original signal.";
inline constexpr std::string_view kNoBinding = "Threads run on any CPU that the process may use.";
inline constexpr std::string_view kRedisTests = "These exist only for Redis's own tests.";
inline constexpr std::string_view kNoRdb =
    "A snapshot is not an RDB file. Those that are sent or exported always have a checksum.";
inline constexpr std::string_view kFreedLater = "Large values are always freed in the background.";
inline constexpr std::string_view kFixedDefragEffort =
    "Defragmentation works with a constant effort, in steps of a fixed size.";
inline constexpr std::string_view kOwnPace = "Background tasks schedule themselves.";

inline constexpr WithoutEffect kWithoutEffect[] = {
    {"io-threads-do-reads", "I/O threads always handle reads."},
    {"socket-mark-id", "The server does not mark sockets."},
    {"bind-source-addr", "The system chooses the address of outgoing connections."},
    {"syslog-enabled", kNoSyslog},
    {"syslog-ident", kNoSyslog},
    {"syslog-facility", kNoSyslog},
    {"always-show-logo", "The server has no logo."},
    {"set-proc-title", kNoTitle},
    {"proc-title-template", kNoTitle},
    {"crash-memcheck-enabled", kNoReport},
    {"use-exit-on-panic", kNoReport},
    {"watchdog-period", "There is no watchdog. Use SLOWLOG and LATENCY to find slow commands."},
    {"disable-thp", "Transparent huge pages are used while the data is far from any memory limit."},
    {"server_cpulist", kNoBinding},
    {"bio_cpulist", kNoBinding},
    {"aof_rewrite_cpulist", kNoBinding},
    {"bgsave_cpulist", kNoBinding},
    {"jemalloc-bg-thread", "jemalloc's background thread always runs."},
    {"ignore-warnings", "Warnings never prevent the server from starting."},
    {"locale-collate", "Scripts compare strings byte by byte."},
    {"sanitize-dump-payload", "Payloads are always fully validated."},
    {"no-appendfsync-on-rewrite", "A rewrite does not delay syncing the log."},
    {"aof-use-rdb-preamble", "Base files always contain commands with checksums."},
    {"aof-timestamp-enabled", "Every frame of the log has a timestamp."},
    {"aof-rewrite-incremental-fsync", "A rewrite does not delay syncing the log."},
    {"aof-disable-auto-gc", "Log files that are no longer needed are always removed."},
    {"rdbchecksum", kNoRdb},
    {"rdb-save-incremental-fsync", kNoRdb},
    {"rdb-del-sync-files", kNoRdb},
    {"rdb-key-save-delay", kRedisTests},
    {"key-load-delay", kRedisTests},
    {"lazyfree-lazy-eviction", kFreedLater},
    {"lazyfree-lazy-expire", kFreedLater},
    {"lazyfree-lazy-user-del", kFreedLater},
    {"activerehashing", "Hash tables grow one small segment at a time."},
    {"active-defrag-threshold-upper", kFixedDefragEffort},
    {"active-defrag-cycle-min", kFixedDefragEffort},
    {"active-defrag-max-scan-fields", kFixedDefragEffort},
    {"hz", kOwnPace},
    {"dynamic-hz", kOwnPace},
    {"active-expire-effort", kOwnPace},
    {"list-compress-depth", "Lists are not compressed."},
    {"lua-enable-deprecated-api", "The deprecated Lua functions are not available."},
    {"propagation-error-behavior", "A replica never skips a command that fails."},
    {"replica-lazy-flush", "The old data is always freed in the background."},
    {"replica-ignore-disk-write-errors", "A replica always waits until its log can be written."},
    {"repl-disable-tcp-nodelay", "The stream is always sent at once."},
};

constexpr const ConfigSection& SectionOf(size_t row) {
  const ConfigSection* found = kSections;
  for (const ConfigSection& section : kSections) {
    if (section.first.index <= row) found = &section;
  }
  return *found;
}

// Empty: it has its effect, or nobody has written down why not.
constexpr std::string_view WhyWithoutEffect(size_t row) {
  if ((kRows[row].flags & kInert) == 0) return "";
  for (const WithoutEffect& note : kWithoutEffect) {
    if (note.row.index == row) return note.why;
  }
  return SectionOf(row).without_effect;
}

}  // namespace holdfast::config
