#include "server/process/start_summary.h"

#include <fmt/core.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/config/loss_report.h"

namespace holdfast::server {
namespace {

std::string BindSummary(const config::Config& config) {
  std::vector<std::string> names = config.Words("bind");
  for (std::string& name : names) {
    const bool optional = name.starts_with('-');
    if (optional) name.erase(0, 1);
    if (name == "*") name = "0.0.0.0";
    if (name == "::*") name = "::";
    if (optional) name += " (if available)";
  }
  return fmt::format("{}", fmt::join(names, " and "));
}

std::string AddressSummary(const config::Config& config, const StartFacts& facts) {
  std::vector<std::string> parts;
  const auto add_port = [&parts](std::string_view name, int64_t port) {
    if (port != 0) parts.push_back(fmt::format("{} {}", name, port));
  };
  if (const std::string addresses = BindSummary(config); !addresses.empty()) {
    add_port("port", config.Integer("port"));
    add_port("TLS port", config.Integer("tls-port"));
    add_port("cluster port", facts.cluster_port.value_or(0));
    add_port("metrics port", config.Integer("metrics-port"));
    if (!parts.empty()) parts.back() += " of " + addresses;
  }
  if (const std::string path = config.Path("unixsocket"); !path.empty())
    parts.push_back("Unix socket " + path);
  return fmt::format("{}", fmt::join(parts, ", "));
}

}  // namespace

void WriteStartSummary(const config::Config& config, const StartFacts& facts, Logger& log) {
  const bool is_node = facts.cluster_port.has_value();
  const config::StoreTraits traits{.has_cold_tier = facts.has_cold_tier || is_node,
                                   .is_cluster_node = is_node};
  log.Write(LogLevel::kNotice,
            fmt::format("Listening on {}; dir {}; {}", AddressSummary(config, facts),
                        config.Text("dir"), config::SummarizeLosses(config, traits)));
  config::ReportLossesAtStart(config, traits, log);
}

}  // namespace holdfast::server
