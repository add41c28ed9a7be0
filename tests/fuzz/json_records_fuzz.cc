// The number of records of a JSON document in one byte, and their elements. No reader may crash on
// them, and all readers must accept a document that passes the check.
// Files under test: memtable/json/record.cc memtable/json/reader.cc memtable/json/text_writer.cc
// memtable/json/equality.cc
#include <cstdint>
#include <string>

#include "holdfast/check.h"
#include "memtable/json/cbor.h"
#include "memtable/json/evaluator.h"
#include "memtable/json/text_parser.h"
#include "memtable/json/text_writer.h"

namespace json = holdfast::memtable::json;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  json::Reader reader({reinterpret_cast<const char*>(data) + 1, size - 1}, data[0]);
  const bool valid = json::CheckDocument(reader).has_value();

  json::TextWriter writer({.indent = " "});
  writer.AddValue(reader, {});
  HF_CHECK(writer.Finish() || !valid);
  json::Value again;
  HF_CHECK(!valid || json::ParseText(writer.text(), json::Precision::kNone, again));

  json::CborWriter cbor_writer;
  std::string cbor;
  json::Record record;
  for (uint64_t rank = 0; reader.Read(rank, record); ++rank)
    HF_CHECK(cbor_writer.Add(record, cbor) || !valid);

  for (const char* text : {"$..[-1,0]", "$..[?@ == $[0] || length(@) > 1][::-2]"}) {
    json::Path path;
    json::Matches matches;
    HF_CHECK(path.Parse(text));
    HF_CHECK(json::Evaluate(path, reader, matches) || !valid);
  }
  return 0;
}
