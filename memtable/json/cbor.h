// Converts between records and the CBOR of Redis 8.8's RDB files (formats.md, "CBOR of a JSON
// document"). Unlike text, CBOR keeps the precisions of arrays.
//
// Any thread may use these. Damaged input gives an error.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "holdfast/result.h"
#include "memtable/json/inline_vector.h"
#include "memtable/json/record.h"

namespace holdfast::memtable::json {

// Replaces `value` and reuses its buffer. After an error, the contents of `value` are unspecified.
Status ParseCbor(std::string_view cbor, Value& value);

// Takes the records of one document in their order.
class CborWriter {
 public:
  // Appends the record's bytes. The caller may empty `out` between the calls.
  Status Add(const Record& record, std::string& out);
  bool IsComplete() const { return complete_; }

 private:
  struct Open {
    uint64_t remaining;
    bool is_object;
    Precision precision;
  };

  InlineVector<Open, 16> open_;
  bool complete_ = false;
};

}  // namespace holdfast::memtable::json
