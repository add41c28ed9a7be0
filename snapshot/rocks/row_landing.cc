#include "snapshot/rocks/row_landing.h"

#include <string>
#include <string_view>
#include <utility>

#include "holdfast/check.h"
#include "memtable/run.h"
#include "snapshot/format/block_compressor.h"
#include "snapshot/rows/row_store.h"

namespace holdfast::snapshot {
namespace {

// A separate string costs a second read, and some lookups until it is found dead. For a shorter one
// that is more than compactions spend on copying it.
constexpr size_t kLeastSeparateBytes = size_t{4} << 10;

// Piece tables compress their values, which would slow the reads of a type that avoids that. Its
// values stay in their rows if they fit.
bool IsWorthSeparating(const ColdHeader& header, uint64_t bytes) {
  if (header.value_id != 0) return false;
  if (bytes > kInlineBytes) return IsPlainBytes(header.type);
  return RowOf(header.type).packs_rows && bytes >= kLeastSeparateBytes;
}

// Collections that shrink so much are cheap to copy. They also tend to share their field names,
// which only the dictionary of the rows can use.
bool IsCompressibleRun(const ColdHeader& header, std::string_view payload) {
  std::string compressed;
  return !IsPlainBytes(header.type) &&
         BlockCompressor::AppendLz4(compressed, payload, kLeastSeparateBytes - 1);
}

class RowLanding {
 public:
  RowLanding(TierDatabase& database, Landing& landing, bool separates_strings)
      : database_(database), landing_(landing), separates_strings_(separates_strings) {}

  void Add(const ColdWrite& write) {
    if (write.erase) {
      KeyBatch::Change& change = landing_.rows().Add(PlaceOf(write.key));
      change.erase = true;
      change.probe_tag = write.probe_tag;
      return;
    }
    ColdHeader header = write.header;
    std::string_view payload = write.payload;
    if (write.collection != nullptr && write.collection->InPieces()) {
      payload = landing_.Keep(landing_.PutCollection(*write.collection, header));
    } else if (write.collection != nullptr) {
      payload =
          landing_.Keep(memtable::JoinedRun(write.collection->pages, write.collection->shape));
    }
    HF_CHECK(header.value_id == 0 || header.paged || payload.empty());
    if (header.value_id == 0) header.payload_bytes = payload.size();
    if (separates_strings_ && IsWorthSeparating(header, payload.size()) &&
        !IsCompressibleRun(header, payload)) {
      header.separate_run = !IsPlainBytes(header.type);
      HF_CHECK(header.separate_run || header.size == payload.size());
      if (header.separate_run) header.shape = memtable::ShapeOfRun(payload);
      header.value_id = landing_.PutString(std::exchange(payload, {}));
    }
    HF_CHECK(payload.size() <= kInlineBytes);
    KeyBatch::Change& change = PutHeader(write.key, header, payload);
    change.rest = payload;
    change.probe_tag = write.probe_tag;
    if (IsMarker(header)) [[unlikely]]
      return database_.damage.Activate();
    PutHints(write, header);
  }

 private:
  // A place of version 0.1.0 that cannot be read now is taken to be absent. Few stores have any.
  std::string PlaceOf(const ColdKey& key) const {
    return RowStore(database_).PlaceOf(key).value_or(EncodeColdKey(key));
  }

  KeyBatch::Change& PutHeader(const ColdKey& key, const ColdHeader& header,
                              std::string_view payload) {
    if (!IsCut(key.name)) [[likely]] {
      return landing_.rows().Add(
          [&](std::string& bytes) { AppendColdKey(bytes, key); },
          [&](std::string& bytes) { AppendColdHeader(bytes, header, payload); });
    }
    const std::string place = PlaceOf(key);
    const bool is_whole = place.size() == kColdKeyNameOffset + key.name.size();
    return landing_.rows().Add([&](std::string& bytes) { bytes += place; },
                               [&](std::string& bytes) {
                                 if (!is_whole) AppendRowName(bytes, key.name);
                                 AppendColdHeader(bytes, header, payload);
                               });
  }

  void PutHints(const ColdWrite& write, const ColdHeader& header) {
    const UnixMs expiries[] = {header.expiry_ms, write.first_field_expiry_ms};
    const bool expires = expiries[0] != memtable::kNoExpiry || expiries[1] != memtable::kNoExpiry;
    if (!expires && header.value_id == 0) return;
    const std::string place = PlaceOf(write.key);
    for (const UnixMs expiry_ms : expiries) {
      if (expiry_ms != memtable::kNoExpiry)
        landing_.hints().Add(BigEndianKey(static_cast<uint64_t>(expiry_ms), place));
    }
    if (header.value_id != 0) landing_.Put(kReferences, BigEndianKey(header.value_id, place));
  }

  TierDatabase& database_;
  Landing& landing_;
  const bool separates_strings_;
};

}  // namespace

// A string that does not fit into its row needs a table in any case.
bool HasStringsToSeparate(std::span<const ColdWrite> writes) {
  size_t bytes = 0;
  for (const ColdWrite& write : writes) {
    const memtable::CollectionImage* image = write.collection;
    if (write.erase || (image != nullptr && image->InPieces())) continue;
    const uint64_t value_bytes = image != nullptr ? image->unstored_bytes : write.payload.size();
    if (IsWorthSeparating(write.header, value_bytes)) bytes += value_bytes;
  }
  return bytes > kInlineBytes;
}

void AddWrites(TierDatabase& database, Landing& landing, std::span<const ColdWrite> writes,
               bool separates_strings) {
  size_t bytes = 0;
  for (const ColdWrite& write : writes)
    bytes += kColdKeyNameOffset + write.key.name.size() + (write.erase ? 0 : kMostRowHeaderBytes);
  landing.rows().Reserve(bytes, writes.size());
  RowLanding rows(database, landing, separates_strings);
  for (const ColdWrite& write : writes) rows.Add(write);
}

}  // namespace holdfast::snapshot
