#include "memtable/json/cbor.h"

#include <bit>
#include <cmath>
#include <cstring>

#include "holdfast/check.h"
#include "memtable/json/numbers.h"
#include "memtable/json/utf8.h"
#include "memtable/json/value_builder.h"

namespace holdfast::memtable::json {
namespace {

// These are the major types of RFC 8949.
enum class CborType : uint8_t { kUnsigned, kNegative, kBytes, kText, kArray, kMap, kTag, kSimple };

// These are the low five bits of an item's first byte.
enum CborInfo : uint8_t {
  kCborFalse = 20,
  kCborTrue = 21,
  kCborNull = 22,
  kCborUndefined = 23,
  kCborOneByte = 24,
  kCborTwoBytes = 25,
  kCborFourBytes = 26,
  kCborEightBytes = 27,
};

struct CborHead {
  CborType type = CborType::kUnsigned;
  uint8_t info = 0;
  uint64_t argument = 0;
};

// A little-endian typed array of RFC 8746. The tag of BF16 is Redis's own.
struct TypedArray {
  uint32_t tag;
  uint8_t width;
  bool is_signed;
  Precision precision;  // It is kNone for integers.
};
constexpr TypedArray kTypedArrays[] = {
    {64, 1, false, Precision::kNone}, {69, 2, false, Precision::kNone},
    {70, 4, false, Precision::kNone}, {71, 8, false, Precision::kNone},
    {72, 1, true, Precision::kNone},  {77, 2, true, Precision::kNone},
    {78, 4, true, Precision::kNone},  {79, 8, true, Precision::kNone},
    {84, 2, true, Precision::kFp16},  {85, 4, true, Precision::kFp32},
    {86, 8, true, Precision::kFp64},  {65536, 2, true, Precision::kBf16},
};

// Like Redis, this turns an infinite number or a NaN into null.
Record FloatOfBits(uint64_t bits, Precision precision) {
  const double value = precision == Precision::kFp64
                           ? std::bit_cast<double>(bits)
                           : FromBits(static_cast<uint32_t>(bits), precision);
  return std::isfinite(value) ? Record::Double(value) : Record();
}

Record TypedElement(const TypedArray& type, const char* bytes) {
  HF_DCHECK(type.width <= sizeof(uint64_t));
  uint64_t bits = 0;
  std::memcpy(&bits, bytes, type.width);
  if (type.precision != Precision::kNone) return FloatOfBits(bits, type.precision);
  if (!type.is_signed) return Record::Unsigned(bits);
  const int unused = 64 - 8 * type.width;
  return Record::Integer(static_cast<int64_t>(bits << unused) >> unused);
}

// Redis writes no item of indefinite length, so those are refused. The builder limits the
// recursion.
class CborParser {
 public:
  CborParser(std::string_view cbor, ValueBuilder& builder) : rest_(cbor), builder_(builder) {}

  bool AtEnd() const { return rest_.empty(); }
  bool ParseItem() {
    CborHead head;
    if (!TakeHead(head)) return false;
    if (head.type == CborType::kTag) return ParseTypedArray(head.argument);
    if (head.type != CborType::kArray && head.type != CborType::kMap) return ParseScalar(head);
    const bool is_object = head.type == CborType::kMap;
    if (!builder_.Begin(is_object ? Kind::kObject : Kind::kArray)) return false;
    for (uint64_t i = 0; i < head.argument; ++i) {
      if ((is_object && !ParseName()) || !ParseItem()) return false;
    }
    builder_.End();
    return true;
  }

 private:
  bool TakeBytes(uint64_t count, std::string_view& bytes) {
    if (count > rest_.size()) return false;
    bytes = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return true;
  }

  bool TakeHead(CborHead& head) {
    std::string_view bytes;
    if (!TakeBytes(1, bytes)) return false;
    head.type = static_cast<CborType>(static_cast<uint8_t>(bytes.front()) >> 5);
    head.info = static_cast<uint8_t>(bytes.front() & 0x1f);
    head.argument = head.info;
    if (head.info < kCborOneByte) return true;
    if (head.info > kCborEightBytes || !TakeBytes(1U << (head.info - kCborOneByte), bytes))
      return false;
    head.argument = 0;
    for (const char byte : bytes) head.argument = head.argument << 8 | static_cast<uint8_t>(byte);
    return true;
  }

  bool TakeText(const CborHead& head, std::string_view& text) {
    return head.type == CborType::kText && TakeBytes(head.argument, text) && IsUtf8(text);
  }

  bool ParseName() {
    CborHead head;
    std::string_view name;
    if (!TakeHead(head) || !TakeText(head, name)) return false;
    builder_.SetName(name);
    return true;
  }

  [[gnu::noinline]] bool ParseScalar(const CborHead& head) {
    if (head.type == CborType::kUnsigned) return builder_.Add(Record::Unsigned(head.argument));
    if (head.type == CborType::kNegative) {
      return head.argument <= INT64_MAX &&
             builder_.Add(Record::Integer(static_cast<int64_t>(~head.argument)));
    }
    if (std::string_view text; head.type != CborType::kSimple)
      return TakeText(head, text) && builder_.Add(Record::String(text));
    if (head.info < kCborFalse || head.info == kCborOneByte) return false;
    if (head.info <= kCborTrue) return builder_.Add(Record::Boolean(head.info == kCborTrue));
    if (head.info <= kCborUndefined) return builder_.Add({});
    const Precision precision = head.info == kCborTwoBytes    ? Precision::kFp16
                                : head.info == kCborFourBytes ? Precision::kFp32
                                                              : Precision::kFp64;
    return builder_.Add(FloatOfBits(head.argument, precision));
  }

