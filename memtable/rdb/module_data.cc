#include "memtable/rdb/module_data.h"

#include <string>
#include <string_view>

#include "memtable/rdb/module_fields.h"

namespace holdfast::memtable {
namespace {

// The name of a class of metadata is in the lowest bits, with six for each character.
std::string NameOfMetadataClass(uint64_t bits) {
  constexpr std::string_view kAlphabet =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-";
  std::string name;
  for (int i = 3; i >= 0; --i) name += kAlphabet[bits >> (6 * i) & 63];
  return name;
}

}  // namespace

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
                           NameOfMetadataClass(description >> kVersionAndFlagBits) +
                           ", which is not supported");
    }
    HF_TRY_STATUS(SkipModuleFields(in));
  }
  return {};
}

}  // namespace holdfast::memtable
