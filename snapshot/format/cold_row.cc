#include "snapshot/format/cold_row.h"

#include <fmt/core.h>

#include "holdfast/check.h"
#include "memtable/run.h"
#include "snapshot/format/byte_coding.h"

namespace holdfast::snapshot {
namespace {

using memtable::ValueType;

// Stored on disk: never renumber.
enum RowFlag : uint8_t {
  kHasExpiry = 1,
  kHasValueId = 2,
  kRawString = 4,
  kInteger = 8,
  kAllRowFlags = 15,
};

constexpr size_t kFixedBytes = 4;  // version, type, flags, rank
// Stored on disk: in the place of the version, where the key's name comes first.
constexpr char kNameFirst = '\xff';

Result<ValueType> TypeOfStored(uint8_t stored) {
  if (const auto type = memtable::TypeOfStoredCode(stored)) return *type;
  return MakeError(ErrorCode::kCorruption, fmt::format("a cold row of unknown type {}", stored));
}

std::unexpected<Error> Broken(std::string_view what) {
  return MakeError(ErrorCode::kCorruption, fmt::format("a cold row with {}", what));
}

Status CheckSizes(const ColdRow& row) {
  const ColdHeader& header = row.header;
  if (header.paged && (header.value_id == 0 || row.payload.empty())) return Broken("no roots");
  if (header.value_id != 0 && !header.paged && !row.payload.empty())
    return Broken("both an inline and an external value");
  if (header.value_id == 0 && header.payload_bytes != row.payload.size())
    return Broken("a value of the wrong length");
  if (header.separate_run &&
      (IsPlainBytes(header.type) || !IsShortAndSeparate(header) || header.payload_bytes == 0))
    return Broken("an invalid separate collection");
  if (header.value_id != 0 && !header.paged && !header.separate_run && IsModuleType(header.type))
    return Broken("an external value in a form that its type never has");
  const bool is_string = IsPlainBytes(header.type);
  if (is_string && header.value_id != 0 &&
      header.payload_bytes <= (header.paged ? kInlineBytes : 0))
    return Broken("an external value that is too short");
  if (header.value_id == 0 && header.payload_bytes > kInlineBytes)
    return Broken("an inline value that is too long");
  if (is_string && !header.paged && header.size != header.payload_bytes)
    return Broken("two different lengths for its string");
  const bool may_be_empty = is_string || header.type == ValueType::kStream;
  if (header.size == 0 && !may_be_empty) return Broken("an empty collection");
  return {};
}

uint8_t VersionFor(const ColdHeader& header) {
  if (header.paged) return kPagedRowVersion;
  if (header.separate_run) return kSeparateRunRowVersion;
  return IsPlainBytes(header.type) ? kStringRowVersion : kColdRowVersion;
}

bool HasShape(const ColdHeader& header) {
  return !IsPlainBytes(header.type) && header.value_id != 0;
}

Status ReadShapeAndSum(ByteParser& parser, ColdHeader& header) {
  uint64_t shape = 0;
  if (!parser.Fixed(shape, 1) || (VersionFor(header) == kColdRowVersion &&
                                  (!parser.Fixed(header.pieces_sum) || !parser.rest().empty())))
    return Broken("a missing or invalid checksum of its chunks");
  header.shape = static_cast<uint8_t>(shape);
  return {};
}

// Takes the name off the front of a row that begins with it.
Status TakeName(std::string_view& bytes, std::string_view& name) {
  if (bytes.empty() || bytes.front() != kNameFirst) return {};
  ByteParser parser(bytes.substr(1));
  uint64_t size = 0;
  if (!parser.Varint(size) || !parser.Bytes(name, size) || !IsCut(name))
    return Broken("a missing or invalid key name");
  bytes = parser.rest();
  return {};
}

}  // namespace

void AppendRowName(std::string& out, std::string_view name) {
  HF_CHECK(IsCut(name));
  out.push_back(kNameFirst);
  AppendVarint(out, name.size());
  out += name;
}

void AppendColdHeader(std::string& out, const ColdHeader& header, std::string_view payload) {
  HF_CHECK(CheckSizes({header, payload}));
  HF_CHECK(header.expiry_ms == memtable::kNoExpiry || header.expiry_ms >= 0);
  const bool expires = header.expiry_ms != memtable::kNoExpiry;
  uint8_t flags = 0;
  if (expires) flags |= kHasExpiry;
  if (header.value_id != 0) flags |= kHasValueId;
  if (header.raw_string) flags |= kRawString;
  if (header.integer) flags |= kInteger;
  out.push_back(static_cast<char>(VersionFor(header)));
  out.push_back(static_cast<char>(RowOf(header.type).stored_code));
  out.push_back(static_cast<char>(flags));
  out.push_back(static_cast<char>(header.rank));
  if (expires) AppendFixed(out, static_cast<uint64_t>(header.expiry_ms));
  if (header.value_id != 0) AppendFixed(out, header.value_id);
  AppendVarint(out, header.size);
  AppendVarint(out, header.payload_bytes);
  if (HasShape(header)) {
    out.push_back(static_cast<char>(header.shape));
    if (VersionFor(header) == kColdRowVersion) AppendFixed(out, header.pieces_sum);
  }
}

void AppendColdRow(std::string& out, const ColdHeader& header, std::string_view payload) {
  AppendColdHeader(out, header, payload);
  out += payload;
}

Result<ColdRow> DecodeColdRow(std::string_view bytes) {
  ColdRow row;
  HF_TRY_STATUS(TakeName(bytes, row.name));
  if (bytes.size() < kFixedBytes) return Broken("too few bytes");
  const auto version = static_cast<uint8_t>(bytes[0]);
  if (version > kSeparateRunRowVersion)
    return MakeError(ErrorCode::kUnsupported, fmt::format("a cold row of version {}", version));
  ColdHeader& header = row.header;
  header.type = HF_TRY(TypeOfStored(static_cast<uint8_t>(bytes[1])));
  header.paged = version == kPagedRowVersion;
  header.separate_run = version == kSeparateRunRowVersion;
  if (version != VersionFor(header)) return Broken("a version that does not match its type");
  const auto flags = static_cast<uint8_t>(bytes[2]);
  if ((flags & ~kAllRowFlags) != 0) return Broken("unknown flags");
  header.raw_string = (flags & kRawString) != 0;
  header.integer = (flags & kInteger) != 0;
  header.rank = static_cast<uint8_t>(bytes[3]);
  ByteParser parser(bytes.substr(kFixedBytes));
  uint64_t expiry_ms = 0;
  if ((flags & kHasExpiry) != 0) {
    if (!parser.Fixed(expiry_ms) || expiry_ms > INT64_MAX)
      return Broken("an invalid expiration time");
    header.expiry_ms = static_cast<UnixMs>(expiry_ms);
  }
  if ((flags & kHasValueId) != 0) {
    if (!parser.Fixed(header.value_id) || header.value_id == 0)
      return Broken("an invalid value ID");
  }
  if (!parser.Varint(header.size) || !parser.Varint(header.payload_bytes))
    return Broken("an invalid length");
  if (HasShape(header)) HF_TRY_STATUS(ReadShapeAndSum(parser, header));
  row.payload = parser.rest();
  HF_TRY_STATUS(CheckSizes(row));
  if (header.type == ValueType::kHash) {
    uint8_t shape = header.shape;
    if (header.value_id == 0 && !row.payload.empty()) shape = memtable::ShapeOfRun(row.payload);
    header.fields_expire = (shape & memtable::kFieldsExpire) != 0;
  }
  return row;
}

Status CheckInlineRun(const ColdHeader& header, std::string_view payload) {
  const memtable::ItemKind kind = memtable::KindOf(header.type);
  if (memtable::CheckRun(payload, kind) && memtable::SizeOfRun(payload, kind) == header.size)
    return {};
  return MakeError(ErrorCode::kCorruption,
                   "the value of a cold row is not a valid collection of its type");
}

}  // namespace holdfast::snapshot
