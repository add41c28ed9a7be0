// INFO's sections that have one record for each module, command, error code or database.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/listed_modules.h"
#include "engine/commands/server/info_sections.h"
#include "engine/config/config.h"
#include "engine/stats/info_field.h"
#include "holdfast/check.h"

namespace holdfast::commands {
namespace {

template <typename Visit>
void ForEachCommand(const InfoView& view, const Visit& visit) {
  for (const CommandEntry* entry : view.services->table->entries())
    visit(entry->spec->name, view.services->statistics->SumCommand(entry->index));
}

// The upper bound, in microseconds, of the bucket that holds the command at `percentile`.
double PercentileUs(const Statistics::CommandTotals& totals, double percentile) {
  const auto target = percentile / 100 * static_cast<double>(totals.tracked());
  double cumulative = 0;
  for (size_t i = 0; i < kLatencyBuckets; ++i) {
    cumulative += static_cast<double>(totals.histogram[i]);
    if (cumulative >= target && cumulative > 0)
      return static_cast<double>((uint64_t{1024} << i) - 1) / 1000;
  }
  return 0;
}

}  // namespace

void FillModulesSection(const InfoView& view, InfoSection& section) {
  for (const ModuleState& module : ListedModules(view.services->modules)) {
    std::vector<InfoField> fields = {
        {"name", kPlainText, module.name}, {"ver", kPlainNumber, module.version},
        {"api", kPlainNumber, 1},          {"filters", kPlainNumber, 0},
        {"usedby", kPlainText, "[]"},      {"using", kPlainText, "[]"},
        {"options", kPlainText, "[]"},
    };
    section.records.push_back({"module", "", std::move(fields)});
  }
}

void FillErrorstatsSection(const InfoView& view, InfoSection& section) {
  for (const auto& [code, count] : view.services->statistics->Errors())
    section.records.push_back({"errorstat_", code, {{"count", kEventCounter, count}}});
}

void FillCommandstatsSection(const InfoView& view, InfoSection& section) {
  ForEachCommand(view, [&](std::string_view name, const Statistics::CommandTotals& totals) {
    if (totals.calls == 0 && totals.rejected == 0 && totals.failed == 0) return;
    const double usec = static_cast<double>(totals.nanoseconds) / 1000;
    const double usec_per_call = totals.calls == 0 ? 0.0 : usec / static_cast<double>(totals.calls);
    std::vector<InfoField> fields = {
        {"calls", kEventCounter, totals.calls},
        {"usec", kMicrosecondsCounter, totals.nanoseconds / 1000},
        {"usec_per_call", kMicrosecondsGauge.WithDecimals(2), usec_per_call},
        {"rejected_calls", kEventCounter, totals.rejected},
        {"failed_calls", kEventCounter, totals.failed},
    };
    section.records.push_back({"cmdstat_", std::string(name), std::move(fields)});
  });
}

void FillLatencystatsSection(const InfoView& view, InfoSection& section) {
  if (!view.services->config->Bool("latency-tracking")) return;
  const std::vector<std::string> percentiles =
      view.services->config->Words("latency-tracking-info-percentiles");
  ForEachCommand(view, [&](std::string_view name, const Statistics::CommandTotals& totals) {
    if (totals.tracked() == 0) return;
    std::vector<InfoField> fields;
    for (const std::string& percentile : percentiles) {
      fields.emplace_back("p" + percentile, kMicrosecondsGauge.WithDecimals(3),
                          PercentileUs(totals, LeadingDouble(percentile)));
    }
    section.records.push_back({"latency_percentiles_usec_", std::string(name), std::move(fields)});
  });
}

void FillKeyspaceSection(const InfoView& view, InfoSection& section) {
  HF_CHECK(view.average_ttls_ms.size() == view.databases.size());
  for (size_t i = 0; i < view.databases.size(); ++i) {
    const auto& database = view.databases[i];
    if (database.keys == 0 && database.expiring == 0) continue;
    std::vector<InfoField> fields = {
        {"keys", kCountGauge, database.keys},
        {"expires", kCountGauge, database.expiring},
        {"avg_ttl", kMillisecondsGauge, view.average_ttls_ms[i]},
    };
    section.records.push_back({"db", std::to_string(i), std::move(fields)});
  }
}

}  // namespace holdfast::commands
