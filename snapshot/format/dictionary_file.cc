#include "snapshot/format/dictionary_file.h"

#include "aof/format/crc32c.h"
#include "holdfast/check.h"
#include "snapshot/format/byte_coding.h"

namespace holdfast::snapshot {
namespace {

constexpr std::string_view kDictionaryMagic = "HF-DICTS";  // Stored on disk: never change.
// This leaves room for the ids that follow.
constexpr uint64_t kMostStoredDictionaryId = INT32_MAX;

bool ParseDictionary(ByteParser& parser, uint32_t previous_id, StoredDictionary& dictionary) {
  uint64_t id = 0;
  uint64_t kind = 0;
  uint64_t number = 0;
  uint64_t size = 0;
  std::string_view bytes;
  if (!parser.Varint(id) || !parser.Fixed(kind, 1) || !parser.Varint(number) ||
      !parser.Varint(size) || !parser.Bytes(bytes, size))
    return false;
  dictionary = {.id = static_cast<uint32_t>(id),
                .owner = {static_cast<DictionaryOwner::Kind>(kind), static_cast<uint32_t>(number)},
                .bytes = std::string(bytes)};
  return id > previous_id && id <= kMostStoredDictionaryId && number <= UINT32_MAX &&
         dictionary.owner.kind <= DictionaryOwner::Kind::kPieces && size != 0;
}

}  // namespace

std::string FormatDictionaries(std::span<const StoredDictionary> dictionaries) {
  std::string out(kDictionaryMagic);
  uint32_t previous_id = 0;
  for (const StoredDictionary& dictionary : dictionaries) {
    HF_CHECK(dictionary.id > previous_id && dictionary.id <= kMostStoredDictionaryId);
    HF_CHECK(!dictionary.bytes.empty());
    previous_id = dictionary.id;
    AppendVarint(out, dictionary.id);
    AppendFixed(out, static_cast<uint8_t>(dictionary.owner.kind), 1);
    AppendVarint(out, dictionary.owner.number);
    AppendVarint(out, dictionary.bytes.size());
    out += dictionary.bytes;
  }
  AppendFixed(out, aof::Crc32c(0, out), sizeof(uint32_t));
  return out;
}

Result<std::vector<StoredDictionary>> ParseDictionaries(std::string_view bytes) {
  if (bytes.size() < kDictionaryMagic.size() + sizeof(uint32_t) ||
      !bytes.starts_with(kDictionaryMagic))
    return MakeError(ErrorCode::kCorruption, "has an invalid header");
  uint64_t crc = 0;
  HF_CHECK(ByteParser(bytes.substr(bytes.size() - sizeof(uint32_t))).Fixed(crc, sizeof(uint32_t)));
  bytes.remove_suffix(sizeof(uint32_t));
  if (crc != aof::Crc32c(0, bytes))
    return MakeError(ErrorCode::kCorruption, "does not match its checksum");
  std::vector<StoredDictionary> dictionaries;
  for (ByteParser parser(bytes.substr(kDictionaryMagic.size())); !parser.rest().empty();) {
    const uint32_t previous_id = dictionaries.empty() ? 0 : dictionaries.back().id;
    if (!ParseDictionary(parser, previous_id, dictionaries.emplace_back()))
      return MakeError(ErrorCode::kCorruption, "has an invalid dictionary");
  }
  return dictionaries;
}

}  // namespace holdfast::snapshot
