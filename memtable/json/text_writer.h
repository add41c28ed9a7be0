// Turns records into JSON text, formatted as Redis formats it.
//
// A writer takes records in their order, and closes each container after its last child. A reply
// that lists matches begins with a container that the caller makes up; its `descendants` are not
// used. A writer belongs to one thread. After an error it ignores its input, and Finish returns the
// error.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "holdfast/result.h"
#include "memtable/json/inline_vector.h"
#include "memtable/json/reader.h"
#include "memtable/json/record.h"

namespace holdfast::memtable::json {

struct TextOptions {
  std::string_view indent = {};
  std::string_view newline = {};
  std::string_view space = {};
  // Numbers are written so that they read back unchanged (numbers.h). All text that is logged,
  // stored or replicated needs this.
  bool exact = false;
  uint64_t most_bytes = UINT64_MAX;
  // If this is set, it gets the text in parts of about 64 KiB, and Finish passes it the rest.
  std::function<Status(std::string_view)> sink = nullptr;
};

class TextWriter {
 public:
  explicit TextWriter(TextOptions options = {});

  // The record's name is written if the innermost open container is an object.
  void Add(const Record& record);
  // Adds a record and all records below it. `name` replaces the name of the first.
  void AddValue(Reader& reader, Position position, std::string_view name = {});
  // Fails if the text is too long, the sink has failed, or the records are not one whole value.
  Status Finish();

  bool failed() const { return error_.has_value(); }
  uint64_t bytes() const { return passed_bytes_ + text_.size(); }
  // Returns the text that has not been passed to the sink.
  std::string_view text() const { return {text_.data(), text_.size()}; }

 private:
  struct Open {
    uint64_t remaining;
    bool is_object;
    bool is_first;
    Precision precision;
  };

  void Put(char byte) { text_.push_back(byte); }
  void Put(std::string_view bytes) { text_.Append(bytes.data(), bytes.size()); }
  void PutString(std::string_view string);
  void PutStringInParts(std::string_view string);
  void PutNumber(const Record& number, Precision precision);
  void PutScalar(const Record& record, Precision precision);
  void BreakLine();
  void CloseContainers();
  void CheckSize() {
    if (text_.size() > checked_bytes_) [[unlikely]]
      Drain();
  }
  void Drain();
  void Fail(Error error);

  const TextOptions options_;
  const bool breaks_lines_;
  bool complete_ = false;
  uint64_t passed_bytes_ = 0;
  uint64_t checked_bytes_ = 0;  // Drain is called when the buffer holds more than this.
  std::optional<Error> error_;
  InlineVector<Open, 16> open_;
  InlineVector<char, 2048> text_;
};

}  // namespace holdfast::memtable::json
