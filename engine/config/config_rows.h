// One row for every parameter of the configuration: Redis 7.0's, those 7.2 added, and Holdfast's.
// Everything that CONFIG GET, SET, REWRITE, the conf file and docs say comes from here.
//
// A row with kInert is accepted, stored and returned, but nothing reads it yet: when it is set to
// something else than its default the log names it, at the start and at CONFIG SET. Drop the flag
// with the change that gives the row its effect.
#pragma once

#include <climits>
#include <cstdint>
#include <span>
#include <string_view>

#include "engine/config/config_values.h"

namespace holdfast::config {

enum class ConfigKind : uint8_t {
  kBool,  // yes, no
  kInteger,
  kOctal,            // a file mode
  kMemory,           // bytes, with units k, kb, m, mb, g, gb
  kMemoryOrPercent,  // a percentage p is held as -p
  kEnum,
  kEnumSet,      // several names, or-ed
  kNotifyFlags,  // letters, or-ed
  kText,
  kTextList,  // words separated by spaces, each checked by the row's rule
};

constexpr bool HoldsText(ConfigKind kind) {
  return kind == ConfigKind::kText || kind == ConfigKind::kTextList;
}
// Whether a conf line may carry more or fewer than one value.
constexpr bool TakesManyArguments(ConfigKind kind) {
  return kind == ConfigKind::kTextList || kind == ConfigKind::kEnumSet;
}

// What a value must satisfy beyond its kind.
enum class ConfigRule : uint8_t {
  kNone,
  kSave,
  kHistoryKeep,
  kOutputBufferLimits,
  kOomScoreValues,
  kPercentiles,
  kBind,
  kReplicaOf,
  kFileName,        // no slash, may be empty
  kFileNameNeeded,  // no slash, not empty
  kTitleTemplate,
  kShutdownFlags,
  kHostname,
  kClampHz,
  kClampBacklog,
  kOfMachine,  // a percentage is of the machine's memory
  kPaths,      // without white space
  kPathPairs,
  kDiskLimit,    // The units t and tb are allowed too, and a size below 1 MB is not.
  kProbability,  // The text is a number above 0 and below 1.
  kVersion,      // The text has three numbers, as in 7.4.0.
};

inline constexpr std::string_view kDefaultRedisVersion = "7.4.0";

// Redis's. Whoever sets others wants the size of the log to decide when it is cut short.
inline constexpr int64_t kUsualRewritePercentage = 100;
inline constexpr int64_t kUsualRewriteMinBytes = int64_t{64} << 20;

inline constexpr uint16_t kImmutable = 1 << 0;   // not by CONFIG SET
inline constexpr uint16_t kProtected = 1 << 1;   // only if enable-protected-configs allows it
inline constexpr uint16_t kSensitive = 1 << 2;   // never in SLOWLOG, MONITOR or the log
inline constexpr uint16_t kHidden = 1 << 3;      // CONFIG GET only by its exact name
inline constexpr uint16_t kInert = 1 << 4;       // see above
inline constexpr uint16_t kNotLoading = 1 << 5;  // not by CONFIG SET while the log is replayed
inline constexpr uint16_t kFile = 1 << 6;        // of which CONFIG SET reads the same one again
// Setting it has an effect even if the value is the default, so CONFIG REWRITE keeps it.
inline constexpr uint16_t kKeptIfSet = 1 << 7;
// From level 2 on, the nodes of a cluster have one value, which the log carries.
inline constexpr uint16_t kShared = 1 << 8;

struct ConfigRow {
  std::string_view name;
  std::string_view alias;  // empty: none
  ConfigKind kind;
  ConfigRule rule;
  uint16_t flags;
  int64_t min;
  int64_t max;
  int64_t default_scalar;
  std::string_view default_text;
  std::span<const EnumName> names;
  std::string_view doc;
};

consteval ConfigRow Bool(std::string_view name, std::string_view alias, bool value, uint16_t flags,
                         std::string_view doc) {
  return {name, alias, ConfigKind::kBool, ConfigRule::kNone, flags, 0, 1, value ? 1 : 0, "",
          {},   doc};
}
consteval ConfigRow Int(std::string_view name, std::string_view alias, int64_t min, int64_t max,
                        int64_t value, uint16_t flags, std::string_view doc,
                        ConfigRule rule = ConfigRule::kNone) {
  return {name, alias, ConfigKind::kInteger, rule, flags, min, max, value, "", {}, doc};
}
consteval ConfigRow Memory(std::string_view name, std::string_view alias, int64_t min,
                           int64_t value, uint16_t flags, std::string_view doc,
                           ConfigRule rule = ConfigRule::kNone) {
  return {name, alias, ConfigKind::kMemory, rule, flags, min, LLONG_MAX, value, "", {}, doc};
}
consteval ConfigRow Enum(std::string_view name, std::string_view alias,
                         std::span<const EnumName> names, int64_t value, uint16_t flags,
                         std::string_view doc) {
  return {
      name,  alias, ConfigKind::kEnum, ConfigRule::kNone, flags, LLONG_MIN, LLONG_MAX, value, "",
      names, doc};
}
consteval ConfigRow Text(std::string_view name, std::string_view alias, std::string_view value,
                         uint16_t flags, std::string_view doc,
                         ConfigRule rule = ConfigRule::kNone) {
  return {name, alias, ConfigKind::kText, rule, flags, 0, 0, 0, value, {}, doc};
}
consteval ConfigRow List(std::string_view name, std::string_view alias, std::string_view value,
                         uint16_t flags, ConfigRule rule, std::string_view doc) {
  return {name, alias, ConfigKind::kTextList, rule, flags, 0, 0, 0, value, {}, doc};
}
consteval ConfigRow Scalar(std::string_view name, ConfigKind kind, ConfigRule rule, int64_t min,
                           int64_t max, int64_t value, std::span<const EnumName> names,
                           uint16_t flags, std::string_view doc) {
  return {name, "", kind, rule, flags, min, max, value, "", names, doc};
}
template <typename E>
consteval int64_t V(E value) {
  return static_cast<int64_t>(value);
}

inline constexpr ConfigRow kRows[] = {
    // Network
    List(
        "bind", "", "127.0.0.1 -::1", kKeptIfSet, ConfigRule::kBind,
        "Addresses to listen on. An address with a leading `-` is skipped if it is not available."),
    Int("port", "", 0, 65535, 6379, 0, "TCP port. 0 disables plain TCP."),
    Int("tcp-backlog", "", 0, INT_MAX, 511, kImmutable,
        "Length of the queue of pending connections on each listening socket."),
    Text("unixsocket", "", "", kImmutable,
         "Path of a Unix socket to listen on, in addition to the TCP ports."),
    Scalar("unixsocketperm", ConfigKind::kOctal, ConfigRule::kNone, 0, 0777, 0, {}, kImmutable,
           "Permissions of the Unix socket, in octal. With 0, the umask decides."),
    Text("unixsocketgroup", "", "", kImmutable,
         "Group that owns the Unix socket. If empty, it is the group of the process."),
    Int("timeout", "", 0, INT_MAX, 0, 0,
        "Seconds after which an idle client is disconnected. 0 means never."),
    Int("tcp-keepalive", "", 0, INT_MAX, 300, 0,
        "Seconds between TCP keepalive probes. 0 disables them."),
    Bool("protected-mode", "", true, 0,
         "Refuse remote clients as long as the store can be used without a password."),
    Int("maxclients", "", 1, UINT_MAX, 10000, 0, "Maximum number of connected clients."),
    Int("io-threads", "", 0, 128, 0, kImmutable,
        "Number of threads that serve connections. 0 means one for each core that the process may "
        "use, but at most one for each 32 MB of `maxmemory` beyond the first four."),
    Bool("io-threads-do-reads", "", false, kImmutable | kInert,
         "Redis 6 and 7: threads read too; here they always do"),
    List("client-output-buffer-limit", "",
         "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60", 0,
         ConfigRule::kOutputBufferLimits,
         "Output buffer limits for each client class: the hard limit in bytes, the soft limit in "
         "bytes, and the seconds that a client may stay above the soft limit. The changes that "
         "wait on disk for a new replica count only if you set the limit of that class."),
    Memory("client-query-buffer-limit", "", 1024 * 1024, 1024 * 1024 * 1024, 0,
           "Maximum size of one client's unparsed input and queued transaction."),
    Memory("proto-max-bulk-len", "", 1024 * 1024, 512ll * 1024 * 1024, kShared,
           "Maximum size of one string in a request."),
    Scalar("maxmemory-clients", ConfigKind::kMemoryOrPercent, ConfigRule::kNone, -100, LLONG_MAX, 0,
           {}, 0,
           "Maximum total size of all client buffers, in bytes or as a percentage of `maxmemory`. "
           "Above it, the clients with the largest buffers are disconnected. 0 means no limit."),
    Int("socket-mark-id", "", 0, UINT_MAX, 0, kImmutable | kInert, "SO_MARK of listening sockets"),
    Text("bind-source-addr", "", "", kInert, "source address of outgoing connections"),
    // Process
    Bool("daemonize", "", false, kImmutable, "Run in the background as a daemon."),
    Enum("supervised", "", kSupervisedNames, V(Supervised::kNo), kImmutable,
         "How to notify the service manager that the server is ready."),
    Text("pidfile", "", "", kImmutable, "File that contains the process ID while the server runs."),
    Enum("loglevel", "", kLogLevelNames, V(LogLevel::kNotice), 0,
         "Lowest severity that is written to the server log."),
    Text("logfile", "", "", kImmutable,
         "Path of the server log. If empty, the server logs to standard output."),
    Bool("hide-user-data-from-log", "", false, 0,
         "Leave the names of keys out of the server log, except in reports of data that cannot be "
         "loaded or applied."),
    Bool("syslog-enabled", "", false, kImmutable | kInert, "log to syslog"),
    Text("syslog-ident", "", "holdfast", kImmutable | kInert, "name in syslog"),
    Enum("syslog-facility", "", kSyslogFacilityNames, 16, kImmutable | kInert,
         "facility in syslog"),
    Int("databases", "", 1, INT_MAX, 16, kImmutable, "Number of logical databases."),
    Bool("always-show-logo", "", false, kImmutable | kInert, "Redis: show its logo at start"),
    Bool("set-proc-title", "", true, kImmutable | kInert, "change the name shown by ps"),
    Text("proc-title-template", "", "{title} {listen-addr} {server-mode}", kInert,
         "the name shown by ps", ConfigRule::kTitleTemplate),
    Scalar("shutdown-on-sigterm", ConfigKind::kEnumSet, ConfigRule::kShutdownFlags, 0, 15, 0,
           kShutdownNames, 0,
           "SHUTDOWN options to use on SIGTERM: `save`, `nosave`, `now`, `force`."),
    Scalar("shutdown-on-sigint", ConfigKind::kEnumSet, ConfigRule::kShutdownFlags, 0, 15, 0,
           kShutdownNames, 0,
           "SHUTDOWN options to use on SIGINT: `save`, `nosave`, `now`, `force`."),
    Int("shutdown-timeout", "", 0, INT_MAX, 10, 0,
        "Seconds for which a shutdown pauses writes and waits for replicas that are behind."),
    Bool("crash-log-enabled", "", true, 0,
         "Write a crash report to the server log if the server crashes."),
    Bool("crash-memcheck-enabled", "", true, kInert, "check memory on a crash"),
    Bool("use-exit-on-panic", "", false, kHidden | kInert,
         "exit instead of abort on a failed check"),
    Int("watchdog-period", "", 0, INT_MAX, 0, kHidden | kInert,
        "milliseconds after which a slow turn is logged; 0: off"),
    Bool("disable-thp", "", true, kImmutable | kInert,
         "switch transparent huge pages off for this process"),
    Enum("oom-score-adj", "", kOomScoreAdjNames, 0, 0,
         "Whether and how to adjust the process's score for the kernel's OOM killer."),
    List("oom-score-adj-values", "", "0 200 800", 0, ConfigRule::kOomScoreValues,
         "OOM scores for a primary, a replica and a background child. Holdfast uses only the "
         "first."),
    Text("server_cpulist", "", "", kImmutable | kInert, "CPUs of the server threads"),
    Text("bio_cpulist", "", "", kImmutable | kInert, "CPUs of background threads"),
    Text("aof_rewrite_cpulist", "", "", kImmutable | kInert, "CPUs of a log rewrite"),
    Text("bgsave_cpulist", "", "", kImmutable | kInert, "CPUs of a snapshot"),
    Bool("jemalloc-bg-thread", "", true, kInert, "let jemalloc purge in a thread"),
    Text("ignore-warnings", "", "", kInert, "start-up warnings that are not to be logged"),
    Text("locale-collate", "", "", kInert, "locale of Lua string comparison"),
    // Security
    Text("requirepass", "", "", kSensitive | kShared, "Password of the default user."),
    Text("aclfile", "", "", kImmutable,
         "File that defines the users. It is in Redis's ACL format, or in YAML or JSON if its name "
         "has that extension."),
    Enum("acl-pubsub-default", "", kAclPubsubNames, 0, kShared,
         "Channel permissions that a new user starts with."),
    Int("acllog-max-len", "", 0, LLONG_MAX, 128, 0, "Maximum number of entries in ACL LOG."),
    Enum("enable-protected-configs", "", kPermissionNames, V(Permission::kNo), kImmutable,
         "Whether CONFIG SET may change protected parameters."),
    Enum("enable-debug-command", "", kPermissionNames, V(Permission::kNo), kImmutable,
         "Whether clients may run DEBUG."),
    Enum("enable-module-command", "", kPermissionNames, V(Permission::kNo), kImmutable,
         "Whether clients may run MODULE LOAD and MODULE UNLOAD."),
    Text("module-directory", "", "", kImmutable,
         "Directory from which MODULE LOAD may load modules. If empty, MODULE LOAD is refused."),
    Enum("sanitize-dump-payload", "", kSanitizeNames, 0, kInert,
         "Redis: check RESTORE payloads deeply; here they always are"),
    // Data directory and AOF
    Text("dir", "", ".", kImmutable | kProtected | kNotLoading, "The data directory."),
    Bool("redis-compatible", "", false, kImmutable,
         "Give `dbfilename`, `appendonly`, `save` and `maxmemory-policy` the meanings that they "
         "have in Redis. For a server, the environment variable HOLDFAST_REDIS_COMPATIBLE=1 makes "
         "`yes` the default."),
    Text("redis-version", "", kDefaultRedisVersion, kImmutable,
         "The version of Redis that INFO, HELLO and scripts report.", ConfigRule::kVersion),
    Bool("appendonly", "", true, kNotLoading | kKeptIfSet,
         "Record every write in the append-only file (AOF)."),
    Text("appendfilename", "", "appendonly.aof", kImmutable,
         "Prefix of the names of the AOF files.", ConfigRule::kFileNameNeeded),
    Text("appenddirname", "", "appendonlydir", kImmutable,
         "Directory for the AOF files, inside `dir`.", ConfigRule::kFileNameNeeded),
    Enum("appendfsync", "", kAppendFsyncNames, V(AppendFsync::kEverysec), 0,
         "When the AOF is synced to disk: before each write is acknowledged (`always`), once a "
         "second (`everysec`), or when the operating system decides (`no`)."),
    Bool("no-appendfsync-on-rewrite", "", false, kInert, "do not sync while a rewrite runs"),
    Int("auto-aof-rewrite-percentage", "", 0, INT_MAX, kUsualRewritePercentage, 0,
        "Growth of the AOF, in percent, that starts an automatic rewrite. 0 disables automatic "
        "rewrites."),
    Memory("auto-aof-rewrite-min-size", "", 0, kUsualRewriteMinBytes, 0,
           "Minimum size of the AOF for an automatic rewrite."),
    Int("max-replay-time", "", 0, INT_MAX, 1000, kKeptIfSet,
        "Approximate limit, in milliseconds, on the time to replay the AOF at startup. The server "
        "takes a snapshot whenever the AOF would take longer. Unless you set this parameter, even "
        "to its default, these snapshots use at most an eighth of one core, and the AOF grows "
        "meanwhile, except in a cluster. The limit is off if it is 0, or if "
        "you change `auto-aof-rewrite-percentage` or `auto-aof-rewrite-min-size` from its default. "
        "Those two parameters then start the snapshots, as in Redis."),
    Bool("aof-load-truncated", "", true, 0,
         "If the AOF ends with an incomplete write, truncate it at startup instead of refusing to "
         "start."),
    Memory("aof-load-corrupt-tail-max-size", "", 0, 0, 0,
           "If the last file of the AOF is damaged at most this many bytes before its end, "
           "truncate it there at startup instead of refusing to start. The removed bytes are kept "
           "in a side file. 0 always refuses."),
    Bool("aof-use-rdb-preamble", "", true, kInert,
         "Redis: base files in RDB form; here they are RESP"),
    Bool("aof-timestamp-enabled", "", false, kInert,
         "Redis: time annotations in the log; here every frame has its time"),
    Bool("aof-rewrite-incremental-fsync", "", true, kInert, "sync a rewrite piece by piece"),
    Bool("aof-disable-auto-gc", "", false, kInert, "keep log files that are no longer needed"),
    Memory("aof-ring-size", "", 0, 0, kImmutable,
           "Size of the in-memory buffer for AOF records. 0 means 64mb or 1/16 of `maxmemory`, "
           "whichever is smaller."),
    // Snapshots
    List("save", "", "3600 1 300 100 60 10000", 0, ConfigRule::kSave,
         "Pairs of seconds and changes. A snapshot is taken when both numbers of a pair have been "
         "reached since the last one."),
    Text("dbfilename", "", "dump.rdb", kProtected,
         "Name of an RDB file in `dir` that is loaded at startup if there is no AOF.",
         ConfigRule::kFileName),
    Bool("save-writes-rdb", "", false, kKeptIfSet,
         "SAVE, BGSAVE and SHUTDOWN SAVE also write all data to `dbfilename`. With "
         "`redis-compatible` the default is `yes`, and `save` rules renew that file."),
    Text("import", "", "", kImmutable,
         "A dump.rdb, AOF, checkpoint or data directory to load at startup. `dir` must not contain "
         "a data set yet."),
    Bool("import-when-empty", "", false, kImmutable,
         "If `dir` already contains a data set, start with it and ignore `import`."),
    Bool("skip-unsupported-types", "", false, 0,
         "Let an import, the load of an RDB file or a full synchronization leave out the keys of "
         "types that Holdfast lacks, and list them in the log. Otherwise such a key is refused."),
    Bool("rdbcompression", "", true, 0, "Compress the values that DUMP returns."),
    Bool("rdbchecksum", "", true, kImmutable | kInert, "checksum in RDB files"),
    Bool("rdb-save-incremental-fsync", "", true, kInert, "sync an RDB file piece by piece"),
    Bool("rdb-del-sync-files", "", false, kInert, "remove RDB files of replication"),
    Int("rdb-key-save-delay", "", INT_MIN, INT_MAX, 0, kHidden | kInert,
        "Redis tests: microseconds of delay per saved key"),
    Int("key-load-delay", "", INT_MIN, INT_MAX, 0, kHidden | kInert,
        "Redis tests: microseconds of delay per loaded key"),
    Bool("stop-writes-on-bgsave-error", "", true, 0,
         "Refuse writes after a snapshot has failed, if `save` is not empty."),
    Int("snapshot-keep", "", 1, 10000, 1, 0, "Number of checkpoints to keep for restoring."),
    List("history-keep", "", "3600", kKeptIfSet, ConfigRule::kHistoryKeep,
         "Seconds of history that snapshots and AOF rewrites keep for restoring, if the disk has "
         "room. 0 keeps none. The word `always` after the number is accepted, and has no effect."),
    // Memory and the cold tier
    Scalar("maxmemory", ConfigKind::kMemoryOrPercent, ConfigRule::kOfMachine, -100, LLONG_MAX, 0,
           {}, kKeptIfSet,
           "Memory limit, in bytes or as a percentage. A percentage refers to the machine's memory "
           "or to the cgroup memory limit, whichever is smaller. 0 means no limit. A store that "
           "spills derives its default from that memory."),
    Enum("maxmemory-policy", "", kMaxmemoryPolicyNames, V(MaxmemoryPolicy::kAllkeysAdaptive),
         kShared | kKeptIfSet,
         "Which keys are evicted from memory first. With `eviction-action drop` the default is "
         "`noeviction`."),
    Int("maxmemory-samples", "", 1, INT_MAX, 5, 0,
        "Number of keys sampled to choose one for eviction (at most 64). Only the LRU, LFU and "
        "TTL policies use this setting."),
    Int("maxmemory-size-weight", "", 0, 100, 100, 0,
        "How much a key's size counts under the adaptive policies. 100 aims at the most hits, and "
        "0 at the most bytes served from memory."),
    Int("maxmemory-eviction-tenacity", "", 0, 100, 10, 0,
        "How long eviction may delay a command. Each step from 0 to 10 adds 50 microseconds, each "
        "further step adds 15%, and 100 means no limit."),
    Enum("eviction-action", "", kEvictionActionNames, V(EvictionAction::kSpill),
         kShared | kKeptIfSet,
         "What happens to an evicted key: `spill` moves it to the cold tier in `dir`, and `drop` "
         "deletes it. CONFIG SET refuses `spill` if the store was started without a cold tier."),
    Bool("cache-advice", "", false, 0,
         "Simulate small caches on a sample of the keys, so that `INFO advice` can show the hit "
         "ratio to expect with more or less memory or disk space, and under other policies."),
    Memory(
        "max-disk", "", 0, 0, 0,
        "Maximum disk space for the AOF, the snapshots and the cold tier. Above it, "
        "`max-disk-policy` applies. 0 means no limit, and any other value must be at least 1 MB. "
        "The units `t` and `tb` are allowed too.",
        ConfigRule::kDiskLimit),
    Enum("max-disk-policy", "", kMaxDiskPolicyNames, V(MaxDiskPolicy::kRefuse),
         kShared | kKeptIfSet,
         "What happens at `max-disk` or when the volume is full: `refuse` rejects writes that add "
         "data, and `drop-coldest` deletes cold keys in the order of `maxmemory-policy`."),
    Bool("max-disk-admission", "", false, 0,
         "With `drop-coldest`, a full cache deletes a large value instead of writing it to disk, "
         "if it was set after the first miss of its key and has not been read since."),
    Memory("compaction-rate-limit", "", 0, 100'000'000, kKeptIfSet,
           "Maximum bytes per second that compactions of the cold tier may write. 0 means no "
           "limit. The default does not apply while a disk limit slows or stops writes."),
    Bool("warmup", "", true, 0,
         "After a restart, load the keys that were hot back into memory in the background."),
    Memory("cold-collection-limit", "", 0, 0, kKeptIfSet,
           "A command that would have to bring more than this many bytes of one collection from "
           "the cold tier into memory is refused with an OOM error. With a `maxmemory`, the "
           "default is half of the request budget. 0 leaves only that budget as the limit."),
    Enum("cold-compression", "", kColdCompressionNames, V(ColdCompression::kZstd), kImmutable,
         "How compactions compress the cold tier. `lz4` makes cold reads faster, and `zstd` takes "
         "less disk space. Files that were written with either can be read."),
    Memory("cold-name-lists-from", "", 0, 16 << 20, kHidden | kImmutable,
           "The size of the cold tier's tables from which their key names are also kept in small "
           "lists. It exists for tests."),
    Memory("cold-scrub-rate", "", 0, 400 << 10, 0,
           "Bytes per second that the scrub reads to find damage in the cold tier and the "
           "checkpoints. 0 turns it off."),
    Int("cold-read-threads", "", 0, 256, 0, kImmutable,
        "Number of threads that read the cold tier. With 0, the number is chosen at startup."),
    Int("lfu-log-factor", "", 0, INT_MAX, 10, 0,
        "How slowly the LFU counter grows. A higher value needs more accesses for each increment."),
    Int("lfu-decay-time", "", 0, INT_MAX, 1, 0,
        "Minutes after which the LFU counter is decremented by one. 0 means never."),
    Bool("lazyfree-lazy-eviction", "", false, kInert, "free evicted values in the background"),
    Bool("lazyfree-lazy-expire", "", false, kInert, "free expired values in the background"),
    Bool("lazyfree-lazy-server-del", "", false, 0,
         "Send UNLINK instead of DEL to replicas when SPOP or RESTORE deletes a key. Large values "
         "are always freed in the background."),
    Bool("lazyfree-lazy-user-del", "", false, kInert, "DEL works as UNLINK"),
    Bool("lazyfree-lazy-user-flush", "", false, 0,
         "Make ASYNC the default for FLUSHALL and FLUSHDB."),
    Bool("activerehashing", "", true, kInert, "Redis: move its hash table in idle time"),
    Bool("activedefrag", "", false, 0,
         "Defragment memory even when `maxmemory` does not require it."),
    Memory("active-defrag-ignore-bytes", "", 1, 100ll << 20, 0,
           "With `activedefrag`, the least waste that starts a defragmentation."),
    Int("active-defrag-threshold-lower", "", 0, 1000, 10, 0,
        "With `activedefrag`, the least waste that starts a defragmentation, as a percentage of "
        "the allocated memory."),
    Int("active-defrag-threshold-upper", "", 0, 1000, 100, kInert,
        "percent of waste for full effort"),
    Int("active-defrag-cycle-min", "", 1, 99, 1, kInert, "least effort, percent of CPU"),
    Int("active-defrag-cycle-max", "", 1, 99, 25, 0,
        "Percentage of one core that a defragmentation may use, unless `maxmemory` requires it."),
    Int("active-defrag-max-scan-fields", "", 1, LLONG_MAX, 1000, kInert,
        "fields scanned in one step"),
    // Work in the background
    Int("hz", "", 0, INT_MAX, 10, kInert, "Redis: turns of background work a second",
        ConfigRule::kClampHz),
    Bool("dynamic-hz", "", true, kInert, "more turns with more clients"),
    Int("active-expire-effort", "", 1, 10, 1, kInert, "effort of the expire cycle"),
    // Encodings
    Int("hash-max-listpack-entries", "hash-max-ziplist-entries", 0, LLONG_MAX, 512, kShared,
        "Maximum number of fields in a hash that OBJECT ENCODING reports as `listpack`."),
    Memory("hash-max-listpack-value", "hash-max-ziplist-value", 0, 64, kShared,
           "Maximum length of a field or value in a hash that is reported as `listpack`."),
    Int("list-max-listpack-size", "list-max-ziplist-size", INT_MIN, INT_MAX, -2, kShared,
        "Maximum number of elements in a list that OBJECT ENCODING reports as `listpack`. The "
        "values -1 to -5 set a size limit of 4 to 64 KiB instead."),
    Int("list-compress-depth", "", 0, INT_MAX, 0, kInert,
        "nodes at both ends of a list that are not compressed"),
    Int("set-max-intset-entries", "", 0, LLONG_MAX, 512, kShared,
        "Maximum number of members in a set of integers that OBJECT ENCODING reports as `intset`."),
    Int("set-max-listpack-entries", "", 0, LLONG_MAX, 128, kShared,
        "Maximum number of members in a set that OBJECT ENCODING reports as `listpack`."),
    Memory("set-max-listpack-value", "", 0, 64, kShared,
           "Maximum length of a member in a set that is reported as `listpack`."),
    Int("zset-max-listpack-entries", "zset-max-ziplist-entries", 0, LLONG_MAX, 128, kShared,
        "Maximum number of members in a sorted set that OBJECT ENCODING reports as `listpack`."),
    Memory("zset-max-listpack-value", "zset-max-ziplist-value", 0, 64, kShared,
           "Maximum length of a member in a sorted set that is reported as `listpack`."),
    Memory("hll-sparse-max-bytes", "", 0, 3000, 0,
           "Maximum size of a HyperLogLog in the sparse encoding."),
    Text("bf-error-rate", "", "0.01", kShared,
         "False positive rate of a Bloom filter that is created without one.",
         ConfigRule::kProbability),
    Int("bf-initial-size", "", 1, 1 << 30, 100, kShared,
        "Capacity of a Bloom filter that is created without one."),
    Int("bf-expansion-factor", "", 0, 32768, 2, kShared,
        "Factor by which each new layer of a Bloom filter is larger than the previous one, unless "
        "the command gives another. With 0, the filter does not grow."),
    Memory("stream-node-max-bytes", "", 0, 4096, kShared,
           "Maximum size of a stream node. Approximate trimming (`~`) removes only whole nodes. 0 "
           "means no limit."),
    Int("stream-node-max-entries", "", 0, LLONG_MAX, 100, kShared,
        "Maximum number of entries in a stream node. 0 means no limit."),
    // Observation
    Int("slowlog-log-slower-than", "", -1, LLONG_MAX, 10000, 0,
        "Commands that take at least this many microseconds are recorded in the slow log. -1 "
        "disables the slow log."),
    Int("slowlog-max-len", "", 0, LLONG_MAX, 128, 0, "Maximum number of entries in the slow log."),
    Int("latency-monitor-threshold", "", 0, LLONG_MAX, 0, 0,
        "Events that take at least this many milliseconds are recorded by the latency monitor. 0 "
        "disables it."),
    Bool("latency-tracking", "", true, 0, "Keep a latency histogram for each command."),
    List("latency-tracking-info-percentiles", "", "50 99 99.9", 0, ConfigRule::kPercentiles,
         "Percentiles to report in INFO latencystats."),
    Scalar("notify-keyspace-events", ConfigKind::kNotifyFlags, ConfigRule::kNone, 0, LLONG_MAX, 0,
           {}, kShared, "Classes of keyspace events to publish."),
    Int("tracking-table-max-keys", "", 0, LLONG_MAX, 1000000, 0,
        "Maximum number of keys tracked for client-side caching. 0 means no limit."),
    // Scripts and modules
    Int("busy-reply-threshold", "lua-time-limit", 0, LLONG_MAX, 5000, kShared,
        "Milliseconds that a script may run before other clients get a BUSY error."),
    Bool("lua-enable-deprecated-api", "", false, kHidden | kInert | kImmutable,
         "deprecated functions in scripts"),
    Enum("propagation-error-behavior", "", kPropagationErrorNames, 0, kInert,
         "what an error in a replicated command does"),
    // Replication
    List("replicaof", "slaveof", "", kImmutable, ConfigRule::kReplicaOf,
         "Host and port of a primary whose data this store follows. REPLICAOF changes it."),
    Text("masteruser", "", "", kSensitive, "The user as which a replica logs in to its primary."),
    Text("masterauth", "", "", kSensitive, "The password with which a replica logs in."),
    Bool("replica-serve-stale-data", "slave-serve-stale-data", true, 0,
         "Let a replica serve reads while it is not connected to its primary."),
    Bool("replica-read-only", "slave-read-only", true, 0, "Refuse writes on a replica."),
    Bool("replica-ignore-maxmemory", "slave-ignore-maxmemory", true, 0,
         "Do not delete keys on a replica to stay within `maxmemory`."),
    Bool("replica-lazy-flush", "slave-lazy-flush", false, kInert,
         "flush in the background before a full sync"),
    Bool("replica-announced", "", true, 0,
         "Reported by a replica as `replica_announced` in INFO, for Sentinel. It has no other "
         "effect."),
    Bool("replica-ignore-disk-write-errors", "", false, kInert,
         "go on when the log of a replica cannot be written"),
    Int("replica-priority", "slave-priority", 0, INT_MAX, 100, 0,
        "Sentinel promotes the replica with the lowest priority, and never one with 0. A replica "
        "that has only a part of its primary's data reports 0."),
    Text("replica-announce-ip", "slave-announce-ip", "", 0,
         "The address that a replica reports to its primary."),
    Int("replica-announce-port", "slave-announce-port", 0, 65535, 0, 0,
        "The port that a replica reports to its primary. With 0 it is the port that it listens "
        "on."),
    Bool("repl-diskless-sync", "", true, kInert, "full sync without a file"),
    Int("repl-diskless-sync-delay", "", 0, INT_MAX, 5, kInert, "seconds to wait for more replicas"),
    Int("repl-diskless-sync-max-replicas", "", 0, INT_MAX, 0, kInert, "replicas that end the wait"),
    Enum("repl-diskless-load", "", kDisklessLoadNames, 0, kInert | kNotLoading,
         "load a full sync without a file"),
    Bool("repl-disable-tcp-nodelay", "", false, kInert, "fewer, larger packets"),
    Memory("repl-backlog-size", "", 1, 1024 * 1024, 0,
           "How much of the replication stream is kept for replicas that reconnect.",
           ConfigRule::kClampBacklog),
    Int("repl-backlog-ttl", "", 0, LLONG_MAX, 3600, 0,
        "Seconds for which the backlog is kept after the last replica has left. 0 means forever."),
    Int("repl-ping-replica-period", "repl-ping-slave-period", 1, INT_MAX, 10, 0,
        "Seconds between the pings that a primary sends to its replicas."),
    Int("repl-timeout", "", 1, INT_MAX, 60, 0,
        "Seconds after which a silent primary or replica is disconnected."),
    Memory("repl-spool-limit", "", 0, 0, 0,
           "The size of the largest RDB file that a replica accepts, and of the stream that it "
           "keeps on disk while it is behind. 0 means half of the free disk space. It also limits "
           "the stream that a primary keeps on disk for each replica, where 0 means the space "
           "that the store does not need."),
    Bool("repl-allow-unsafe-sync", "", false, 0,
         "Let a full synchronization go on, with a warning, if the disk has no room for the new "
         "data, or to keep a whole copy until that is durable."),
    Bool("repl-module-types", "", false, 0,
         "Send JSON documents and Bloom filters to replicas other than Holdfast. Set "
         "it only if those replicas have loaded the modules for these types."),
    Enum("repl-field-expiry", "", kFieldExpiryNames, 0, 0,
         "The format in which hash fields with an expiry time are sent to a replica that does not "
         "announce its version: `redis` for Redis 7.4 or `valkey` for Valkey 9. With `auto` such a "
         "replica is refused, and `redis-cli --rdb` gets the format of Redis."),
    Int("min-replicas-to-write", "min-slaves-to-write", 0, INT_MAX, 0, 0,
        "Refuse writes unless this many replicas are connected and not lagging."),
    Int("min-replicas-max-lag", "min-slaves-max-lag", 0, INT_MAX, 10, 0,
        "Maximum lag, in seconds, of a replica that counts for `min-replicas-to-write`. 0 disables "
        "that check."),
    // Cluster
    Bool("cluster-enabled", "", false, kImmutable,
         "Whether the server is a node of a cluster. The data directory decides this: it is `yes` "
         "after `cluster init` or `cluster join`. On any other directory, `yes` only logs a "
         "warning."),
    Int("cluster-port", "", 0, 65535, 0, kImmutable,
        "TCP port for other nodes, on the addresses of `bind`. 0 means `port` plus 10000."),
    Text("cluster-tls-cert-file", "", "", kImmutable,
         "The certificate that this node shows to other nodes, in PEM format."),
    Text("cluster-tls-key-file", "", "", kImmutable, "The private key of that certificate."),
    Text("cluster-tls-ca-cert-file", "", "", kImmutable,
         "The authority that signs the certificates of nodes. Whoever has such a certificate has "
         "full access to the data."),
    List("cluster-initial-group", "", "", kImmutable, ConfigRule::kNone,
         "The name of a group, and `NAME=HOST:PORT` for each of its first nodes. Several groups "
         "make a sharded cluster."),
    Bool("cluster-may-found", "", true, kImmutable,
         "Whether the nodes of `cluster-initial-group` found a cluster if all of them are empty."),
    Text("cluster-sentinel-name", "", "", 0,
         "The name under which this node tells Sentinel clients of the leader. If it is empty, the "
         "node does not answer them."),
    Enum("cluster-redirect", "", kClusterRedirectNames, V(ClusterRedirect::kForward), kShared,
         "What a node does with a command on keys that needs another node: `forward` sends it "
         "there, and `moved` answers MOVED."),
    Int("cluster-plain-port", "", 0, 65535, 0, kImmutable,
        "A further TCP port, on which commands are always forwarded. 0 means none."),
    Enum("cluster-cross-slot", "", kClusterCrossSlotNames, V(ClusterCrossSlot::kAllow), kShared,
         "With `refuse`, a command, transaction or script gets CROSSSLOT if its keys have "
         "different slots. A cluster with several groups always refuses them."),
    Bool("cluster-split-commands", "", false, kShared,
         "Whether forwarding splits MGET, MSET, DEL, UNLINK, EXISTS and TOUCH by slot. They are "
         "then not atomic."),
    Bool("cluster-split-transactions", "", false, 0,
         "Whether this node splits a plain client's transaction without WATCH by slot, instead of "
         "answering CROSSSLOT. It is then atomic only within each slot."),
    Bool("cluster-parallel-pipelines", "", false, 0,
         "Whether this node sends each group its share of a plain client's pipeline at once. The "
         "commands then keep their order only within each slot."),
    Bool(
        "cluster-export-own-group", "", false, 0,
        "Let replicas and `redis-cli --rdb` fetch this node's group of a sharded cluster, although "
        "it has only a part of the keys."),
    Memory("cluster-move-rate", "", 0, int64_t{32} << 20, kShared,
           "The bytes per second that a group copies when slots move to it. 0 means no limit."),
    Enum("read-consistency", "", kReadConsistencyNames, V(ReadConsistency::kLinearizable), kShared,
         "What reads in a cluster promise. See [reads](cluster.md#reads)."),
    Int("max-staleness-ms", "", 0, INT_MAX, 5000, 0,
        "A follower answers stale reads for this long after it was last up to date. 0 means "
        "without limit."),
    Int("cluster-election-timeout-ms", "", 50, 60000, 500, kImmutable,
        "A follower starts an election if the leader has been silent for one to two times this "
        "long. The leader sends ten heartbeats in this time."),
    Int("cluster-leader-wait-ms", "", 0, INT_MAX, 3000, 0,
        "How long a command waits for a leader before it is answered with CLUSTERDOWN."),
    Int("cluster-stall-timeout-ms", "", 0, INT_MAX, 10000, 0,
        "A leader whose disk or script has held up its clients for this long hands over to "
        "another node. 0 means never."),
    Bool("cluster-allow-replicaof-with-data", "", false, 0,
         "Let REPLICAOF replace the keys and functions of a cluster that follows no primary."),
    Memory("cluster-log-retention", "", 0, int64_t{1} << 30, 0,
           "The most log that a node keeps from before its newest snapshot for members that are "
           "behind. A member that needs more receives a snapshot."),
    Text("cluster-announce-ip", "", "", 0,
         "The address at which clients and other nodes reach this node. By default it is the host "
         "of its entry in `cluster-initial-group`, or else an address of `bind`."),
    Text("cluster-announce-hostname", "", "", 0,
         "A host name that is announced instead of the address.", ConfigRule::kHostname),
    Int("cluster-announce-port", "", 0, 65535, 0, 0,
        "The port that is announced to clients. 0 means `port`, or `tls-port` if that is 0."),
    Int("cluster-announce-bus-port", "", 0, 65535, 0, 0,
        "The port that is announced to other nodes. 0 means the port of the node's entry in "
        "`cluster-initial-group`, or else `cluster-port`."),
    Text("cluster-config-file", "", "nodes.conf", kImmutable | kInert, "file of the cluster state"),
    Int("cluster-node-timeout", "", 0, LLONG_MAX, 15000, kInert,
        "milliseconds until a silent node fails"),
    Int("cluster-migration-barrier", "", 0, INT_MAX, 1, kInert,
        "replicas that stay with a primary"),
    Bool("cluster-allow-replica-migration", "", true, kInert,
         "let replicas move to primaries without one"),
    Int("cluster-replica-validity-factor", "cluster-slave-validity-factor", 0, INT_MAX, 10, kInert,
        "how stale a replica may be to take over"),
    Bool("cluster-replica-no-failover", "cluster-slave-no-failover", false, kInert,
         "replicas do not take over"),
    Bool("cluster-require-full-coverage", "", true, kInert, "stop when a slot has no node"),
    Bool("cluster-allow-reads-when-down", "", false, kInert,
         "answer reads when the cluster is down"),
    Bool("cluster-allow-pubsubshard-when-down", "", true, kInert,
         "shard channels when the cluster is down"),
    Memory("cluster-link-sendbuf-limit", "", 0, 0, kInert, "bytes queued to one node; 0: no limit"),
    Text("cluster-announce-human-nodename", "", "", kInert, "name of this node in logs"),
    Int("cluster-announce-tls-port", "", 0, 65535, 0, kInert, "TLS port that this node reports"),
    Enum("cluster-preferred-endpoint-type", "", kEndpointNames, 0, kInert,
         "what a redirection names"),
    // Monitoring
    Int("metrics-port", "", 0, 65535, 0, kImmutable,
        "TCP port for the metrics, the health checks and the status page. It listens on the "
        "addresses of `bind`. 0 disables it."),
    Bool("metrics-tls", "", false, kImmutable,
         "Serve `metrics-port` with TLS, with the same certificate and settings as `tls-port`."),

    // TLS
    Int("tls-port", "", 0, 65535, 0, 0, "TCP port for TLS connections. 0 disables TLS."),
    Text("tls-cert-file", "", "", kFile, "The server's certificate, followed by its chain."),
    Text("tls-key-file", "", "", kFile, "Private key of the server's certificate."),
    Text("tls-key-file-pass", "", "", kSensitive, "Password for encrypted private keys."),
    List("tls-extra-cert-files", "", "", kFile, ConfigRule::kPathPairs,
         "Additional pairs of a certificate file and its key file. The server picks a certificate "
         "by the host name that the client requests (SNI)."),
    Text("tls-ca-cert-file", "", "", kFile, "CA certificates used to verify client certificates."),
    Text("tls-ca-cert-dir", "", "", kFile,
         "Directory of CA certificates used to verify client certificates."),
    List("tls-extra-ca-certs", "", "", kFile, ConfigRule::kPaths,
         "Additional files and directories of CA certificates."),
    Enum("tls-auth-clients", "", kTlsAuthClientsNames, 1, 0,
         "Whether clients must present a certificate."),
    Enum("tls-auth-clients-user", "", kTlsUserNames, 0, 0,
         "The field of a client certificate that contains a user name. The client is authenticated "
         "as that user, and must log in if there is no such enabled user."),
    Int("tls-auto-reload-interval", "", 0, INT_MAX, 0, 0,
        "Seconds between checks for replaced TLS files, which are then reloaded. 0 disables the "
        "checks."),
    Text("tls-protocols", "", "", 0,
         "Allowed protocol versions. If empty, TLSv1.2 and TLSv1.3 are allowed."),
    Text("tls-ciphers", "", "", 0, "Allowed ciphers for TLS 1.2."),
    Text("tls-ciphersuites", "", "", 0, "Allowed cipher suites for TLS 1.3."),
    Bool("tls-prefer-server-ciphers", "", false, 0,
         "Use the server's order of preference for ciphers instead of the client's."),
    Text("tls-dh-params-file", "", "", kFile, "Diffie-Hellman parameters for TLS 1.2."),
    Bool("tls-session-caching", "", true, 0, "Allow clients to resume TLS sessions."),
    Int("tls-session-cache-size", "", 0, INT_MAX, 20480, 0,
        "Maximum number of cached TLS sessions. 0 means no limit."),
    Int("tls-session-cache-timeout", "", 0, INT_MAX, 300, 0,
        "Seconds for which a TLS session stays cached."),
    Text("tls-client-cert-file", "", "", kFile,
         "The certificate for outgoing connections. If it is empty, `tls-cert-file` is used."),
    Text("tls-client-key-file", "", "", kFile, "The private key of `tls-client-cert-file`."),
    Text("tls-client-key-file-pass", "", "", kSensitive, "The password of `tls-client-key-file`."),
    Text("tls-expected-peer-name", "", "", 0,
         "Host names or IP addresses, separated by spaces. The certificate of a primary, of the "
         "source of an import, or of the target of MIGRATE must have one of them."),
    Bool("tls-replication", "", false, 0, "Use TLS for the connection to the primary."),
    Bool("tls-cluster", "", false, 0,
         "Use TLS for the connections of MIGRATE. The nodes of a cluster always use TLS."),
};

}  // namespace holdfast::config
