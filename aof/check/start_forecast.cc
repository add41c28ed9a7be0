#include "aof/check/start_forecast.h"

#include <fmt/core.h>

#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

// Returns an empty text if the files do not stop a start.
std::string ReasonToRefuseStart(const StartFindings& findings) {
  if (findings.checkpoint == StartFindings::Checkpoint::kUnusable)
    return "until the checkpoint is repaired";
  if (findings.log.unsupported) return "unless a module or its configuration adds the command";
  if (findings.log.kind == LogVerdict::Kind::kDamage) return "until the log is repaired";
  if (findings.has_only_abandoned_file) return "until the unlisted log is moved away";
  return {};
}

}  // namespace

StartForecast ForecastStart(const StartFindings& findings) {
  HF_CHECK(findings.log.kind != LogVerdict::Kind::kReachedTime && findings.needed_databases > 0);
  StartForecast forecast{.needed_databases = findings.needed_databases, .text = {}};
  if (const std::string reason = ReasonToRefuseStart(findings); !reason.empty()) {
    forecast.text = "the server refuses to start " + reason;
    return forecast;
  }
  forecast.starts = findings.needed_databases <= findings.server_databases;
  forecast.text = forecast.starts
                      ? "the server starts with this data"
                      : fmt::format("the server refuses to start unless 'databases' is at least {}",
                                    findings.needed_databases);
  if (findings.log.kind == LogVerdict::Kind::kTorn)
    forecast.text += "; it removes the torn end, unless 'aof-load-truncated' is 'no'";
  if (findings.checkpoint == StartFindings::Checkpoint::kHasDamagedKeys)
    forecast.text += "; the keys that it cannot rebuild answer with an error";
  return forecast;
}

}  // namespace holdfast::aof
