// The CBOR of a JSON document. What is accepted must be a valid document, and must come back from
// the writer's CBOR unchanged.
// Files under test: memtable/json/cbor.cc memtable/json/value_builder.cc
#include <cstdint>
#include <string>

#include "holdfast/check.h"
#include "memtable/json/cbor.h"
#include "memtable/json/reader.h"

namespace json = holdfast::memtable::json;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  json::Value document;
  if (!json::ParseCbor({reinterpret_cast<const char*>(data), size}, document)) return 0;
  json::Reader reader(document);
  HF_CHECK(json::CheckDocument(reader).value() == document.depth);
  json::CborWriter writer;
  std::string cbor;
  json::Record record;
  for (uint64_t rank = 0; rank < document.records; ++rank)
    HF_CHECK(reader.Read(rank, record) && writer.Add(record, cbor));
  json::Value again;
  HF_CHECK(writer.IsComplete() && json::ParseCbor(cbor, again));
  HF_CHECK(again.items == document.items);
  return 0;
}
