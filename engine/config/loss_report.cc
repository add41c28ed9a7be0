#include "engine/config/loss_report.h"

#include <fmt/core.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "engine/config/config_values.h"
#include "engine/config/memory_rules.h"
#include "engine/config/storage_rules.h"
#include "engine/config/value_text.h"

namespace holdfast::config {
namespace {

struct LossSentence {
  enum class Kind : uint8_t {
    kUsual,    // A start does not log it on a line of its own.
    kUnusual,  // A start logs it as a notice.
    kMistake,  // It is always a warning, because the operator probably meant something else.
  };
  std::string text;  // It is empty if there is nothing to say.
  int64_t risk = 0;  // Of two sentences on one subject, the higher number means that more is lost.
  Kind kind = Kind::kUsual;
};

LossSentence UnusualLoss(std::string text, int64_t risk = 1) {
  return {std::move(text), risk, LossSentence::Kind::kUnusual};
}

LossSentence ProbableMistake(std::string text) {
  return {std::move(text), 1, LossSentence::Kind::kMistake};
}

std::string SettingText(const Config& config, RowKey key) {
  return ValueText(kRows[key.index], config.ValueAt(key.index));
}

// The result uses the largest unit of the configuration file that keeps the number exact.
std::string SizeSettingText(int64_t bytes) {
  if (bytes % (int64_t{1} << 30) == 0) return fmt::format("{}gb", bytes >> 30);
  if (bytes % (int64_t{1} << 20) == 0) return fmt::format("{}mb", bytes >> 20);
  return fmt::format("{} bytes", bytes);
}

bool PolicyEvicts(const Config& config) {
  return config.Enum<MaxmemoryPolicy>("maxmemory-policy") != MaxmemoryPolicy::kNoEviction;
}

bool PolicyNeedsTtl(const Config& config) {
  return SettingText(config, "maxmemory-policy").starts_with("volatile-");
}

bool LeavesDeletionsToPrimary(const Config& config) {
  return config.Bool("replica-ignore-maxmemory") && !config.Text("replicaof").empty();
}

// The word after "durability" is the value of that field in INFO.
LossSentence DescribeDurability(const Config& config, StoreTraits traits) {
  if (traits.is_cluster_node) {
    return {
        "durability log-always (a write is acknowledged after a majority of the cluster has synced "
        "it)"};
  }
  if (config.Bool("appendonly")) {
    const auto policy = config.Enum<AppendFsync>("appendfsync");
    if (policy == AppendFsync::kAlways)
      return {"durability log-always (a write is acknowledged after it is synced)"};
    if (policy == AppendFsync::kEverysec)
      return {"durability log-everysec (the log is synced once per second)", 1};
    return {"durability log-no (the operating system decides when the log is synced)", 2};
  }
  if (!traits.has_cold_tier && !WritesDump(config))
    return {"durability none (a restart loses all data)", 5};
  if (config.SavePoints().empty()) {
    return {
        "durability snapshots-on-request (a restart loses the writes since the last SAVE or "
        "BGSAVE)",
        4};
  }
  return {"durability snapshots (a crash loses the writes since the last snapshot)", 3};
}

std::string MaxmemorySummary(const Config& config) {
  const int64_t limit = config.Integer("maxmemory");
  if (limit == 0) return "0 (no limit)";
  return limit < 0 ? fmt::format("{}% of the available memory", -limit) : SizeSettingText(limit);
}

LossSentence EffectOfEviction(const Config& config) {
  if (config.Integer("maxmemory") == 0) return {"nothing is evicted without maxmemory"};
  if (!Spills(config) && LeavesDeletionsToPrimary(config))
    return {"nothing is evicted while this server is a replica"};
  if (!PolicyEvicts(config) && !SpillsAnyKey(config))
    return {"nothing is evicted, and writes are refused at maxmemory"};
  if (!Spills(config)) return {"evicted keys are deleted", PolicyNeedsTtl(config) ? 1 : 2};
  const int64_t disk = config.Integer("max-disk");
  if (disk == 0 && DropsColdKeys(config) && !LeavesDeletionsToPrimary(config))
    return {"evicted keys move to disk, up to a limit that depends on the volume's free space"};
  if (disk == 0) return {"evicted keys move to disk, without a limit"};
  return {fmt::format("evicted keys move to disk, up to max-disk {} with max-disk-policy {}",
                      SizeSettingText(disk), SettingText(config, "max-disk-policy"))};
}

LossSentence DescribeEviction(const Config& config, StoreTraits /*traits*/) {
  const LossSentence effect = EffectOfEviction(config);
  return {fmt::format("maxmemory {}; maxmemory-policy {}; eviction-action {} ({})",
                      MaxmemorySummary(config), SettingText(config, "maxmemory-policy"),
                      SettingText(config, "eviction-action"), effect.text),
          effect.risk};
}

LossSentence DescribeDiskPolicy(const Config& config, StoreTraits traits) {
  const int64_t disk = config.Integer("max-disk");
  const std::string limit = fmt::format(
      "the files {}fill the volume",
      disk == 0 ? std::string() : fmt::format("reach max-disk {} or ", SizeSettingText(disk)));
  if (!DropsColdKeys(config))
    return {"max-disk-policy is refuse, so writes that add data are refused when " + limit};
  if (!traits.has_cold_tier) {
    return {
        "max-disk-policy is drop-coldest, but there is no cold tier, so writes that add data are "
        "refused when " +
        limit};
  }
  if (LeavesDeletionsToPrimary(config)) {
    return UnusualLoss(
        "max-disk-policy is drop-coldest, but it deletes no keys while this server is a replica",
        0);
  }
  const bool needs_ttl = PolicyNeedsTtl(config);
  const std::string_view rejections =
      RejectsNewValues(config)
          ? "; max-disk-admission is on, so a full cache also deletes new keys that it has not "
            "served yet"
          : "";
  return UnusualLoss(
      fmt::format("max-disk-policy is drop-coldest, so cold keys {}are deleted before {}{}",
                  needs_ttl ? "with a TTL " : "", limit, rejections),
      needs_ttl ? 1 : 2);
}

bool SpillsWithoutBeingAsked(const Config& config) {
  return config.IsSet("maxmemory-policy") && !config.IsSet("eviction-action") &&
         PolicyEvicts(config) && Spills(config);
}

// A configuration that was written for Redis expects its policy to delete keys.
LossSentence WarnOfImplicitSpill(const Config& config, StoreTraits /*traits*/) {
  if (config.Bool("redis-compatible") || !SpillsWithoutBeingAsked(config)) return {};
  if (config.Enum<MaxmemoryPolicy>("maxmemory-policy") == DefaultPolicy(EvictionAction::kSpill))
    return {};
  return ProbableMistake(fmt::format(
      "maxmemory-policy is {}, but eviction-action is not set, so evicted keys move to disk. Set "
      "'eviction-action drop' to delete them as Redis does, or set 'eviction-action spill' to keep "
      "them{}.{}",
      SettingText(config, "maxmemory-policy"),
      config.Integer("max-disk") == 0 ? " and 'max-disk' to limit the disk space that they use"
                                      : "",
      DropsColdKeys(config) ? ""
                            : " Writes are refused when the disk is full, unless you set "
                              "'max-disk-policy drop-coldest' or 'redis-compatible yes'."));
}

// Only the policies of Redis make drop-coldest the default, and only outside a cluster.
LossSentence WarnOfCacheThatFills(const Config& config, StoreTraits /*traits*/) {
  if (!config.Bool("redis-compatible") || !SpillsWithoutBeingAsked(config)) return {};
  if (config.Integer("maxmemory") == 0 || HasDerivedLimit(config) ||
      config.IsSet("max-disk-policy") || DropsColdKeys(config))
    return {};
  return ProbableMistake(fmt::format(
      "maxmemory-policy is {}, but max-disk-policy is not set and defaults to refuse, so no keys "
      "are deleted and writes fail when the disk is full. Set 'max-disk-policy drop-coldest' for a "
      "cache, or 'max-disk-policy refuse' to keep all keys.",
      SettingText(config, "maxmemory-policy")));
}

LossSentence WarnOfUnusedAdmission(const Config& config, StoreTraits /*traits*/) {
  if (!config.Bool("max-disk-admission") ||
      (RejectsNewValues(config) && config.Integer("maxmemory") != 0))
    return {};
  return ProbableMistake(
      "max-disk-admission has no effect, because it needs 'max-disk-policy drop-coldest', "
      "'eviction-action spill' and a maxmemory.");
}

LossSentence WarnOfTinyMaxmemory(const Config& config, StoreTraits /*traits*/) {
  constexpr int64_t kSmallestPlausibleBytes = int64_t{1} << 20;
  const int64_t limit = config.Integer("maxmemory");
  if (limit <= 0 || limit >= kSmallestPlausibleBytes) return {};
  return ProbableMistake(fmt::format(
      "maxmemory is only {} bytes, which is less than 1 MB, so {}writes may be refused. A number "
      "without a unit means bytes; write 100mb for 100 MB.",
      limit, EffectOfEviction(config).risk > 0 ? "keys are deleted and " : ""));
}

LossSentence DescribeHistory(const Config& config, StoreTraits /*traits*/) {
  const std::string setting = config.Text("history-keep");
  const std::string seconds = setting.substr(0, setting.find(' '));
  if (seconds == "0")
    return UnusualLoss("history-keep is 0, so no history is kept for undoing a mistake", 2);
  return {fmt::format("history-keep is {}, so the history goes back at most {} seconds", setting,
                      seconds),
          0};
}

LossSentence DescribeKeptSnapshots(const Config& config, StoreTraits /*traits*/) {
  const int64_t count = config.Integer("snapshot-keep");
  return {fmt::format("snapshot-keep is {}, so older checkpoints are deleted unless the history "
                      "needs them",
                      count),
          -count};
}

bool ReliesOnSaveRules(const Config& config) {
  return !config.Bool("appendonly") && !config.SavePoints().empty();
}

LossSentence DescribeFailedSnapshots(const Config& config, StoreTraits /*traits*/) {
  if (!ReliesOnSaveRules(config) || config.Bool("stop-writes-on-bgsave-error")) return {};
  return UnusualLoss(
      "stop-writes-on-bgsave-error is no and there is no AOF, so writes are accepted even while "
      "they cannot be saved");
}

LossSentence DescribeStopSignals(const Config& config, StoreTraits /*traits*/) {
  const bool on_sigterm = (config.Integer("shutdown-on-sigterm") & kShutdownNoSave) != 0;
  const bool on_sigint = (config.Integer("shutdown-on-sigint") & kShutdownNoSave) != 0;
  if (!ReliesOnSaveRules(config) || (!on_sigterm && !on_sigint)) return {};
  const bool on_both = on_sigterm && on_sigint;
  const std::string_view one = on_sigterm ? "shutdown-on-sigterm has" : "shutdown-on-sigint has";
  return UnusualLoss(
      fmt::format("{} nosave and there is no AOF, so such a stop loses the writes since the last "
                  "snapshot",
                  on_both ? "shutdown-on-sigterm and shutdown-on-sigint have" : one),
      on_both ? 2 : 1);
}

LossSentence DescribeTornEnd(const Config& config, StoreTraits /*traits*/) {
  if (config.Bool("aof-load-truncated"))
    return {"aof-load-truncated is yes, so a start removes an incomplete end of the AOF", 1};
  return {"aof-load-truncated is no, so a start refuses an AOF with an incomplete end"};
}

LossSentence DescribeDamagedEnd(const Config& config, StoreTraits /*traits*/) {
  const int64_t bytes = config.Integer("aof-load-corrupt-tail-max-size");
  if (bytes == 0) return {"aof-load-corrupt-tail-max-size is 0, so a start refuses a damaged AOF"};
  return UnusualLoss(
      fmt::format("aof-load-corrupt-tail-max-size is {}, so a start may cut that much off the end "
                  "of a damaged AOF, and the writes in that part are lost",
                  SizeSettingText(bytes)),
      bytes);
}

LossSentence DescribeUnsupportedTypes(const Config& config, StoreTraits /*traits*/) {
  if (!config.Bool("skip-unsupported-types"))
    return {"skip-unsupported-types is no, so a key of a type that Holdfast lacks stops a load"};
  return UnusualLoss(
      "skip-unsupported-types is yes, so an import, the load of an RDB file or a full "
      "synchronization leaves out the keys of types that Holdfast lacks");
}

// ReportLossChanges must watch every parameter that these functions read.
constexpr std::array kLossSubjects = {
    DescribeDurability,    DescribeEviction,        DescribeDiskPolicy,  WarnOfImplicitSpill,
    WarnOfCacheThatFills,  WarnOfUnusedAdmission,   WarnOfTinyMaxmemory, DescribeHistory,
    DescribeKeptSnapshots, DescribeFailedSnapshots, DescribeStopSignals, DescribeTornEnd,
    DescribeDamagedEnd,    DescribeUnsupportedTypes};

using LossSentences = std::array<LossSentence, kLossSubjects.size()>;

LossSentences DescribeLosses(const Config& config, StoreTraits traits) {
  LossSentences sentences;
  for (size_t i = 0; i < sentences.size(); ++i) sentences[i] = kLossSubjects[i](config, traits);
  return sentences;
}

void LogLossChange(const LossSentence& before, const LossSentence& now, Logger& logger) {
  if (now.text.empty() || now.text == before.text) return;
  const bool warns = now.kind == LossSentence::Kind::kMistake || now.risk > before.risk;
  logger.Write(warns ? holdfast::LogLevel::kWarning : holdfast::LogLevel::kNotice,
               "The settings have changed: " + now.text);
}

}  // namespace

std::string SummarizeLosses(const Config& config, StoreTraits traits) {
  return fmt::format("{}; {}", DescribeDurability(config, traits).text,
                     DescribeEviction(config, traits).text);
}

void ReportLossesAtStart(const Config& config, StoreTraits traits, Logger& logger) {
  for (const LossSentence& sentence : DescribeLosses(config, traits)) {
    if (sentence.kind == LossSentence::Kind::kUsual) continue;
    const bool warns = sentence.kind == LossSentence::Kind::kMistake;
    logger.Write(warns ? holdfast::LogLevel::kWarning : holdfast::LogLevel::kNotice, sentence.text);
  }
}

// Config calls one follower at a time, so the remembered sentences need no lock.
Subscription ReportLossChanges(Config& config, StoreTraits traits, Logger& logger) {
  return config.AfterChange(
      {"appendonly",
       "appendfsync",
       "save",
       "save-writes-rdb",
       "dbfilename",
       "maxmemory",
       "maxmemory-policy",
       "eviction-action",
       "max-disk",
       "max-disk-policy",
       "max-disk-admission",
       "replicaof",
       "replica-ignore-maxmemory",
       "history-keep",
       "snapshot-keep",
       "stop-writes-on-bgsave-error",
       "shutdown-on-sigterm",
       "shutdown-on-sigint",
       "aof-load-truncated",
       "aof-load-corrupt-tail-max-size",
       "skip-unsupported-types"},
      [traits, &logger, before = DescribeLosses(config, traits)](const Config& now) mutable {
        LossSentences sentences = DescribeLosses(now, traits);
        for (size_t i = 0; i < sentences.size(); ++i)
          LogLossChange(before[i], sentences[i], logger);
        before = std::move(sentences);
      });
}

}  // namespace holdfast::config
