#include "aof/check/time_text.h"

#include <fmt/core.h>
#include <time.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "aof/check/cut_cost.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "holdfast/text.h"

namespace holdfast::aof {
namespace {

constexpr std::string_view kDigitsOfTime = "0123456789";
constexpr std::pair<std::string_view, int64_t> kSecondsOfTimeUnits[] = {
    {"s", 1},    {"sec", 1},   {"second", 1},  {"m", 60},    {"min", 60},    {"minute", 60},
    {"h", 3600}, {"hr", 3600}, {"hour", 3600}, {"d", 86400}, {"day", 86400}, {"week", 604800}};

// Each function consumes what it has recognized, and the spaces after it.
class TimeScanner {
 public:
  explicit TimeScanner(std::string_view text) : rest_(text) { Advance(0); }

  bool AtEnd() const { return rest_.empty(); }
  size_t DigitsAhead() const {
    return std::min(rest_.find_first_not_of(kDigitsOfTime), rest_.size());
  }
  bool Skip(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    Advance(word.size());
    return true;
  }
  std::string_view Run(std::string_view characters) {
    const std::string_view run = rest_.substr(0, rest_.find_first_not_of(characters));
    Advance(run.size());
    return run;
  }
  // Returns -1 if there are too few digits.
  int Number(size_t least_digits, size_t most_digits) {
    HF_DCHECK(least_digits > 0 && most_digits <= 9);
    const size_t digits = std::min(DigitsAhead(), most_digits);
    if (digits < least_digits) return -1;
    int number = 0;
    for (const char digit : rest_.substr(0, digits)) number = 10 * number + (digit - '0');
    Advance(digits);
    return number;
  }
  // Reads the digits after a decimal point. Returns -1 if there are none.
  int Thousandths() {
    const std::string digits(Run(kDigitsOfTime));
    return TimeScanner(digits + "00").Number(3, 3);
  }

 private:
  void Advance(size_t bytes) {
    HF_DCHECK(bytes <= rest_.size());
    rest_.remove_prefix(std::min(rest_.find_first_not_of(' ', bytes), rest_.size()));
  }