  [[gnu::noinline]] bool ParseTypedArray(uint64_t tag) {
    CborHead head;
    std::string_view bytes;
    if (!TakeHead(head) || head.type != CborType::kBytes || !TakeBytes(head.argument, bytes))
      return false;
    for (const TypedArray& type : kTypedArrays) {
      if (type.tag != tag) continue;
      if (bytes.size() % type.width != 0 || !builder_.Begin(Kind::kArray, type.precision))
        return false;
      for (size_t at = 0; at < bytes.size(); at += type.width) {
        if (!builder_.Add(TypedElement(type, bytes.data() + at))) return false;
      }
      builder_.End();
      return true;
    }
    return false;
  }

  std::string_view rest_;
  ValueBuilder& builder_;
};

void AppendCborHead(std::string& out, CborType type, uint64_t argument, uint8_t info) {
  HF_DCHECK(info <= kCborEightBytes && (info >= kCborOneByte || info == argument));
  out += static_cast<char>(static_cast<uint8_t>(type) << 5 | info);
  if (info < kCborOneByte) return;
  for (int shift = (8 << (info - kCborOneByte)) - 8; shift >= 0; shift -= 8)
    out += static_cast<char>(argument >> shift);
}

void AppendCborHead(std::string& out, CborType type, uint64_t argument) {
  const CborInfo wide = argument <= UINT8_MAX    ? kCborOneByte
                        : argument <= UINT16_MAX ? kCborTwoBytes
                        : argument <= UINT32_MAX ? kCborFourBytes
                                                 : kCborEightBytes;
  AppendCborHead(out, type, argument,
                 argument < kCborOneByte ? static_cast<uint8_t>(argument) : uint8_t{wide});
}

void AppendCborText(std::string& out, std::string_view text) {
  AppendCborHead(out, CborType::kText, text.size());
  out += text;
}

void AppendCborItem(std::string& out, const Record& record) {
  const auto bits = static_cast<uint64_t>(record.integer);
  switch (record.kind) {
    case Kind::kNull:
      return AppendCborHead(out, CborType::kSimple, kCborNull);
    case Kind::kBoolean:
      return AppendCborHead(out, CborType::kSimple, record.boolean ? kCborTrue : kCborFalse);
    case Kind::kInteger:
      if (record.integer < 0) return AppendCborHead(out, CborType::kNegative, ~bits);
      [[fallthrough]];
    case Kind::kUnsigned:
      return AppendCborHead(out, CborType::kUnsigned, bits);
    case Kind::kDouble:
      return AppendCborHead(out, CborType::kSimple, std::bit_cast<uint64_t>(record.number),
                            kCborEightBytes);
    case Kind::kString:
      return AppendCborText(out, record.string);
    case Kind::kObject:
      return AppendCborHead(out, CborType::kMap, record.children);
    case Kind::kArray:
      break;
  }
  if (record.precision == Precision::kNone)
    return AppendCborHead(out, CborType::kArray, record.children);
  for (const TypedArray& type : kTypedArrays) {
    if (type.precision != record.precision) continue;
    AppendCborHead(out, CborType::kTag, type.tag);
    AppendCborHead(out, CborType::kBytes, record.children * type.width);
  }
}

}  // namespace

Status ParseCbor(std::string_view cbor, Value& value) {
  if (cbor.size() > kMostRecordBytes)
    return MakeError(ErrorCode::kUnsupported, "the CBOR of a JSON document is too long");
  ValueBuilder builder(value, cbor.size());
  CborParser parser(cbor, builder);
  if (!parser.ParseItem() || !parser.AtEnd())
    return MakeError(ErrorCode::kCorruption, "the CBOR of a JSON document is invalid");
  builder.Finish();
  return {};
}

Status CborWriter::Add(const Record& record, std::string& out) {
  if (complete_ || open_.size() > kMostDepth || record.precision == Precision::kFp64)
    return DamagedDocument();
  Precision precision = Precision::kNone;
  if (!open_.empty()) {
    HF_DCHECK(open_.back().remaining > 0);
    precision = open_.back().precision;
    if (PrecisionWith(precision, record) != precision) return DamagedDocument();
    --open_.back().remaining;
    if (open_.back().is_object) AppendCborText(out, record.name);
  }
  if (precision == Precision::kNone) {
    AppendCborItem(out, record);
  } else {
    const uint32_t bits = ToBits(record.number, precision);
    out.append(reinterpret_cast<const char*>(&bits), precision == Precision::kFp32 ? 4 : 2);
  }
  if (record.IsContainer())
    open_.push_back({record.children, record.kind == Kind::kObject, record.precision});
  while (!open_.empty() && open_.back().remaining == 0) open_.pop_back();
  complete_ = open_.empty();
  return {};
}

}  // namespace holdfast::memtable::json
