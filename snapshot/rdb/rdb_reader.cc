#include "snapshot/rdb/rdb_reader.h"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>

#include "engine/support/printable.h"
#include "holdfast/bytes.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "memtable/rdb/module_data.h"
#include "memtable/rdb/payload.h"
#include "memtable/rdb/stream_rdb.h"
#include "memtable/stream/stream_items.h"

namespace holdfast::snapshot {
namespace {

using memtable::RdbType;

constexpr std::string_view kBloomFilterOfValkey = "bloomfltr";

// Stored on disk: never renumber. What stands where a value's type may stand.
enum RdbOpcode : uint8_t {
  kNoEviction = 241,
  kHashTemplate = 242,                       // In Valkey's files it marks a command.
  kKeyMetadata = memtable::kRdbKeyMetadata,  // In Valkey's files it marks a slot import.
  kSlotInfo = 244,
  kLibrary = memtable::kRdbLibrary,
  kLibraryPreGa = memtable::kRdbLibraryPreGa,
  kModuleAux = 247,
  kIdle = 248,
  kFrequency = 249,
  kAux = 250,
  kResizeDb = 251,
  kExpireTimeMs = 252,
  kExpireTime = 253,
  kSelectDb = 254,
  kEnd = 255,
};

constexpr size_t kHeaderBytes = 9;
constexpr std::string_view kMagic = "REDIS";  // and a version of four digits
constexpr std::string_view kValkeyMagic = "VALKEY";
constexpr int kFirstVersionWithChecksum = 5;
constexpr int kFirstVersionWithTemplates = 15;
constexpr size_t kShownBytes = 64;  // of a name, in a message

std::unexpected<Error> Corrupt(std::string what) {
  return MakeError(ErrorCode::kCorruption, std::move(what));
}
std::unexpected<Error> Unsupported(std::string what) {
  return MakeError(ErrorCode::kUnsupported, std::move(what));
}

std::string Shown(std::string_view name) {
  const bool whole = name.size() <= kShownBytes;
  return fmt::format("'{}'{}", Printable(name.substr(0, kShownBytes)), whole ? "" : "...");
}

// An array has the number of its elements, an optional position for ARINSERT, and then the index,
// the form and the value of each element.
Status SkipSparseArray(memtable::RdbDecoder& in) {
  enum Form : uint8_t { kLongText = 0, kInteger = 1, kDouble = 2, kShortText = 3 };
  const uint64_t elements = HF_TRY(in.GetLength());
  const uint64_t has_position = HF_TRY(in.GetLength());
  if (has_position > 1) return Corrupt("an array has an invalid header");
  if (has_position == 1) HF_TRY(in.GetLength());
  std::string text;
  for (uint64_t i = 0; i < elements; ++i) {
    HF_TRY(in.GetLength());
    const uint64_t form = HF_TRY(in.GetLength());
    if (form == kLongText || form == kShortText) {
      HF_TRY_STATUS(in.GetString(text));
    } else if (form == kInteger || form == kDouble) {
      HF_TRY(in.GetLittleEndian(sizeof(uint64_t)));
    } else {
      return Corrupt("an element of an array has an unknown form");
    }
  }
  return {};
}

// A path hash has the number of its paths, and then each path with its fields and their values.
Status SkipPathHash(memtable::RdbDecoder& in) {
  std::string text;
  for (uint64_t paths = HF_TRY(in.GetLength()); paths > 0; --paths) {
    HF_TRY_STATUS(in.GetString(text));
    for (uint64_t fields = HF_TRY(in.GetLength()); fields > 0; --fields) {
      HF_TRY_STATUS(in.GetString(text));
      HF_TRY_STATUS(in.GetString(text));
    }
  }
  return {};
}

}  // namespace

bool HasUnsupportedType(std::string_view payload) {
  if (memtable::IsPathHashPayload(payload)) return true;
  memtable::RdbDecoder in(payload);
  Result<uint8_t> type = in.GetByte();
  if (type == memtable::kRdbKeyMetadata && memtable::SkipKeyMetadata(in)) type = in.GetByte();
  if (type == static_cast<uint8_t>(RdbType::kArray)) return true;
  if (type != static_cast<uint8_t>(RdbType::kModule2)) return false;
  const Result<memtable::ModuleId> id = memtable::ReadModuleId(in);
  return id && !memtable::TypeOfModule(id->name) && id->name != kBloomFilterOfValkey;
}

Result<std::unique_ptr<RdbReader>> RdbReader::Open(File& file, uint64_t size,
                                                   uint64_t piece_bytes) {
  HF_CHECK(piece_bytes > 0);
  std::unique_ptr<RdbReader> reader(new RdbReader(file, size, piece_bytes));
  HF_TRY_STATUS(reader->ReadHeader());
  return reader;
}

Status RdbReader::ReadHeader() {
  std::string header;
  for (size_t i = 0; i < kHeaderBytes; ++i) header += static_cast<char>(HF_TRY(in_.GetByte()));
  of_valkey_ = header.starts_with(kValkeyMagic);
  const std::string_view magic = of_valkey_ ? kValkeyMagic : kMagic;
  if (!header.starts_with(magic)) return Corrupt("it does not begin with REDIS or VALKEY");
  for (const char digit : header.substr(magic.size())) {
    if (digit < '0' || digit > '9')
      return Corrupt(fmt::format("{} is not followed by a version", magic));
    version_ = version_ * 10 + (digit - '0');
  }
  HF_CHECK(version_ >= 0 && version_ <= 9999);
  return CheckVersion();
}

// A newer version is read as far as it has nothing new: what there was keeps its numbers.
Status RdbReader::CheckVersion() const {
  if (version_ >= (of_valkey_ ? kValkeyRdbVersion : 1)) return {};
  return Corrupt(
      fmt::format("there is no {}RDB version {}", of_valkey_ ? "Valkey's " : "", version_));
}

// What begins nothing that is known here.
std::unexpected<Error> RdbReader::RefuseByte(uint8_t byte) const {
  std::string what = fmt::format("byte {} at offset {} ", byte, position() - 1);
  const int newest = of_valkey_ ? kValkeyRdbVersionMax : kRdbVersionMax;
  if (version_ <= newest) return Corrupt(what + "is not a valid type or opcode");
  return Unsupported(fmt::format(
      "{}is an unknown type or opcode of {}RDB version {}; versions up to {} are supported", what,
      of_valkey_ ? "Valkey's " : "", version_, newest));
}

// In a file of an older version, the number of a newer type is damage.
std::string_view RdbReader::TypeName(uint8_t type) const {
  if (type > static_cast<uint8_t>(RdbType::kArray) && version_ < kFirstVersionWithTemplates)
    return {};
  return memtable::RdbTypeName(type, of_valkey_);
}

Result<bool> RdbReader::Next(RdbEntry& entry) {
  HF_CHECK(!ended_);
  HF_TRY_STATUS(SkipItems());
  large_stream_.reset();
  while (true) {
    // A key begins with its expiry time.
    if (expiry_ms_ == memtable::kNoExpiry) offset_ = position();
    const uint8_t opcode = HF_TRY(in_.GetByte());
    const bool is_key = HF_TRY(ReadItem(opcode, entry));
    HF_CHECK(ended_ || position() > offset_);
    if (is_key) return true;
    if (ended_) return false;
  }
}

// True: `entry` is filled.
Result<bool> RdbReader::ReadItem(uint8_t opcode, RdbEntry& entry) {
  switch (opcode) {
    case kExpireTime: {
      const auto seconds = static_cast<int32_t>(HF_TRY(in_.GetLittleEndian(sizeof(int32_t))));
      expiry_ms_ = int64_t{seconds} * 1000;
      return false;
    }
    case kExpireTimeMs:
      expiry_ms_ = static_cast<int64_t>(HF_TRY(in_.GetLittleEndian(sizeof(int64_t))));
      return false;
    case kFrequency:  // what an eviction policy knew about the key
      HF_TRY(in_.GetByte());
      return false;
    case kIdle:
      HF_TRY(in_.GetLength());
      return false;
    case kSelectDb:
      HF_TRY_STATUS(ReadDatabase());
      return false;
    case kSlotInfo:  // slot, keys in it, keys with a TTL: hints
      HF_TRY(in_.GetLength());
      [[fallthrough]];
    case kResizeDb:  // keys, keys with a TTL: hints
      HF_TRY(in_.GetLength());
      HF_TRY(in_.GetLength());
      return false;
    case kAux:
      HF_TRY_STATUS(ReadAux());
      return false;
    case kLibraryPreGa:
      return RefuseOldLibrary();
    case kLibrary:
      entry = {};
      entry.is_library = true;
      HF_TRY_STATUS(in_.GetString(entry.value));
      return true;
    case kModuleAux:
      HF_TRY_STATUS(SkipModuleRecord());
      return false;
    case kEnd:
      HF_TRY_STATUS(ReadEnd());
      return false;
    case kKeyMetadata:
    case kHashTemplate:
    case kNoEviction:
      HF_TRY_STATUS(ReadNewerItem(opcode));
      return false;
    default:
      return ReadKey(opcode, entry);
  }
}

// Redis and Valkey have given these opcodes different meanings.
Status RdbReader::ReadNewerItem(uint8_t opcode) {
  if (of_valkey_) {
    if (opcode == kKeyMetadata)
      return Unsupported("it was written by a cluster node that was importing slots");
    if (opcode == kHashTemplate && version_ > kValkeyRdbVersion)
      return Unsupported("it contains the commands of a forkless synchronization");
    return RefuseByte(opcode);
  }
  if (opcode == kKeyMetadata && version_ >= memtable::kFirstVersionWithKeyMetadata)
    return memtable::SkipKeyMetadata(in_);
  if (version_ < kFirstVersionWithTemplates) return RefuseByte(opcode);
  if (opcode == kHashTemplate) return hash_templates_.ReadRecord(in_);
  // Without the mark, a cache could delete a key that its user relies on.
  return Unsupported(
      "it has a key that BLESS protects from eviction, which is not supported; BLESS SCAN lists "
      "such keys, and BLESS CLEAR removes the mark");
}

// Returns false if the key is left out, because it is an empty collection or its type is skipped.
Result<bool> RdbReader::ReadKey(uint8_t type, RdbEntry& entry) {
  if (TypeName(type).empty()) return RefuseByte(type);
  HF_TRY_STATUS(in_.GetString(entry.key));
  if (type == (of_valkey_ ? memtable::kValkeyPathHash : static_cast<uint8_t>(RdbType::kArray))) {
    HF_TRY_STATUS(SkipValue(type, entry.key, {}));
    return false;
  }
  const auto collection = memtable::CollectionOfRdbType(type, of_valkey_);
  const bool is_stream = memtable::IsStreamRdbType(type);
  const bool is_module = type == static_cast<uint8_t>(RdbType::kModule2);
  if (type != static_cast<uint8_t>(RdbType::kString) && !is_stream && !is_module && !collection)
    return RefuseValue(type, entry.key);
  entry.is_library = false;
  entry.database = database_;
  entry.type = collection.value_or(memtable::ValueType::kString);
  entry.expiry_ms = std::exchange(expiry_ms_, memtable::kNoExpiry);
  if (collection) return BeginCollection(type, entry.key);
  if (is_module) return BeginModuleValue(entry);
  if (is_stream) {
    shown_key_ = entry.key.substr(0, kShownBytes + 1);
    if (Status read = ReadStream(type, entry); !read)
      return std::unexpected(OfKey(std::move(read).error()));
    return true;
  }
  HF_TRY_STATUS(in_.GetString(entry.value));
  return true;
}

Status RdbReader::ReadStream(uint8_t type, RdbEntry& entry) {
  entry.type = memtable::ValueType::kStream;
  const uint64_t begin = position();
  RdbStreamIndex index = HF_TRY(RdbStreamIndex::Read(type, in_, source_));
  recounted_streams_ += index.recounted ? 1 : 0;
  if (index.bytes > kSmallStreamBytes) {
    HF_TRY_STATUS(index.CheckGroups(file_));
    entry.value.clear();
    large_stream_.emplace(file_, std::move(index), entry.key);
    return {};
  }
  RdbFileSource source(file_, position(), std::min(position() - begin, kPieceBytes), begin);
  memtable::RdbDecoder again(source);
  const memtable::PageOrder order =
      memtable::PageOrder::Of(memtable::ValueType::kStream, memtable::HashSeed());
  const auto stream = memtable::Collection::Of(memtable::EmptyStreamRun(), order);
  memtable::CollectionEditor editor(*stream, order);
  HF_TRY_STATUS(memtable::DecodeStream(type, again, editor));
  entry.value = memtable::EncodeWholeStream(memtable::CollectionView(*stream));
  return {};
}

// Reads the first item, which tells whether there is any.
Result<bool> RdbReader::BeginCollection(uint8_t type, std::string_view key) {
  shown_key_ = key.substr(0, kShownBytes + 1);
  collection_.emplace(type, in_, of_valkey_, &hash_templates_);
  memtable::CollectionItem item;
  const auto more = collection_->Next(item);
  if (more) {
    HF_CHECK(*more);
    first_item_ = item;
    return true;
  }
  collection_.reset();
  if (more.error().code == ErrorCode::kNotFound) return false;
  return std::unexpected(OfKey(more.error()));
}

Result<bool> RdbReader::NextItem(memtable::CollectionItem& item) {
  HF_CHECK(collection_.has_value());
  if (first_item_) {
    item = *std::exchange(first_item_, std::nullopt);
    return true;
  }
  const auto more = collection_->Next(item);
  if (!more) return std::unexpected(OfKey(more.error()));
  if (!*more) collection_.reset();
  return *more;
}

Result<bool> RdbReader::BeginModuleValue(RdbEntry& entry) {
  constexpr uint64_t kLookAheadBytes = uint64_t{16} << 10;
  HF_CHECK(module_commands_ == nullptr);  // They would refer to the reader that is replaced below.
  const memtable::ModuleId id = memtable::ReadModuleId(in_).value_or(memtable::ModuleId());
  const auto type = memtable::TypeOfModule(id.name);
  if (id.name.empty() && skips_unsupported_types_)
    return Corrupt("the value of a module has no valid ID");
  if (id.name.empty()) return RefuseValue(static_cast<uint8_t>(RdbType::kModule2), entry.key);
  if (!type) {
    HF_TRY_STATUS(SkipValue(static_cast<uint8_t>(RdbType::kModule2), entry.key, id.name));
    return false;
  }
  entry.type = *type;
  entry.value.clear();
  module_key_ = entry.key;
  shown_key_ = entry.key.substr(0, kShownBytes + 1);
  module_fields_.emplace(in_, [this]() -> std::unique_ptr<memtable::RdbSource> {
    return std::make_unique<RdbFileSource>(file_, source_.file_bytes(), uint64_t{kLookAheadBytes},
                                           position());
  });
  auto commands = RowOf(*type).module.codec().read_commands(id, *module_fields_, module_key_);
  if (!commands) return std::unexpected(OfKey(std::move(commands).error()));
  module_commands_ = *std::move(commands);
  return true;
}

// `module_name` is empty for an array and a path hash.
Status RdbReader::SkipValue(uint8_t type, std::string_view key, std::string_view module_name) {
  const std::string of_module =
      module_name.empty() ? "" : fmt::format(" (module type {})", module_name);
  // A later BF.ADD would create a filter that lacks the earlier items.
  if (module_name == kBloomFilterOfValkey) return RefuseValue(type, key, of_module);
  if (!skips_unsupported_types_) {
    return RefuseValue(
        type, key, of_module + "; a server with 'skip-unsupported-types yes' leaves such keys out");
  }
  shown_key_ = key.substr(0, kShownBytes + 1);
  Status skipped = !module_name.empty() ? memtable::SkipModuleFields(in_)
                   : of_valkey_         ? SkipPathHash(in_)
                                        : SkipSparseArray(in_);
  if (!skipped) return std::unexpected(OfKey(std::move(skipped).error()));
  expiry_ms_ = memtable::kNoExpiry;
  if (++skipped_key_count_ <= kMostListedKeys) {
    skipped_keys_.push_back(fmt::format("{} of database {} ({})", Shown(key), database_,
                                        module_name.empty() ? TypeName(type) : module_name));
  }
  return {};
}

Result<std::span<const std::string_view>> RdbReader::NextCommand() {
  HF_CHECK(module_commands_ != nullptr);
  auto command = module_commands_->Next();
  if (!command) return std::unexpected(OfKey(std::move(command).error()));
  if (!command->empty()) return command;
  module_commands_.reset();
  if (Status ended = module_fields_->GetEnd(); !ended)
    return std::unexpected(OfKey(std::move(ended).error()));
  return command;
}

Status RdbReader::SkipItems() {
  while (module_commands_ != nullptr) HF_TRY(NextCommand());
  memtable::CollectionItem item;
  while (collection_) HF_TRY(NextItem(item));
  return {};
}

Error RdbReader::OfKey(Error error) const {
  error.message =
      fmt::format("the key {} of database {}: {}", Shown(shown_key_), database_, error.message);
  return error;
}

Status RdbReader::ReadDatabase() {
  const uint64_t database = HF_TRY(in_.GetLength());
  if (database > INT32_MAX)
    return Corrupt(fmt::format("the database number {} is out of range", database));
  database_ = static_cast<uint32_t>(database);
  return {};
}

// Remarks; a reader skips those that it does not know.
Status RdbReader::ReadAux() {
  const std::string name = HF_TRY(in_.GetString());
  const std::string value = HF_TRY(in_.GetString());
  if (name == "aof-base" || name == "aof-preamble") log_base_ = value == "1";
  if (name == "repl-stream-db")
    stream_database_ =
        static_cast<uint32_t>(std::clamp<int64_t>(ParseInteger(value).value_or(0), 0, INT32_MAX));
  if (name == "ctime") {
    const auto ms = CheckedMul<int64_t>(ParseInteger(value).value_or(0), 1000);
    if (ms && *ms > 0) written_ms_ = *ms;
  }
  return {};
}

// Whoever calls its functions would miss them: not dropped in silence.
std::unexpected<Error> RdbReader::RefuseOldLibrary() {
  auto name = in_.GetString();
  if (!name) return std::unexpected(std::move(name).error());
  return Unsupported(
      fmt::format("it contains the function library {} in a format that Redis used before version "
                  "7.0 was released",
                  Shown(*name)));
}

// Some modules write such a record into every file, even if nobody has used them.
Status RdbReader::SkipModuleRecord() {
  constexpr size_t kMostNames = 16;
  std::string name = HF_TRY(memtable::ReadModuleId(in_)).name;
  HF_TRY_STATUS(memtable::SkipModuleAux(in_));
  if (skipped_modules_.size() < kMostNames && std::ranges::count(skipped_modules_, name) == 0)
    skipped_modules_.push_back(std::move(name));
  return {};
}

std::unexpected<Error> RdbReader::RefuseValue(uint8_t type, std::string_view key,
                                              std::string_view remark) {
  return Unsupported(fmt::format("the key {} of database {} is a {}, which is not supported yet{}",
                                 Shown(key), database_, TypeName(type), remark));
}

Status RdbReader::ReadEnd() {
  if (version_ >= kFirstVersionWithChecksum) {
    const uint64_t found = source_.ChecksumBefore(in_.rest());
    const uint64_t written = HF_TRY(in_.GetLittleEndian(sizeof(uint64_t)));
    has_checksum_ = written != 0;
    if (has_checksum_ && written != found) {
      return Corrupt(fmt::format("the checksum of the file is {:016x}, but its footer says {:016x}",
                                 found, written));
    }
  }
  offset_ = position();
  ended_ = true;
  return {};
}

}  // namespace holdfast::snapshot
