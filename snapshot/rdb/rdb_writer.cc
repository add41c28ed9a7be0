#include "snapshot/rdb/rdb_writer.h"

#include <string>

#include "aof/format/field_time_limit.h"
#include "holdfast/check.h"
#include "memtable/rdb/field_time_limit.h"
#include "memtable/rdb/payload.h"
#include "memtable/rdb/stream_rdb.h"
#include "memtable/rdb/type_codec.h"
#include "snapshot/pieces/placed_pieces.h"
#include "snapshot/rdb/rdb_large_collection.h"
#include "snapshot/rdb/rdb_large_stream.h"

namespace holdfast::snapshot {
namespace {

using memtable::RdbType;
using memtable::ValueType;

static_assert(aof::kLatestRedisFieldTimeMs == memtable::kLatestRedisFieldTimeMs);

// Stored on disk: never change.
constexpr std::string_view kHeaderOfVersion10 = "REDIS0010";
constexpr std::string_view kHeaderOfVersion12 = "REDIS0012";
constexpr std::string_view kHeaderOfValkey80 = "VALKEY080";
constexpr uint8_t kAuxiliaryOpcode = 0xfa;
constexpr uint8_t kSizeHintOpcode = 0xfb;
constexpr uint8_t kExpiryOpcode = 0xfc;
constexpr uint8_t kSelectOpcode = 0xfe;
constexpr uint8_t kEndOpcode = 0xff;
constexpr size_t kPayloadFooterBytes = 10;  // the version and the checksum

// A stream whose pages have up to this size is encoded in memory, as DUMP does it.
constexpr uint64_t kWholeStreamBytes = uint64_t{1} << 20;

class ModuleFileWriter final : public memtable::ModuleWriter {
 public:
  explicit ModuleFileWriter(RdbOutput& out) : out_(out) {}

 private:
  void WriteBytes(std::string_view bytes) override { out_.PutBytes(bytes); }
  void WriteString(std::string_view bytes) override { out_.PutString(bytes); }
  // The lengths of a long compressed string would take more than it saves on a short one.
  Status WriteLongString(uint64_t size, const EachPart& each) override {
    constexpr uint64_t kShortBytes = uint64_t{64} << 10;
    if (size > kShortBytes) return out_.PutLongString(size, each);
    std::string bytes;
    HF_TRY_STATUS(each([&bytes](std::string_view part) {
      bytes += part;
      return Status();
    }));
    HF_CHECK(bytes.size() == size);
    out_.PutString(bytes);
    return {};
  }

