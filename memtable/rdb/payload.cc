#include "memtable/rdb/payload.h"

#include <isa-l/crc64.h>

#include "engine/support/no_memory.h"
#include "holdfast/check.h"
#include "memtable/codec/lzf_pieces.h"
#include "memtable/codec/rdb_encoding.h"
#include "memtable/rdb/field_time_limit.h"
#include "memtable/rdb/module_data.h"
#include "memtable/rdb/stream_rdb.h"
#include "memtable/rdb/type_codec.h"
#include "memtable/tree/collection.h"
#include "memtable/types/field_expiry.h"

namespace holdfast::memtable {
namespace {

constexpr size_t kVersionBytes = 2;
constexpr size_t kChecksumBytes = 8;
constexpr size_t kFooterBytes = kVersionBytes + kChecksumBytes;

uint64_t GetLittleEndian(std::string_view bytes) {
  HF_CHECK(bytes.size() <= sizeof(uint64_t));
  uint64_t value = 0;
  for (size_t i = bytes.size(); i > 0; --i) value = value << 8 | static_cast<uint8_t>(bytes[i - 1]);
  return value;
}

void PutFooter(std::string& payload, uint16_t version = kPayloadVersion) {
  RdbEncoder encoder(payload);
  encoder.PutLittleEndian(version, kVersionBytes);
  encoder.PutLittleEndian(Crc64(0, payload), kChecksumBytes);
}

std::unexpected<Error> BadFormat(std::string why) {
  return MakeError(ErrorCode::kInvalidArgument, std::move(why));
}

// Why the payload's first byte, which is no type that can be read, is refused.
std::unexpected<Error> RefuseType(uint8_t type, const DecodedValue& value) {
  const std::string& module_name = value.module.name;
  std::string name(RdbTypeName(type, value.of_valkey));
  if (!module_name.empty()) name.append(" (").append(module_name).append(")");
  return MakeError(ErrorCode::kUnsupported, "values of type " + name + " are not supported");
}

class ModulePayloadWriter final : public ModuleWriter {
 public:
  ModulePayloadWriter(std::string& payload, bool compress)
      : payload_(payload), compress_(compress) {}

 private:
  void WriteBytes(std::string_view bytes) override { payload_ += bytes; }
  void WriteString(std::string_view bytes) override {
    RdbEncoder(payload_).PutString(bytes, compress_);
  }

  // A short string is encoded as a whole, so that it gets the same form as in Redis.
  Status WriteLongString(uint64_t size, const EachPart& each) override {
    constexpr uint64_t kShortBytes = uint64_t{1} << 20;
    // Older readers keep both lengths of a compressed string in 32 bits.
    constexpr uint64_t kLongestCompressedBytes = uint64_t{1} << 31;
    constexpr uint8_t kCompressedMarker = 0xc3;
    constexpr uint64_t kCopies = 4;  // Both strings may double, and the reply is another copy.
    const bool is_short = size <= kShortBytes;
    const bool compresses = !is_short && compress_ && size <= kLongestCompressedBytes;
    if (!is_short && !CanAllocate(kCopies * size + payload_.size())) return NoMemoryForValue();
    std::string bytes;
    uint64_t taken = 0;
    HF_TRY_STATUS(each([&](std::string_view part) {
      taken += part.size();
      if (!compresses) bytes += part;
      if (compresses && !part.empty()) AppendLzfPiece(bytes, part);
      return Status();
    }));
    HF_CHECK(taken == size);
    RdbEncoder encoder(payload_);
    if (!compresses) {
      encoder.PutString(bytes, is_short && compress_);
      return {};
    }
    encoder.PutByte(kCompressedMarker);
    encoder.PutLength(bytes.size());
    encoder.PutLength(size);
    payload_ += bytes;
    return {};
  }