  std::string_view rest_;
};

// Fewer than three decimals are refused, because "14.30" is hardly meant as a Unix time.
std::optional<UnixMs> ScanUnixTime(TimeScanner in) {
  in.Skip("@");
  const int64_t seconds = ParseInteger(in.Run(kDigitsOfTime)).value_or(0);
  const int ms = TimeScanner(in.Skip(".") ? in.Run(kDigitsOfTime) : "999").Number(3, 3);
  if (seconds <= 0 || seconds >= INT64_MAX / 1000 || ms < 0 || !in.AtEnd()) return std::nullopt;
  return seconds * 1000 + ms;
}

std::optional<UnixMs> ScanTimeAgo(TimeScanner in, UnixMs unix_ms) {
  do {
    const int64_t whole = in.Skip("a ") || in.Skip("an ") ? 1 : in.Number(1, 9);
    const int thousandths = in.Skip(".") ? in.Thousandths() : 0;
    std::string_view name = in.Run("abcdefghijklmnopqrstuvwxyz");
    if (name.size() > 2 && name.ends_with('s')) name.remove_suffix(1);
    const auto* unit =
        std::ranges::find(kSecondsOfTimeUnits, name, [](const auto& row) { return row.first; });
    if (whole < 0 || thousandths < 0 || unit == std::end(kSecondsOfTimeUnits)) return std::nullopt;
    unix_ms -= (whole * 1000 + thousandths) * unit->second;
    if (unix_ms <= 0) return std::nullopt;
    in.Skip("and ");
  } while (!in.Skip("ago"));
  return in.AtEnd() ? std::optional(unix_ms) : std::nullopt;
}

struct CalendarTime {
  std::optional<std::chrono::year_month_day> date;
  int days_ago = 0;  // This applies if there is no date.
  int hour = 0;
  int minute = 0;
  int second = 0;
  int ms = 999;
  std::optional<int> zone_seconds;  // The local zone has none.
  std::string_view local_zone_name;
};

// Returns 0 if no name of a month follows.
int ScanMonthName(TimeScanner& in) {
  constexpr std::string_view kMonths[] = {"jan", "feb", "mar", "apr", "may", "jun",
                                          "jul", "aug", "sep", "oct", "nov", "dec"};
  for (int month = 0; month < std::ssize(kMonths); ++month) {
    if (in.Skip(kMonths[month])) return month + 1;
  }
  return 0;
}

// Reads "02 Jan 2027", as the server logs it. The command `date` puts the day of the week first,
// and may put the year last, as in "Sat Jan  2 17:50:32 UTC 2027". The year is 0 then.
bool ScanDateWithMonthName(TimeScanner& in, CalendarTime& written) {
  TimeScanner ahead = in;
  for (const std::string_view day : {"mon", "tue", "wed", "thu", "fri", "sat", "sun"}) {
    if (ahead.Skip(day)) ahead.Skip(",");
  }
  int day = ahead.Number(1, 2);
  const int month = ScanMonthName(ahead);
  if (day < 0) day = ahead.Number(1, 2);
  if (month == 0 || day < 0) return false;
  written.date = std::chrono::year(std::max(ahead.Number(4, 4), 0)) / month / day;
  in = ahead;
  return true;
}

bool ScanFinalYear(TimeScanner& in, CalendarTime& written) {
  if (!written.date) return true;
  if (written.date->year() == std::chrono::year(0)) {
    const int year = in.Number(4, 4);
    if (year < 0) return false;
    written.date = std::chrono::year(year) / written.date->month() / written.date->day();
  }
  return written.date->ok();
}

bool ScanCalendarDate(TimeScanner& in, CalendarTime& written) {
  if (ScanDateWithMonthName(in, written)) return true;
  if (in.Skip("yesterday")) written.days_ago = 1;
  if (written.days_ago > 0 || in.Skip("today")) return true;
  const int year = in.Number(4, 4);
  if (year < 0) return true;
  const int month = in.Skip("-") ? in.Number(1, 2) : -1;
  const int day = in.Skip("-") ? in.Number(1, 2) : -1;
  if (month < 0 || day < 0) return false;
  in.Skip("t");
  written.date = std::chrono::year(year) / month / day;
  return written.date->ok();
}

bool ScanTimeOfDay(TimeScanner& in, CalendarTime& written) {
  written.hour = in.Number(1, 2);
  written.minute = in.Skip(":") ? in.Number(2, 2) : -1;
  if (in.Skip(":")) {
    written.second = in.Number(2, 2);
    if (in.Skip(".") || in.Skip(",")) written.ms = in.Thousandths();
  }
  if (const bool pm = in.Skip("pm"); pm || in.Skip("am")) {
    if (written.hour < 1 || written.hour > 12) return false;
    written.hour = written.hour % 12 + (pm ? 12 : 0);
  }
  return std::min({written.hour, written.minute, written.second, written.ms}) >= 0 &&
         written.hour < 24 && written.minute < 60 && written.second < 60;
}

// Abbreviations other than these and those of the local zone are refused, because many of them
// stand for several zones.
bool ScanTimeZone(TimeScanner& in, CalendarTime& written) {
  if (in.Skip("utc") || in.Skip("gmt") || in.Skip("z")) written.zone_seconds = 0;
  if (!written.zone_seconds) written.local_zone_name = in.Run("abcdefghijklmnopqrstuvwxyz");
  const bool west = in.Skip("-");
  if (!west && !in.Skip("+")) return true;
  const int hours = in.Number(1, 2);
  const int minutes = in.Skip(":") || in.DigitsAhead() == 2 ? in.Number(2, 2) : 0;
  written.zone_seconds = (west ? -60 : 60) * (hours * 60 + minutes);
  return hours >= 0 && hours <= 14 && minutes >= 0 && minutes < 60;
}

// Returns the offset of the local zone from UTC at a time.
int64_t LocalZoneSeconds(time_t unix_seconds) {
  tm fields{};
  ::tzset();
  return ::localtime_r(&unix_seconds, &fields) != nullptr ? fields.tm_gmtoff : 0;
}

std::string LocalZoneName(time_t unix_seconds) {
  tm fields{};
  return ::localtime_r(&unix_seconds, &fields) != nullptr ? InLowerCase(fields.tm_zone) : "";
}

// Returns 0 if the name of the zone is not that of the local one at that time, and nothing for a
// local time that a change of the clocks has skipped or repeated.
std::optional<UnixMs> ResolveCalendarTime(const CalendarTime& written, UnixMs now_ms) {
  constexpr int64_t kDay = 86400;
  const int64_t now = now_ms / 1000;
  const int64_t zone_now = written.zone_seconds ? *written.zone_seconds : LocalZoneSeconds(now);
  const int64_t day = written.date ? std::chrono::sys_days(*written.date).time_since_epoch().count()
                                   : (now + zone_now) / kDay - written.days_ago;
  const int64_t wall = ((day * 24 + written.hour) * 60 + written.minute) * 60 + written.second;
  if (written.zone_seconds) return (wall - *written.zone_seconds) * 1000 + written.ms;
  const int64_t before = LocalZoneSeconds(wall - kDay);
  const int64_t after = LocalZoneSeconds(wall + kDay);
  if (!written.local_zone_name.empty()) {
    for (const int64_t zone : {before, after}) {
      if (LocalZoneSeconds(wall - zone) == zone &&
          LocalZoneName(wall - zone) == written.local_zone_name)
        return (wall - zone) * 1000 + written.ms;
    }
    return 0;
  }
  const bool is_before = LocalZoneSeconds(wall - before) == before;
  if (before != after && is_before == (LocalZoneSeconds(wall - after) == after))
    return std::nullopt;
  return (wall - (is_before ? before : after)) * 1000 + written.ms;
}

}  // namespace

UnixMs PresentUnixMs() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

Result<UnixMs> ParseTimeText(std::string_view text, UnixMs now_ms) {
  const std::string lower = InLowerCase(text);
  TimeScanner in(lower);
  if (lower == "now") return now_ms;
  if (const auto unix_ms = ScanUnixTime(in)) return *unix_ms;
  if (const auto unix_ms = ScanTimeAgo(in, now_ms)) return *unix_ms;
  CalendarTime written;
  if (ScanCalendarDate(in, written) && ScanTimeOfDay(in, written) && ScanTimeZone(in, written) &&
      ScanFinalYear(in, written) && in.AtEnd()) {
    const std::optional<UnixMs> unix_ms = ResolveCalendarTime(written, now_ms);
    if (!unix_ms) {
      return MakeError(ErrorCode::kInvalidArgument,
                       fmt::format("the local clocks were changed around '{}': add the offset of "
                                   "the zone, such as +02:00",
                                   text));
    }
    if (*unix_ms > 0) return *unix_ms;
  }
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("'{}' is not a time: write it like '10 minutes ago', '14:30', "
                               "'2026-12-24 14:30:00 UTC', '2026-12-24T15:30+01:00' or 1798122600",
                               text));
}

std::string UnixTimeText(UnixMs unix_ms) {
  return fmt::format("{}.{:03}", unix_ms / 1000, unix_ms % 1000);
}

std::string ExactTimeText(UnixMs unix_ms) {
  return fmt::format("{} (Unix time {})", UtcText(unix_ms), UnixTimeText(unix_ms));
}

}  // namespace holdfast::aof