  RdbOutput& out_;
};

}  // namespace

RdbWriter::RdbWriter(File& file, const RdbWriteOptions& options)
    : out_(file, options.compress, options.on_progress), valkey_format_(options.valkey_format) {
  out_.PutBytes(kHeaderOfVersion10);
}

Status RdbWriter::AddAuxiliaryField(std::string_view name, std::string_view value) {
  HF_CHECK(!database_);
  out_.PutByte(kAuxiliaryOpcode);
  out_.PutString(name);
  out_.PutString(value);
  return out_.Proceed();
}

Status RdbWriter::AddLibrary(std::string_view code) {
  HF_CHECK(!database_);
  out_.PutByte(memtable::kRdbLibrary);
  out_.PutString(code);
  return out_.Proceed();
}

void RdbWriter::AddSizeHint(uint32_t database, uint64_t keys, uint64_t expiring) {
  HF_CHECK(expiring <= keys);
  Select(database);
  out_.PutByte(kSizeHintOpcode);
  out_.PutLength(keys);
  out_.PutLength(expiring);
}

void RdbWriter::Select(uint32_t database) {
  if (database_ == database) return;
  database_ = database;
  out_.PutByte(kSelectOpcode);
  out_.PutLength(database);
}

void RdbWriter::BeginKey(const RdbKey& key, RdbType type) {
  ++keys_;
  Select(key.database);
  if (key.expiry_ms != memtable::kNoExpiry) {
    out_.PutByte(kExpiryOpcode);
    out_.PutFixed64(static_cast<uint64_t>(key.expiry_ms));
  }
  out_.PutByte(static_cast<uint8_t>(type));
  out_.PutString(key.name);
}

Status RdbWriter::AddEncoded(const RdbKey& key, std::string_view type_and_value) {
  HF_CHECK(type_and_value.size() > 1);
  BeginKey(key, static_cast<RdbType>(type_and_value.front()));
  out_.PutBytes(type_and_value.substr(1));
  return out_.Proceed();
}

Status RdbWriter::AddValue(const RdbKey& key, std::string_view value) {
  HF_CHECK(key.type != ValueType::kModule);
  if (key.type == ValueType::kString) {
    BeginKey(key, RdbType::kString);
    out_.PutString(value);
    return out_.Proceed();
  }
  const memtable::CollectionView items(value);
  HF_CHECK(items.size() > 0);
  if (IsModuleType(key.type)) return AddModuleValue(key, items);
  if (key.type == ValueType::kStream) return AddSmallStream(key, items);
  // DUMP's encoder knows only Redis's format for fields that expire, and it takes a run for a pack.
  if (items.Has(memtable::kFieldsExpire) || items.Has(memtable::kTreeOrder)) {
    return AddPages(key, items.shape(), items.size(),
                    [value](const TakePart& take) { return take(value); });
  }
  const std::string payload = memtable::EncodePayload(items, memtable::PageOrder::Of(key.type, {}),
                                                      key.type, out_.compresses());
  return AddEncoded(key, std::string_view(payload).substr(0, payload.size() - kPayloadFooterBytes));
}

Status RdbWriter::AddLongString(const RdbKey& key, uint64_t size, const EachPart& pieces) {
  HF_CHECK(key.type == ValueType::kString);
  BeginKey(key, RdbType::kString);
  return out_.PutLongString(size, pieces);
}

Status RdbWriter::AddPages(const RdbKey& key, uint8_t shape, uint64_t items,
                           const EachPart& pages) {
  HF_CHECK(!IsPlainBytes(key.type) && !IsModuleType(key.type) && key.type != ValueType::kModule);
  if (key.type == ValueType::kStream) return AddStream(key, pages);
  RdbLargeCollection collection(out_, key.type, valkey_format_);
  if ((shape & memtable::kFieldsExpire) != 0) HF_TRY_STATUS(collection.FindFirstExpiry(pages));
  has_field_expiry_ |= collection.has_field_expiry();
  BeginKey(key, collection.rdb_type());
  return collection.Write(items, pages);
}

Status RdbWriter::AddModuleValue(const RdbKey& key, const memtable::CollectionView& value) {
  HF_CHECK(IsModuleType(key.type));
  BeginKey(key, RdbType::kModule2);
  ModuleFileWriter fields(out_);
  HF_TRY_STATUS(RowOf(key.type).module.codec().write(value, fields));
  fields.End();
  has_module_types_ = true;
  has_own_types_ |= fields.is_own();
  return out_.Proceed();
}

Status RdbWriter::AddStream(const RdbKey& key, const EachPart& pages) {
  memtable::Collection whole;
  uint64_t bytes = 0;
  Status read = pages([&](std::string_view page) -> Status {
    bytes += page.size();
    if (bytes > kWholeStreamBytes) return MakeError(ErrorCode::kNoSpace, "the stream is large");
    AppendPiece(whole.pages, ValueType::kStream, /*place=*/0, page);
    return {};
  });
  if (bytes > kWholeStreamBytes) {
    BeginKey(key, RdbType::kStreamListpacks2);
    return WriteLargeStream(out_, pages);
  }
  if (!read) return read;
  return AddSmallStream(key, memtable::CollectionView(whole));
}

Status RdbWriter::AddSmallStream(const RdbKey& key, const memtable::CollectionView& stream) {
  std::string encoded;
  memtable::EncodeStream(encoded, stream, RdbType::kStreamListpacks2, out_.compresses());
  return AddEncoded(key, encoded);
}

Result<RdbSummary> RdbWriter::Finish() {
  out_.PutByte(kEndOpcode);
  if (has_field_expiry_) out_.Overwrite(0, valkey_format_ ? kHeaderOfValkey80 : kHeaderOfVersion12);
  const uint64_t bytes = HF_TRY(out_.Finish());
  return RdbSummary{.bytes = bytes,
                    .has_field_expiry = has_field_expiry_,
                    .has_module_types = has_module_types_,
                    .has_own_types = has_own_types_};
}

}  // namespace holdfast::snapshot
