#include "memtable/codec/listpack.h"

#include <array>
#include <limits>

#include "holdfast/check.h"
#include "memtable/codec/rdb_encoding.h"

namespace holdfast::memtable {
namespace {

// Stored on disk: never renumber.
constexpr uint8_t kRunEnd = 0xff;

// Listpacks: total bytes 4, elements 2, elements, end. An element is its form, its bytes, and the
// length of both, to be read backwards.
constexpr size_t kListpackHeadBytes = 6;
constexpr uint64_t kListpackCountUnknown = 0xffff;
constexpr uint8_t kShortStringMark = 0x80;  // over 6 bits of length
constexpr uint8_t kInteger13 = 0xc0;        // over the 5 upper bits
constexpr uint8_t kMiddleString = 0xe0;     // over the 4 upper bits of the length
constexpr uint8_t kLongStringMark = 0xf0;
constexpr uint8_t kInteger16 = 0xf1;
constexpr uint8_t kInteger24 = 0xf2;
constexpr uint8_t kInteger32 = 0xf3;
constexpr uint8_t kInteger64 = 0xf4;

// Ziplists: total bytes 4, offset of the last element 4, elements 2, elements, end. An element is
// the length of the one before, its form, its bytes.
constexpr size_t kZiplistHeadBytes = 10;
constexpr uint64_t kZiplistCountUnknown = 0xffff;

// Zipmaps: pairs 1, pairs, end. Also the byte of a length that announces one of 4 bytes, there and
// in ziplists.
constexpr uint8_t kLongLength = 0xfe;
constexpr uint64_t kZipmapCountUnknown = 0xfe;

// Intsets: bytes of an integer 4, integers 4, integers.
constexpr size_t kIntsetHeadBytes = 8;

std::unexpected<Error> DamagedRun(const char* what) {
  return MakeError(ErrorCode::kCorruption, what);
}

constexpr int64_t SignExtended(uint64_t value, size_t bits) {
  return static_cast<int64_t>(value << (64 - bits)) >> (64 - bits);
}

constexpr bool FitsBits(int64_t value, size_t bits) {
  return SignExtended(static_cast<uint64_t>(value), bits) == value;
}

// Of one that needs more than 13 bits.
constexpr size_t IntegerBytes(int64_t value) {
  return FitsBits(value, 16) ? 2 : FitsBits(value, 24) ? 3 : FitsBits(value, 32) ? 4 : 8;
}

// Texts of this length and more say it in more bytes.
constexpr size_t kMiddleText = size_t{1} << 6;
constexpr size_t kLongText = size_t{1} << 12;

// The length behind an element of a listpack: seven bits a byte, the high bit says that more stand
// before it.
struct BackLength {
  std::array<char, 5> bytes;
  size_t size;
  std::string_view view() const { return {bytes.data(), size}; }
};

// Most versions of Redis move on to another byte at one less than what fits, and begin the length
// with a zero there. Some releases of Redis 8.8, 8.10 and Valkey 9.1 leave that byte out.
size_t BytesOfBackLength(uint64_t length) {
  if (length <= 127) return 1;
  return length < 16'383 ? 2 : length < 2'097'151 ? 3 : length < 268'435'455 ? 4 : 5;
}

BackLength MakeBackLength(uint64_t length, size_t size) {
  BackLength back{{}, size};
  for (size_t i = 0; i < size; ++i) {
    const uint64_t bits = length >> (7 * (size - 1 - i)) & 127;
    back.bytes[i] = static_cast<char>(i == 0 ? bits : bits | 128);
  }
  return back;
}

bool HasTwoBackLengths(uint64_t length) {
  return length >> (7 * (BytesOfBackLength(length) - 1)) == 0;
}

// The form and the bytes of a string, without the length behind them.
size_t BytesOfTextElement(size_t length) {
  return (length < kMiddleText ? 1 : length < kLongText ? 2 : 5) + length;
}

}  // namespace

// ---- reading

Result<PackedReader> PackedReader::Open(PackedForm form, std::string_view run) {
  PackedReader reader(form, run);
  switch (form) {
    case PackedForm::kListpack:
      HF_TRY_STATUS(reader.OpenListpack());
      break;
    case PackedForm::kZiplist:
      HF_TRY_STATUS(reader.OpenZiplist());
      break;
    case PackedForm::kZipmap:
      HF_TRY_STATUS(reader.OpenZipmap());
      break;
    case PackedForm::kIntset:
      HF_TRY_STATUS(reader.OpenIntset());
      break;
  }
  return reader;
}

Result<bool> PackedReader::Next(PackedElement& element) {
  HF_DCHECK(at_ <= run_.size());
  switch (form_) {
    case PackedForm::kListpack:
      return NextOfListpack(element);
    case PackedForm::kZiplist:
      return NextOfZiplist(element);
    case PackedForm::kZipmap:
      return NextOfZipmap(element);
    case PackedForm::kIntset:
      break;
  }
  return NextOfIntset(element);
}

Result<std::string_view> PackedReader::Take(uint64_t size) {
  if (size > run_.size() - at_) return DamagedRun("a packed collection ends inside an element");
  const std::string_view taken = run_.substr(at_, size);
  at_ += size;
  return taken;
}

Result<uint8_t> PackedReader::TakeByte() { return static_cast<uint8_t>(HF_TRY(Take(1)).front()); }

Result<uint64_t> PackedReader::TakeLittleEndian(size_t bytes) {
  HF_CHECK(bytes <= sizeof(uint64_t));
  const std::string_view text = HF_TRY(Take(bytes));
  uint64_t value = 0;
  for (size_t i = bytes; i > 0; --i) value = value << 8 | static_cast<uint8_t>(text[i - 1]);
  return value;
}

Result<uint64_t> PackedReader::TakeBigEndian(size_t bytes) {
  HF_CHECK(bytes <= sizeof(uint64_t));
  uint64_t value = 0;
  for (const char byte : HF_TRY(Take(bytes))) value = value << 8 | static_cast<uint8_t>(byte);
  return value;
}

Result<int64_t> PackedReader::TakeInteger(size_t bytes) {
  return SignExtended(HF_TRY(TakeLittleEndian(bytes)), 8 * bytes);
}

Status PackedReader::SetString(uint64_t size, PackedElement& element) {
  element.Set(HF_TRY(Take(size)));
  return {};
}

Status PackedReader::SetInteger(size_t bytes, PackedElement& element) {
  element.Set(HF_TRY(TakeInteger(bytes)));
  return {};
}

Status PackedReader::CheckEnd(uint64_t said, uint64_t unknown, uint64_t found) const {
  if (at_ != run_.size()) return DamagedRun("a packed collection ends before its last byte");
  if (said != unknown && said != found)
    return DamagedRun("the number of elements in a packed collection does not match its header");
  return {};
}

// ---- listpack

Status PackedReader::OpenListpack() {
  if (HF_TRY(TakeLittleEndian(4)) != run_.size())
    return DamagedRun("the length of a listpack does not match its header");
  said_count_ = HF_TRY(TakeLittleEndian(2));
  HF_CHECK(at_ == kListpackHeadBytes);
  return {};
}

Result<bool> PackedReader::NextOfListpack(PackedElement& element) {
  const size_t start = at_;
  const uint8_t first = HF_TRY(TakeByte());
  if (first == kRunEnd) {
    HF_TRY_STATUS(CheckEnd(said_count_, kListpackCountUnknown, count_));
    return false;
  }
  HF_TRY_STATUS(ReadListpackElement(first, element));
  HF_TRY_STATUS(CheckBackLength(at_ - start));
  ++count_;
  return true;
}

Status PackedReader::ReadListpackElement(uint8_t first, PackedElement& element) {
  if (first < kShortStringMark) {
    element.Set(int64_t{first});
    return {};
  }
  if (first < kInteger13) return SetString(first & 0x3f, element);
  if (first < kMiddleString) {
    const uint64_t low = HF_TRY(TakeByte());
    element.Set(SignExtended(uint64_t{first & 0x1fU} << 8 | low, 13));
    return {};
  }
  if (first < kLongStringMark)
    return SetString(uint64_t{first & 0x0fU} << 8 | HF_TRY(TakeByte()), element);
  switch (first) {
    case kLongStringMark:
      return SetString(HF_TRY(TakeLittleEndian(4)), element);
    case kInteger16:
      return SetInteger(2, element);
    case kInteger24:
      return SetInteger(3, element);
    case kInteger32:
      return SetInteger(4, element);
    case kInteger64:
      return SetInteger(8, element);
    default:
      return DamagedRun("a listpack element has an unknown encoding");
  }
}

Status PackedReader::CheckBackLength(size_t element_bytes) {
  const bool is_narrow = HasTwoBackLengths(element_bytes) && !run_.substr(at_).starts_with('\0');
  const size_t size = BytesOfBackLength(element_bytes) - (is_narrow ? 1 : 0);
  if (HF_TRY(Take(size)) == MakeBackLength(element_bytes, size).view()) return {};
  return DamagedRun("the two lengths of an element in a listpack differ");
}

// ---- ziplist

Status PackedReader::OpenZiplist() {
  if (HF_TRY(TakeLittleEndian(4)) != run_.size())
    return DamagedRun("the length of a ziplist does not match its header");
  said_last_ = HF_TRY(TakeLittleEndian(4));
  said_count_ = HF_TRY(TakeLittleEndian(2));
  last_ = at_;
  HF_CHECK(at_ == kZiplistHeadBytes);
  return {};
}

Result<bool> PackedReader::NextOfZiplist(PackedElement& element) {
  const size_t start = at_;
  const uint8_t first = HF_TRY(TakeByte());
  if (first == kRunEnd) {
    HF_TRY_STATUS(CheckEnd(said_count_, kZiplistCountUnknown, count_));
    if (said_last_ != last_)
      return DamagedRun("the offset of a ziplist's last element does not match its header");
    return false;
  }
  const uint64_t before = first == kLongLength ? HF_TRY(TakeLittleEndian(4)) : first;
  if (before != last_bytes_) return DamagedRun("the two lengths of an element in a ziplist differ");
  HF_TRY_STATUS(ReadZiplistElement(HF_TRY(TakeByte()), element));
  last_ = start;
  last_bytes_ = at_ - start;
  ++count_;
  return true;
}

Status PackedReader::ReadZiplistElement(uint8_t encoding, PackedElement& element) {
  switch (encoding >> 6) {
    case 0:
      return SetString(encoding, element);
    case 1:
      return SetString(uint64_t{encoding & 0x3fU} << 8 | HF_TRY(TakeByte()), element);
    case 2:
      return SetString(HF_TRY(TakeBigEndian(4)), element);
    default:
      break;
  }
  if (encoding > 0xf0 && encoding < 0xfe) {  // 0 to 12
    element.Set(int64_t{encoding} - 0xf1);
    return {};
  }
  switch (encoding) {
    case 0xc0:
      return SetInteger(2, element);
    case 0xd0:
      return SetInteger(4, element);
    case 0xe0:
      return SetInteger(8, element);
    case 0xf0:
      return SetInteger(3, element);
    case 0xfe:
      return SetInteger(1, element);
    default:
      return DamagedRun("a ziplist element has an unknown encoding");
  }
}

// ---- zipmap

Status PackedReader::OpenZipmap() {
  said_count_ = HF_TRY(TakeByte());
  // Above that the number is not kept.
  if (said_count_ > kZipmapCountUnknown) said_count_ = kZipmapCountUnknown;
  return {};
}

Result<bool> PackedReader::NextOfZipmap(PackedElement& element) {
  const bool is_value = count_ % 2 == 1;
  const uint8_t first = HF_TRY(TakeByte());
  if (first == kRunEnd) {
    if (is_value) return DamagedRun("a field without a value in a zipmap");
    HF_TRY_STATUS(CheckEnd(said_count_, kZipmapCountUnknown, count_ / 2));
    return false;
  }
  const uint64_t size = first == kLongLength ? HF_TRY(TakeLittleEndian(4)) : first;
  // Bytes that were left when a shorter value took the place of a longer one.
  const uint8_t unused = is_value ? HF_TRY(TakeByte()) : 0;
  HF_TRY_STATUS(SetString(size, element));
  HF_TRY(Take(unused));
  ++count_;
  return true;
}

// ---- intset

Status PackedReader::OpenIntset() {
  width_ = HF_TRY(TakeLittleEndian(4));
  said_count_ = HF_TRY(TakeLittleEndian(4));
  if (width_ != 2 && width_ != 4 && width_ != 8) return DamagedRun("an intset of unknown width");
  if (said_count_ * width_ != run_.size() - kIntsetHeadBytes)
    return DamagedRun("the length of an intset does not match its header");
  return {};
}

Result<bool> PackedReader::NextOfIntset(PackedElement& element) {
  if (count_ == said_count_) return false;
  const int64_t integer = HF_TRY(TakeInteger(width_));
  if (count_ > 0 && integer <= last_integer_) return DamagedRun("an intset is not sorted");
  element.Set(integer);
  last_integer_ = integer;
  ++count_;
  return true;
}

// ---- writing

size_t ListpackBytesOfText(size_t length) {
  const size_t element_bytes = BytesOfTextElement(length);
  return element_bytes + BytesOfBackLength(element_bytes);
}

bool SuitsEveryListpack(size_t length) {
  return length < ListpackWriter::kMaxBytes && !HasTwoBackLengths(BytesOfTextElement(length));
}

size_t ListpackBytesOfInteger(int64_t integer) {
  if (integer >= 0 && integer <= 127) return 2;
  if (FitsBits(integer, 13)) return 3;
  return 2 + IntegerBytes(integer);
}

void ListpackWriter::Clear() {
  run_.assign(kListpackHeadBytes, '\0');
  count_ = 0;
}

void ListpackWriter::PutBackLength(size_t element_bytes) {
  run_ += MakeBackLength(element_bytes, BytesOfBackLength(element_bytes)).view();
  ++count_;
}

void ListpackWriter::Append(std::string_view element) {
  if (const auto integer = ParseInteger(element)) return Append(*integer);
  HF_CHECK(element.size() <= std::numeric_limits<uint32_t>::max());
  const size_t start = run_.size();
  if (element.size() < kMiddleText) {
    PutByte(kShortStringMark | element.size());
  } else if (element.size() < kLongText) {
    PutByte(kMiddleString | element.size() >> 8);
    PutByte(element.size());
  } else {
    PutByte(kLongStringMark);
    RdbEncoder(run_).PutLittleEndian(element.size(), 4);
  }
  run_ += element;
  PutBackLength(run_.size() - start);
}

void ListpackWriter::Append(int64_t integer) {
  const size_t start = run_.size();
  const auto bits = static_cast<uint64_t>(integer);
  if (integer >= 0 && integer <= 127) {
    PutByte(bits);
  } else if (FitsBits(integer, 13)) {
    PutByte(kInteger13 | (bits >> 8 & 0x1f));
    PutByte(bits);
  } else {
    const size_t bytes = IntegerBytes(integer);
    PutByte(bytes == 8 ? kInteger64 : kInteger16 + bytes - 2);
    RdbEncoder(run_).PutLittleEndian(bits, bytes);
  }
  PutBackLength(run_.size() - start);
}

std::string_view ListpackWriter::End() {
  PutByte(kRunEnd);
  HF_CHECK(run_.size() <= std::numeric_limits<uint32_t>::max());
  const uint64_t count = count_ < kListpackCountUnknown ? count_ : kListpackCountUnknown;
  for (size_t i = 0; i < 4; ++i) run_[i] = static_cast<char>(run_.size() >> (8 * i));
  for (size_t i = 0; i < 2; ++i) run_[4 + i] = static_cast<char>(count >> (8 * i));
  return run_;
}

}  // namespace holdfast::memtable
