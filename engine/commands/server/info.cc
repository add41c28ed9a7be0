// INFO: which sections, in which order.
#include "engine/commands/server/info.h"

#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/cluster/group_info.h"
#include "engine/commands/cluster/node_info.h"
#include "engine/commands/server/handlers.h"
#include "engine/commands/server/info_sections.h"
#include "engine/commands/sharded_view.h"
#include "engine/stats/info_field.h"

namespace holdfast::commands {
namespace {

struct InfoSectionSpec {
  std::string_view name;
  bool by_default;  // INFO without arguments includes the section.
  void (*fill)(const InfoView&, InfoSection&);
};

void FillClusterSection(const InfoView& view, InfoSection& section) {
  const bool is_node = view.services->cluster != nullptr;
  section.fields.emplace_back("cluster_enabled", kFlagGauge, is_node);
  if (!is_node) return;
  AddClusterFields(*view.services, section.fields);
  AddGroupRecords(*view.services, section.records);
}

// Some clients read these fields to decide whether they should ask for the topology.
void HideClusterMode(std::vector<InfoSection>& sections) {
  for (InfoSection& section : sections) {
    for (InfoField& field : section.fields) {
      if (field.name() == "redis_mode") field = {"redis_mode", kPlainText, "standalone"};
      if (field.name() == "cluster_enabled") field = {"cluster_enabled", kFlagGauge, false};
    }
  }
}

constexpr InfoSectionSpec kInfoSections[] = {
    {"Server", true, FillServerSection},
    {"Clients", true, FillClientsSection},
    {"Memory", true, FillMemorySection},
    {"Persistence", true, FillPersistenceSection},
    {"Tiering", true, FillTieringSection},
    {"Advice", true, FillAdviceSection},
    {"Stats", true, FillStatsSection},
    {"Replication", true, FillReplicationSection},
    {"CPU", true, FillCpuSection},
    {"Modules", true, FillModulesSection},
    {"Commandstats", false, FillCommandstatsSection},
    {"Errorstats", true, FillErrorstatsSection},
    {"Latencystats", false, FillLatencystatsSection},
    {"Cluster", true, FillClusterSection},
    {"Keyspace", true, FillKeyspaceSection},
};

bool Wanted(const InfoSectionSpec& section, std::span<const std::string_view> names) {
  if (names.empty()) return section.by_default;
  for (const std::string_view name : names) {
    if (IsToken(name, "all") || IsToken(name, "everything")) return true;
    if (IsToken(name, "default") && section.by_default) return true;
    std::string lower(section.name);
    for (char& c : lower) c = static_cast<char>(c >= 'A' && c <= 'Z' ? c + 32 : c);
    if (IsToken(name, lower)) return true;
  }
  return false;
}

// Makes the counts of keys exact, unless the tier cannot answer, or takes too long for a caller
// that has not asked for them by name. Returns false if another thread has to do that.
bool SettleKeyCounts(CommandContext& ctx, InfoView& view) {
  const auto has_unknown = [](const keyspace::DatabaseSize& size) { return size.unknown != 0; };
  if (ctx.in_transaction || std::ranges::none_of(view.databases, has_unknown)) [[likely]]
    return true;
  keyspace::Keyspace& keyspace = *ctx.services.keyspace;
  keyspace::BoundedCounting* bounded =
      InfoNeedsExactCounts(ctx.args) ? nullptr : keyspace.cold_store()->bounded_counting();
  if (bounded != nullptr && bounded->IsOverdue()) return true;
  ctx.waits_briefly = bounded != nullptr;
  if (!ctx.may_wait) return false;
  // No blind write may begin between the end of the wait and the reading of the counts.
  const keyspace::ExactCounts::Looking looking(keyspace.exact_counts());
  if (bounded != nullptr) bounded->Settle(ctx.locks);
  for (size_t i = 0; i < view.databases.size(); ++i) {
    if (!has_unknown(view.databases[i])) continue;
    const int database = static_cast<int>(i);
    view.databases[i] =
        bounded != nullptr
            ? keyspace.SizeOf(ctx.locks, database)
            : keyspace.exact_counts().SettleSize(ctx.locks, database).value_or(view.databases[i]);
  }
  return true;
}

}  // namespace

void AddInfoFields(std::span<const InfoFieldSpec> specs, const InfoView& view,
                   InfoSection& section) {
  section.fields.reserve(section.fields.size() + specs.size());
  for (const InfoFieldSpec& spec : specs) section.fields.push_back(spec.Read(view));
}

std::vector<InfoSection> ReadInfoSections(InfoView& view, keyspace::LockedShards& locks,
                                          std::span<const std::string_view> names) {
  std::vector<InfoSection> sections;
  for (const InfoSectionSpec& spec : kInfoSections) {
    if (!Wanted(spec, names)) continue;
    if (spec.fill == FillKeyspaceSection) CollectAverageTtls(locks, view);
    InfoSection section{spec.name};
    spec.fill(view, section);
    sections.push_back(std::move(section));
  }
  return sections;
}

bool InfoNeedsExactCounts(std::span<const std::string_view> args) {
  return std::ranges::any_of(args.subspan(1),
                             [](std::string_view name) { return IsToken(name, "keyspace"); });
}

void Info(CommandContext& ctx) {
  const auto names = ctx.args.subspan(1);
  const bool wants_keys = std::ranges::any_of(kInfoSections, [&](const InfoSectionSpec& spec) {
    return spec.fill == FillKeyspaceSection && Wanted(spec, names);
  });
  InfoView view = CollectInfo(ctx);
  if (wants_keys && !SettleKeyCounts(ctx, view)) {
    ctx.must_wait = true;
    return;
  }
  std::vector<InfoSection> sections = ReadInfoSections(view, ctx.locks, names);
  if (IsOnPlainPort(ctx.session, *ctx.services.config)) HideClusterMode(sections);
  ctx.reply.Verbatim("txt", FormatInfo(sections));
}

}  // namespace holdfast::commands
