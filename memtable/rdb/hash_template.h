// Reads the hashes that Redis 8.10 and later store with a template, which is a list of field names
// that many hashes share. An RDB file has each template once, and its hashes refer to it by an ID.
// A DUMP payload has the names before the values. formats.md has the layouts.
//
// One thread uses each object. Invalid bytes are kCorruption, and the errors of the decoder's
// source are passed on.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"
#include "memtable/codec/listpack.h"
#include "memtable/codec/rdb_encoding.h"

namespace holdfast::memtable {

// The templates of one RDB file.
class HashTemplates {
 public:
  using Names = std::vector<std::string>;

  // Reads what follows the opcode of a template.
  Status ReadRecord(RdbDecoder& in);
  // Returns null if there is no such template. The names live as long as this object.
  const Names* Find(uint64_t id) const;

 private:
  std::map<uint64_t, Names> names_;
};

class TemplateHashReader {
 public:
  // `in` and `templates` outlive the reader. A payload has no templates, so they may be null.
  TemplateHashReader(RdbType type, RdbDecoder& in, const HashTemplates* templates)
      : type_(type), in_(in), templates_(templates) {}
  TemplateHashReader(const TemplateHashReader&) = delete;
  TemplateHashReader& operator=(const TemplateHashReader&) = delete;
  ~TemplateHashReader() = default;

  // Returns false after the last field. The views are valid until the next call.
  Result<bool> Next(std::string_view& name, std::string_view& value);

 private:
  Status Begin();
  Status ReadOwnNames();
  // Returns the template's ID, which is the first element.
  Result<uint64_t> OpenPackedValues();

  const RdbType type_;
  RdbDecoder& in_;
  const HashTemplates* const templates_;
  HashTemplates::Names own_names_;
  const HashTemplates::Names* names_ = nullptr;
  size_t next_ = 0;
  std::string bytes_;  // It holds the current value, or the listpack of all values.
  std::optional<PackedReader> packed_;
  PackedElement element_;
};

}  // namespace holdfast::memtable
