#include "server/monitor/metric_name.h"

#include <algorithm>
#include <cctype>
#include <vector>

namespace holdfast::monitor {
namespace {

using commands::InfoUnit;

// The suffix takes the place of these words.
constexpr std::string_view kUnitWords[] = {
    "bytes", "kbps", "days", "seconds", "sec", "milliseconds", "ms", "usec", "us", "perc", "ratio",
};

std::string_view SuffixOf(InfoUnit unit) {
  switch (unit) {
    case InfoUnit::kNone:
    case InfoUnit::kCount:
    case InfoUnit::kFlag:
      return "";
    case InfoUnit::kBytes:
      return "_bytes";
    case InfoUnit::kDays:
    case InfoUnit::kSeconds:
    case InfoUnit::kMilliseconds:
    case InfoUnit::kMicroseconds:
      return "_seconds";
    case InfoUnit::kUnixSeconds:
    case InfoUnit::kUnixMicroseconds:
      return "_timestamp_seconds";
    case InfoUnit::kRatio:
    case InfoUnit::kPercent:
      return "_ratio";
    case InfoUnit::kPerSecond:
      return "_per_second";
    case InfoUnit::kKibibytesPerSecond:
      return "_bytes_per_second";
  }
  return "";
}

std::vector<std::string> WordsWithoutUnits(std::string_view name) {
  std::vector<std::string> words(1);
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x80 && std::isalnum(byte) != 0) {
      words.back() += static_cast<char>(std::tolower(byte));
    } else {
      words.emplace_back();
    }
  }
  std::erase_if(words, [](const std::string& word) {
    return word.empty() || std::ranges::count(kUnitWords, word) > 0;
  });
  return words;
}

}  // namespace

std::string MetricName(std::string_view field_name, const commands::InfoType& type) {
  std::vector<std::string> words = WordsWithoutUnits(field_name);
  const auto drop_last = [&words](std::string_view word) {
    if (words.size() > 1 && words.back() == word) words.pop_back();
  };
  const std::string_view suffix = SuffixOf(type.unit);
  const bool is_counter = type.kind == commands::InfoKind::kCounter;
  if (is_counter) std::erase(words, "total");
  if (is_counter) drop_last("count");
  if (suffix.ends_with("_seconds")) drop_last("in");  // as in "uptime_in_seconds"
  if (suffix.starts_with("_timestamp")) drop_last("time");
  if (type.unit == InfoUnit::kPerSecond) drop_last("per");

  std::string name = "holdfast";
  for (const std::string& word : words) name += "_" + word;
  name += suffix;
  if (is_counter) return name + "_total";
  if (type.format == commands::InfoFormat::kText) return name + "_info";
  // Prometheus reserves these endings for counters and histograms.
  for (const std::string_view reserved : {"_total", "_count", "_sum", "_bucket"}) {
    if (name.ends_with(reserved)) return name + "_value";
  }
  return name;
}

double InBaseUnit(double value, InfoUnit unit) {
  switch (unit) {
    case InfoUnit::kDays:
      return value * 86400;
    case InfoUnit::kMilliseconds:
      return value / 1e3;
    case InfoUnit::kMicroseconds:
    case InfoUnit::kUnixMicroseconds:
      return value / 1e6;
    case InfoUnit::kPercent:
      return value / 100;
    case InfoUnit::kKibibytesPerSecond:
      return value * 1024;
    default:
      return value;
  }
}

}  // namespace holdfast::monitor
