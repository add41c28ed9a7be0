#include "memtable/rdb/module_data.h"

#include <string_view>

namespace holdfast::memtable {
namespace {

// Stored on disk: never renumber. A module writes one of these before each of its values.
enum class ModuleField : uint8_t {
  kEnd = 0,
  kSigned = 1,
  kUnsigned = 2,
  kFloat = 3,
  kDouble = 4,
  kString = 5,
};

// The name is in the lowest bits, with six for each character. The two kinds of names differ in the
// last two characters of their alphabet.
std::string UnpackName(uint64_t bits, int characters, std::string_view last_two) {
  std::string alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
  alphabet += last_two;
  std::string name;
  while (characters-- > 0) name += alphabet[bits >> (6 * characters) & 63];
  return name;
}

Status SkipModuleFields(RdbDecoder& in) {
  while (true) {
    const uint64_t field = HF_TRY(in.GetLength());
    if (field > static_cast<uint64_t>(ModuleField::kString))
      return MakeError(ErrorCode::kCorruption, "the data of a module has an unknown field type");
    switch (static_cast<ModuleField>(field)) {
      case ModuleField::kEnd:
        return {};
      case ModuleField::kSigned:
      case ModuleField::kUnsigned:
        HF_TRY(in.GetLength());
        break;
      case ModuleField::kFloat:
        HF_TRY(in.GetLittleEndian(sizeof(float)));
        break;
      case ModuleField::kDouble:
        HF_TRY(in.GetLittleEndian(sizeof(double)));
        break;
      case ModuleField::kString:
        HF_TRY(in.GetString());
        break;
    }
  }
}

}  // namespace

Result<std::string> ReadModuleName(RdbDecoder& in) {
  constexpr int kVersionBits = 10;
  return UnpackName(HF_TRY(in.GetLength()) >> kVersionBits, 9, "-_");
}

// The first field says whether the record was written before or after the keys.
Status SkipModuleAux(RdbDecoder& in) {
  if (HF_TRY(in.GetLength()) != static_cast<uint64_t>(ModuleField::kUnsigned))
    return MakeError(ErrorCode::kCorruption, "an auxiliary record of a module has a wrong header");
  HF_TRY(in.GetLength());
  return SkipModuleFields(in);
}

Status SkipKeyMetadata(RdbDecoder& in) {
  constexpr uint64_t kOptionalFlag = 1;
  constexpr int kVersionAndFlagBits = 8;
  for (uint64_t classes = HF_TRY(in.GetLength()); classes > 0; --classes) {
    const uint64_t description = HF_TRY(in.GetLittleEndian(sizeof(uint32_t)));
    if ((description & kOptionalFlag) == 0) {
      return MakeError(ErrorCode::kUnsupported,
                       "a key has module metadata of the class " +
                           UnpackName(description >> kVersionAndFlagBits, 4, "_-") +
                           ", which is not supported");
    }
    HF_TRY_STATUS(SkipModuleFields(in));
  }
  return {};
}

}  // namespace holdfast::memtable
