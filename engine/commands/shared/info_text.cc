// Formats typed fields as INFO's text. No other code knows that text's syntax.
#include <fmt/format.h>

#include <cstdint>
#include <iterator>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "engine/commands/shared/info_text.h"
#include "engine/commands/shared/info_view.h"
#include "engine/stats/info_field.h"

namespace holdfast::commands {
namespace {

void AppendInfoNumber(const InfoField& field, std::string& out) {
  const InfoValue& value = field.value();
  const int decimals = field.type().decimals;
  if (decimals > 0 || std::holds_alternative<double>(value)) {
    fmt::format_to(std::back_inserter(out), "{:.{}f}", field.number(), decimals);
  } else if (std::holds_alternative<int64_t>(value)) {
    out += std::to_string(std::get<int64_t>(value));
  } else {
    out += std::to_string(std::get<uint64_t>(value));
  }
}

void AppendInfoValue(const InfoField& field, std::string& out) {
  switch (field.type().format) {
    case InfoFormat::kText:
      out += std::get<std::string>(field.value());
      break;
    case InfoFormat::kNumber:
      AppendInfoNumber(field, out);
      break;
    case InfoFormat::kPercentSign:
      AppendInfoNumber(field, out);
      out += '%';
      break;
    case InfoFormat::kHumanBytes:
      out += HumanBytes(std::get<uint64_t>(field.value()));
      break;
    case InfoFormat::kStatus:
      out += field.number() != 0 ? "ok" : "err";
      break;
  }
}

void AppendInfoRecord(const InfoRecord& record, std::string& out) {
  out.append(record.prefix).append(record.id).append(":");
  std::string_view separator;
  for (const InfoField& field : record.fields) {
    out.append(separator).append(field.name()).append("=");
    AppendInfoValue(field, out);
    separator = ",";
  }
  out += "\r\n";
}

}  // namespace

std::string FormatInfo(std::span<const InfoSection> sections) {
  std::string out;
  for (const InfoSection& section : sections) {
    if (!out.empty()) out += "\r\n";
    out.append("# ").append(section.name).append("\r\n");
    for (const InfoField& field : section.fields) {
      out.append(field.name()).append(":");
      AppendInfoValue(field, out);
      out += "\r\n";
    }
    for (const InfoRecord& record : section.records) AppendInfoRecord(record, out);
  }
  return out;
}

}  // namespace holdfast::commands
