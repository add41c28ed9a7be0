// The typed fields that INFO reports. A field has a value, a unit and a kind, so that a consumer
// such as a metrics exporter does not have to parse INFO's text.
#pragma once

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "holdfast/check.h"

namespace holdfast::commands {

enum class InfoKind : uint8_t {
  // A running total. It starts again when what it counts is reset, as by CONFIG RESETSTAT.
  kCounter,
  // A measurement that can rise and fall.
  kGauge,
  // Not a measurement: a name, an identifier, or another field's value repeated for human readers.
  kInformation,
};

enum class InfoUnit : uint8_t {
  kNone,  // Text, or a number that identifies something, such as a port.
  kCount,
  kFlag,  // 0 or 1.
  kBytes,
  kDays,
  kSeconds,  // As in Redis, -1 means that there is no such duration.
  kMilliseconds,
  kMicroseconds,
  kUnixSeconds,  // A point in time.
  kUnixMicroseconds,
  kRatio,    // 1 is the whole.
  kPercent,  // 100 is the whole.
  kPerSecond,
  kKibibytesPerSecond,
};

// How INFO's text shows a value.
enum class InfoFormat : uint8_t {
  kText,         // The value is text. With every other format it is a number.
  kNumber,       // "12" or "12.50"
  kPercentSign,  // "12.50%"
  kHumanBytes,   // "12.50M"
  kStatus,       // "ok" for 1 and "err" for 0
};

struct InfoType {
  InfoKind kind;
  InfoUnit unit;
  InfoFormat format = InfoFormat::kNumber;
  int decimals = 0;  // Only the text is rounded; the value keeps its precision.

  constexpr InfoType WithDecimals(int count) const { return {kind, unit, format, count}; }
};

inline constexpr InfoType kEventCounter{InfoKind::kCounter, InfoUnit::kCount};
inline constexpr InfoType kBytesCounter{InfoKind::kCounter, InfoUnit::kBytes};
inline constexpr InfoType kSecondsCounter{InfoKind::kCounter, InfoUnit::kSeconds};
inline constexpr InfoType kMillisecondsCounter{InfoKind::kCounter, InfoUnit::kMilliseconds};
inline constexpr InfoType kMicrosecondsCounter{InfoKind::kCounter, InfoUnit::kMicroseconds};

inline constexpr InfoType kCountGauge{InfoKind::kGauge, InfoUnit::kCount};
inline constexpr InfoType kFlagGauge{InfoKind::kGauge, InfoUnit::kFlag};
inline constexpr InfoType kStatusGauge{InfoKind::kGauge, InfoUnit::kFlag, InfoFormat::kStatus};
inline constexpr InfoType kBytesGauge{InfoKind::kGauge, InfoUnit::kBytes};
inline constexpr InfoType kSecondsGauge{InfoKind::kGauge, InfoUnit::kSeconds};
inline constexpr InfoType kMillisecondsGauge{InfoKind::kGauge, InfoUnit::kMilliseconds};
inline constexpr InfoType kMicrosecondsGauge{InfoKind::kGauge, InfoUnit::kMicroseconds};
inline constexpr InfoType kUnixSecondsGauge{InfoKind::kGauge, InfoUnit::kUnixSeconds};
inline constexpr InfoType kUnixMicrosecondsGauge{InfoKind::kGauge, InfoUnit::kUnixMicroseconds};
inline constexpr InfoType kPerSecondGauge{InfoKind::kGauge, InfoUnit::kPerSecond};
inline constexpr InfoType kBandwidthGauge =
    InfoType{InfoKind::kGauge, InfoUnit::kKibibytesPerSecond}.WithDecimals(2);
inline constexpr InfoType kRatioGauge =
    InfoType{InfoKind::kGauge, InfoUnit::kRatio}.WithDecimals(2);
inline constexpr InfoType kPercentGauge =
    InfoType{InfoKind::kGauge, InfoUnit::kPercent}.WithDecimals(2);
inline constexpr InfoType kPercentSignGauge =
    InfoType{InfoKind::kGauge, InfoUnit::kPercent, InfoFormat::kPercentSign}.WithDecimals(2);

inline constexpr InfoType kPlainText{InfoKind::kInformation, InfoUnit::kNone, InfoFormat::kText};
inline constexpr InfoType kPlainNumber{InfoKind::kInformation, InfoUnit::kNone};
inline constexpr InfoType kPlainDays{InfoKind::kInformation, InfoUnit::kDays};
inline constexpr InfoType kPlainHumanBytes{InfoKind::kInformation, InfoUnit::kBytes,
                                           InfoFormat::kHumanBytes};

using InfoValue = std::variant<int64_t, uint64_t, double, std::string>;

// Converts a number, a bool or a string without losing precision.
template <typename T>
InfoValue ToInfoValue(const T& value) {
  if constexpr (std::floating_point<T>) {
    return double{value};
  } else if constexpr (std::signed_integral<T>) {
    return int64_t{value};
  } else if constexpr (std::unsigned_integral<T>) {
    return uint64_t{value};
  } else {
    return std::string(value);
  }
}

class InfoField {
 public:
  InfoField(std::string_view name, InfoType type, InfoValue value)
      : name_(name), type_(type), value_(std::move(value)) {
    HF_DCHECK(!name_.empty());
    HF_DCHECK(is_text() == (type_.format == InfoFormat::kText));
    HF_DCHECK(!is_text() || type_.kind == InfoKind::kInformation);
  }
  template <typename T>
  InfoField(std::string_view name, InfoType type, const T& value)
      : InfoField(name, type, ToInfoValue(value)) {}

  const std::string& name() const { return name_; }
  const InfoType& type() const { return type_; }
  const InfoValue& value() const { return value_; }
  bool is_text() const { return std::holds_alternative<std::string>(value_); }

  // Returns the value of a field that is not text.
  double number() const {
    if (const auto* integer = std::get_if<int64_t>(&value_)) return static_cast<double>(*integer);
    if (const auto* integer = std::get_if<uint64_t>(&value_)) return static_cast<double>(*integer);
    HF_CHECK(!is_text());
    return std::get<double>(value_);
  }

 private:
  std::string name_;
  InfoType type_;
  InfoValue value_;
};

// A line with several fields that describe one thing. In "cmdstat_get:calls=2,usec=9", the prefix
// is "cmdstat_" and the id is "get".
struct InfoRecord {
  std::string_view prefix;
  std::string id;
  std::vector<InfoField> fields;
};

struct InfoSection {
  std::string_view name;  // As in the heading, for example "Memory".
  std::vector<InfoField> fields = {};
  std::vector<InfoRecord> records = {};  // The text shows them after the fields.
};

}  // namespace holdfast::commands