  std::string& payload_;
  const bool compress_;
};

// Reads up to the value, past any metadata of the key.
Result<uint8_t> ReadPayloadType(RdbDecoder& decoder, uint16_t version) {
  auto type = decoder.GetByte();
  if (type == kRdbKeyMetadata && version >= kFirstVersionWithKeyMetadata &&
      version < kValkeyPayloadVersion) {
    if (Status skipped = SkipKeyMetadata(decoder); !skipped) {
      if (skipped.error().code == ErrorCode::kUnsupported)
        return std::unexpected(std::move(skipped).error());
      return BadFormat(std::move(skipped).error().message);
    }
    type = decoder.GetByte();
  }
  if (!type) return BadFormat("payload without a value");
  if (RdbTypeName(*type, version >= kValkeyPayloadVersion).empty())
    return BadFormat("unknown value type " + std::to_string(*type));
  return *type;
}

// Returns the version.
Result<uint16_t> CheckFooter(std::string_view payload) {
  if (payload.size() < kFooterBytes) {
    return MakeError(ErrorCode::kCorruption, "payload shorter than its footer");
  }
  const size_t covered = payload.size() - kChecksumBytes;
  const auto version = static_cast<uint16_t>(
      GetLittleEndian(payload.substr(covered - kVersionBytes, kVersionBytes)));
  const uint64_t checksum = GetLittleEndian(payload.substr(covered));
  // Redis 8 leaves the checksum out of the payloads that it logs and replicates by itself.
  const bool is_omitted =
      checksum == 0 && version > kPayloadVersion74 && version < kValkeyPayloadVersion;
  if (!is_omitted && Crc64(0, payload.substr(0, covered)) != checksum)
    return MakeError(ErrorCode::kCorruption, "payload checksum is wrong");
  return version;
}

// Of the fields that are not due.
UnixMs FirstLivingExpiry(const CollectionView& hash, UnixMs due_ms) {
  const UnixMs first_ms = FirstExpiry(hash);
  if (first_ms == kNoExpiry || first_ms > due_ms) return first_ms;
  UnixMs living_ms = kNoExpiry;
  hash.ForEachRun([&](std::string_view run) {
    for (const char* item : ItemsIn(run, KindOf(ValueType::kHash))) {
      const UnixMs expiry_ms = ExpiryOfField(item);
      if (expiry_ms > due_ms && (living_ms == kNoExpiry || expiry_ms < living_ms))
        living_ms = expiry_ms;
    }
  });
  return living_ms;
}

}  // namespace

uint64_t Crc64(uint64_t crc, std::string_view bytes) {
  // ISA-L inverts before and after, Redis does not.
  return ~crc64_jones_refl(~crc, reinterpret_cast<const unsigned char*>(bytes.data()),
                           bytes.size());
}

std::string EncodeStringPayload(std::string_view bytes, bool compress) {
  std::string payload;
  RdbEncoder encoder(payload);
  encoder.PutByte(static_cast<uint8_t>(RdbType::kString));
  encoder.PutString(bytes, compress);
  PutFooter(payload);
  return payload;
}

std::string EncodeCollectionPayload(const CollectionForm& form, const EachItem& each,
                                    bool compress) {
  std::string payload;
  EncodeCollection(payload, form, each, compress);
  PutFooter(payload, form.first_expiry_ms == kNoExpiry ? kPayloadVersion : kPayloadVersion74);
  return payload;
}

std::string EncodeWholeStream(const CollectionView& stream) {
  std::string payload;
  EncodeStream(payload, stream, RdbType::kStreamListpacks3, false);
  PutFooter(payload, kPayloadVersion72);
  return payload;
}

std::string EncodePayload(const Entry& entry, const HashSeed& seed, bool compress, UnixMs due_ms) {
  if (entry.type() == ValueType::kString) {
    Entry::Scratch scratch;
    return EncodeStringPayload(entry.StringBytes(scratch), compress);
  }
  const PageOrder order = PageOrder::Of(entry.type(), seed);
  return EncodePayload(CollectionView(&entry), order, entry.type(), compress, due_ms);
}

std::string EncodePayload(const CollectionView& view, const PageOrder& order, ValueType type,
                          bool compress, UnixMs due_ms) {
  HF_CHECK(!IsModuleType(type));
  if (type == ValueType::kStream) {
    std::string payload;
    EncodeStream(payload, view, RdbType::kStreamListpacks2, compress);
    PutFooter(payload);
    return payload;
  }
  // Those of a tree do not ascend.
  const bool integers = view.Has(kAllIntegers) && view.object() == nullptr;
  const CollectionForm form{
      .type = type,
      .large = view.Has(kLargeEncoding) || (view.Has(kAllIntegers) && !integers),
      .integers = integers,
      .items = view.size() - FieldsDue(view, due_ms),
      .first_expiry_ms = FieldTimeForRedis(FirstLivingExpiry(view, due_ms))};
  const auto each = [&](const TakeItem& take) {
    view.ForEachItem(order, [&](const char* item) {
      if (order.kind.expires && IsDue(item, due_ms)) return;
      const char* name = NameOfItem(item, order.kind);
      const ElementText name_text(ReadElement(name));
      const bool has_value = order.kind.elements == 2 && !order.kind.scored;
      const ElementText value_text(has_value ? ReadElement(name + ElementBytes(name)) : Element());
      const UnixMs expiry_ms = order.kind.expires ? ExpiryOfField(item) : kNoExpiry;
      static_cast<void>(take({.name = name_text.view(),
                              .value = value_text.view(),
                              .score = order.kind.scored ? ReadScore(item) : 0,
                              .expiry_ms = FieldTimeForRedis(expiry_ms)}));
    });
  };
  return EncodeCollectionPayload(form, each, compress);
}

Result<std::string> EncodeModulePayload(ValueType type, const CollectionView& value,
                                        bool compress) {
  HF_CHECK(IsModuleType(type));
  std::string payload(1, static_cast<char>(RdbType::kModule2));
  ModulePayloadWriter writer(payload, compress);
  HF_TRY_STATUS(RowOf(type).module.codec().write(value, writer));
  writer.End();
  PutFooter(payload);
  return payload;
}

Result<CollectionValue> DecodeModuleValue(const DecodedValue& decoded) {
  HF_CHECK(IsModuleType(decoded.type));
  RdbDecoder decoder(decoded.value);
  ModuleReader reader(decoder);
  reader.set_logged(decoded.version <= kPayloadVersion);  // RESTORE encodes a newer one again.
  Result<CollectionValue> value =
      RowOf(decoded.type).module.codec().read_value(decoded.module, reader);
  const Status read = value ? reader.GetEnd() : Status(std::unexpected(value.error()));
  if (!read && read.error().code == ErrorCode::kCorruption) return BadFormat(read.error().message);
  HF_CHECK(!value || value->block || value->object != nullptr);
  return value;
}

bool IsPathHashPayload(std::string_view payload) {
  return payload.starts_with(static_cast<char>(kValkeyPathHash)) &&
         CheckFooter(payload).value_or(0) >= kValkeyPayloadVersion;
}

std::optional<ModuleId> ModuleOfPayload(std::string_view payload) {
  RdbDecoder decoder(payload);
  if (ReadPayloadType(decoder, kFirstVersionWithKeyMetadata) !=
      static_cast<uint8_t>(RdbType::kModule2))
    return std::nullopt;
  Result<ModuleId> id = ReadModuleId(decoder);
  return id ? std::optional(*std::move(id)) : std::nullopt;
}

Result<DecodedValue> DecodePayload(std::string_view payload) {
  const uint16_t version = HF_TRY(CheckFooter(payload));
  // As in Redis, a value whose length says so reaches into the footer.
  RdbDecoder decoder(payload);
  const uint8_t type = HF_TRY(ReadPayloadType(decoder, version));
  DecodedValue value;
  value.of_valkey = version >= kValkeyPayloadVersion;
  value.version = version;
  auto collection = IsStreamRdbType(type) ? std::optional(ValueType::kStream)
                                          : CollectionOfRdbType(type, value.of_valkey);
  if (type == static_cast<uint8_t>(RdbType::kModule2)) {
    value.module = ReadModuleId(decoder).value_or(ModuleId());
    collection = TypeOfModule(value.module.name);
  }
  if (collection) {
    value.type = *collection;
    value.rdb_type = type;
    value.value = decoder.rest();
    return value;
  }
  if (type != static_cast<uint8_t>(RdbType::kString)) return RefuseType(type, value);
  auto bytes = decoder.GetString();
  if (!bytes) return BadFormat(std::move(bytes).error().message);
  value.bytes = *std::move(bytes);
  return value;
}

std::string EncodeLibraries(std::span<const std::string_view> codes, bool compress) {
  std::string payload;
  RdbEncoder encoder(payload);
  for (const std::string_view code : codes) {
    encoder.PutByte(kRdbLibrary);
    encoder.PutString(code, compress);
  }
  PutFooter(payload);
  return payload;
}

Result<std::vector<std::string>> DecodeLibraries(std::string_view payload) {
  HF_TRY(CheckFooter(payload));
  RdbDecoder decoder(payload);
  std::vector<std::string> codes;
  while (decoder.left() > kFooterBytes) {
    const uint8_t type = HF_TRY(decoder.GetByte());
    if (type == kRdbLibraryPreGa) return BadFormat("Pre-GA function format not supported");
    if (type != kRdbLibrary) return BadFormat("given type is not a function");
    auto code = decoder.GetString();
    if (!code) return BadFormat("failed loading the given functions payload");
    codes.push_back(*std::move(code));
  }
  return codes;
}

}  // namespace holdfast::memtable
