#include "aof/format/field_time_limit.h"

#include <optional>
#include <vector>

#include "aof/format/request_parser.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "holdfast/text.h"

namespace holdfast::aof {
namespace {

struct FieldTimeArgument {
  size_t index = 0;
  int64_t latest = 0;  // in the unit of the argument
};

std::optional<FieldTimeArgument> FindFieldTime(std::span<const std::string_view> args) {
  constexpr int64_t kLatestSeconds = kLatestRedisFieldTimeMs / 1000;
  if (args.size() < 3) return std::nullopt;
  if (EqualIgnoringCase(args[0], "hpexpireat"))
    return FieldTimeArgument{2, kLatestRedisFieldTimeMs};
  if (EqualIgnoringCase(args[0], "hexpireat")) return FieldTimeArgument{2, kLatestSeconds};
  if (!EqualIgnoringCase(args[0], "hsetex") && !EqualIgnoringCase(args[0], "hgetex"))
    return std::nullopt;
  for (size_t i = 2; i + 1 < args.size() && !EqualIgnoringCase(args[i], "fields"); ++i) {
    if (EqualIgnoringCase(args[i], "pxat"))
      return FieldTimeArgument{i + 1, kLatestRedisFieldTimeMs};
    if (EqualIgnoringCase(args[i], "exat")) return FieldTimeArgument{i + 1, kLatestSeconds};
  }
  return std::nullopt;
}

}  // namespace

bool HasDistantFieldTime(std::span<const std::string_view> args) {
  const auto time = FindFieldTime(args);
  return time && ParseInteger(args[time->index]).value_or(0) > time->latest;
}

void AppendRequestForRedis(std::string& out, std::span<const std::string_view> args) {
  const auto time = FindFieldTime(args);
  HF_DCHECK(!time || time->index < args.size());
  if (!time || ParseInteger(args[time->index]).value_or(0) <= time->latest)
    return AppendRequest(out, args);
  const IntegerText latest(time->latest);
  std::vector<std::string_view> capped(args.begin(), args.end());
  capped[time->index] = latest.view();
  AppendRequest(out, capped);
}

}  // namespace holdfast::aof
