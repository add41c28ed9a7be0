#include "memtable/rdb/module_fields.h"

#include <bit>

#include "holdfast/check.h"

namespace holdfast::memtable {
namespace {

// Stored on disk: an ID has six bits for each character of the name, and then the version.
constexpr std::string_view kModuleAlphabet =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
constexpr size_t kModuleNameLength = 9;
constexpr int kModuleVersionBits = 10;

}  // namespace

Result<ModuleId> ReadModuleId(RdbDecoder& in) {
  const uint64_t bits = HF_TRY(in.GetLength());
  ModuleId id{.name = {}, .version = static_cast<uint32_t>(bits % (1U << kModuleVersionBits))};
  for (size_t i = kModuleNameLength; i-- > 0;)
    id.name += kModuleAlphabet[bits >> kModuleVersionBits >> (6 * i) & 63];
  return id;
}

Status ModuleReader::Expect(ModuleField field) {
  HF_CHECK(!string_ || string_->left() == 0);
  if (HF_TRY(in_.GetLength()) == static_cast<uint64_t>(field)) return {};
  return MakeError(ErrorCode::kCorruption, "the value of a module has an unexpected field");
}

Result<uint64_t> ModuleReader::GetUnsigned() {
  HF_TRY_STATUS(Expect(ModuleField::kUnsigned));
  return in_.GetLength();
}

Result<double> ModuleReader::GetDouble() {
  HF_TRY_STATUS(Expect(ModuleField::kDouble));
  return std::bit_cast<double>(HF_TRY(in_.GetLittleEndian(sizeof(double))));
}

Result<std::string> ModuleReader::GetString() {
  HF_TRY_STATUS(Expect(ModuleField::kString));
  return in_.GetString();
}

Result<uint64_t> ModuleReader::BeginString() {
  HF_TRY_STATUS(Expect(ModuleField::kString));
  HF_TRY_STATUS(string_.emplace(in_).Begin());
  return string_->left();
}

Result<std::string_view> ModuleReader::GetPart(size_t bytes) {
  HF_CHECK(string_.has_value());
  return string_->Read(bytes);
}

Status ModuleReader::GetEnd() { return Expect(ModuleField::kEnd); }

Status ModuleReader::LookAhead(const std::function<Status(ModuleReader&)>& read) const {
  HF_CHECK(!string_ || string_->left() == 0);
  const std::unique_ptr<RdbSource> source = reopen_ ? reopen_() : nullptr;
  RdbDecoder decoder = source != nullptr ? RdbDecoder(*source) : RdbDecoder(in_.rest());
  ModuleReader second(decoder);
  return read(second);
}

void ModuleWriter::PutLength(uint64_t length) {
  std::string bytes;
  RdbEncoder(bytes).PutLength(length);
  WriteBytes(bytes);
}

void ModuleWriter::Begin(const ModuleId& id) {
  HF_CHECK(id.name.size() == kModuleNameLength && id.version < 1U << kModuleVersionBits);
  uint64_t bits = 0;
  for (const char letter : id.name) {
    HF_CHECK(kModuleAlphabet.contains(letter));
    bits = bits << 6 | kModuleAlphabet.find(letter);
  }
  is_own_ = id.IsOwn();
  PutLength(bits << kModuleVersionBits | id.version);
}

void ModuleWriter::PutUnsigned(uint64_t value) {
  PutLength(static_cast<uint64_t>(ModuleField::kUnsigned));
  PutLength(value);
}

void ModuleWriter::PutDouble(double value) {
  PutLength(static_cast<uint64_t>(ModuleField::kDouble));
  std::string bytes;
  RdbEncoder(bytes).PutLittleEndian(std::bit_cast<uint64_t>(value), sizeof(value));
  WriteBytes(bytes);
}

void ModuleWriter::PutString(std::string_view bytes) {
  PutLength(static_cast<uint64_t>(ModuleField::kString));
  WriteString(bytes);
}

Status ModuleWriter::PutLongString(uint64_t size, const EachPart& each) {
  PutLength(static_cast<uint64_t>(ModuleField::kString));
  return WriteLongString(size, each);
}

void ModuleWriter::End() { PutLength(static_cast<uint64_t>(ModuleField::kEnd)); }

}  // namespace holdfast::memtable
