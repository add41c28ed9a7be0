#include "memtable/json/text_parser.h"

#include <nlohmann/json.hpp>
#include <string>

#include "memtable/json/numbers.h"
#include "memtable/json/quick_parser.h"
#include "memtable/json/text_errors.h"
#include "memtable/json/utf8.h"
#include "memtable/json/value_builder.h"

namespace holdfast::memtable::json {
namespace {

bool ScanWholeNumber(std::string_view text, Record& number) {
  size_t bytes = 0;
  return ScanNumber(text, number, bytes) == NumberScan::kValid && bytes == text.size();
}

// Receives the events of nlohmann/json's SAX parser, which prescribes the names of the methods.
class ParserEvents {
 public:
  ParserEvents(ValueBuilder& builder, Precision precision)
      : builder_(builder), precision_(precision) {}

  bool null() { return builder_.Add({}); }
  bool boolean(bool value) { return builder_.Add(Record::Boolean(value)); }
  bool number_unsigned(uint64_t value) { return AddNumber(Record::Unsigned(value)); }
  // This gets only integers with a minus sign, and Redis reads -0 as a double.
  bool number_integer(int64_t value) {
    return AddNumber(value == 0 ? Record::Double(-0.0) : Record::Integer(value));
  }
  // The parser's value is not used, because Redis rounds differently (numbers.h).
  bool number_float(double, const std::string& text) {
    Record number;
    if (ScanWholeNumber(text, number)) return AddNumber(number);
    // The parser has replaced the decimal point with that of the host program's locale.
    std::string restored = text;
    const size_t point = restored.find_first_not_of("0123456789eE+-");
    if (point != std::string::npos) restored[point] = '.';
    return ScanWholeNumber(restored, number) && AddNumber(number);
  }
  bool string(const std::string& value) { return builder_.Add(Record::String(value)); }
  bool binary(const nlohmann::json::binary_t&) { return false; }
  bool key(const std::string& name) {
    name_ = name;  // The parser reuses its buffer for the value.
    builder_.SetName(name_);
    return true;
  }
  bool start_object(size_t) { return builder_.Begin(Kind::kObject); }
  bool start_array(size_t) { return builder_.Begin(Kind::kArray, precision_); }
  bool end_object() { return end_array(); }
  bool end_array() {
    builder_.End();
    return true;
  }
  bool parse_error(size_t, const std::string&, const nlohmann::json::exception&) { return false; }

  OversizedNumber oversized() const { return oversized_; }

 private:
  bool AddNumber(const Record& number) {
    ++numbers_;
    if (builder_.Add(number)) return true;
    oversized_ = {.ordinal = numbers_, .precision = precision_};
    return false;
  }

  ValueBuilder& builder_;
  const Precision precision_;
  std::string name_;
  uint64_t numbers_ = 0;
  OversizedNumber oversized_;
};

}  // namespace

Status ParseText(std::string_view text, Precision precision, Value& value) {
  if (text.size() > kMostRecordBytes)
    return MakeError(ErrorCode::kInvalidArgument, "ERR the JSON text is too long");
  if (TryQuickParse(text, precision, value)) return {};
  if (!IsUtf8(text)) return NotUtf8();
  ValueBuilder builder(value, text.size());
  ParserEvents events(builder, precision);
  // The parser would skip a byte order mark, and would take a NUL for the end of the text.
  if (!text.starts_with('\xef') && !text.contains('\0') &&
      nlohmann::json::sax_parse(text.data(), text.data() + text.size(), &events)) {
    builder.Finish();
    return {};
  }
  return MakeError(ErrorCode::kInvalidArgument, DescribeTextError(text, events.oversized()));
}

}  // namespace holdfast::memtable::json
