// Reads an RDB file (dump.rdb, a base of a log) of Redis's, versions 1 to 17, or of Valkey's,
// versions 80 and 81, key by key, with the libraries of functions between them:
//
//   auto reader = HF_TRY(RdbReader::Open(*file, size));
//   RdbEntry entry;
//   while (HF_TRY(reader->Next(entry))) {
//     if (reader->large_stream()) while (HF_TRY(reader->large_stream()->Next())) ...;
//     else if (IsModuleType(entry.type)) while (!HF_TRY(reader->NextCommand()).empty()) ...;
//     else if (entry.type == ValueType::kString || entry.type == ValueType::kStream) Take(entry);
//     else while (HF_TRY(reader->NextItem(item))) Take(entry, item);
//   }
//
// Memory is bounded: a collection comes an item or a small piece at a time. Streams are read twice,
// and everything else once. A small stream comes as a payload, and a large one as commands. The
// checksum comes at the end: what was taken is good only when Next has given false.
//
// Owned by whoever loads or checks, one thread. Errors name no file; offset() says where:
//   kCorruption   cut short or damaged
//   kUnsupported  a newer version, or what this store cannot hold, by name: other modules' keys
//   kIoError
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/clock.h"
#include "holdfast/file_system.h"
#include "memtable/codec/rdb_encoding.h"
#include "memtable/entry.h"
#include "memtable/rdb/rdb_collection.h"
#include "memtable/rdb/type_codec.h"
#include "snapshot/rdb/rdb_file_source.h"
#include "snapshot/rdb/rdb_stream_commands.h"

namespace holdfast::snapshot {

// The newest of which everything is known: Redis 8.12's.
inline constexpr int kRdbVersionMax = 17;
// Valkey 9; before that it wrote Redis's versions. Those between are neither's.
inline constexpr int kValkeyRdbVersion = 80;
inline constexpr int kValkeyRdbVersionMax = 81;  // Valkey 9.2

// A log names at most so many of the keys that `skip-unsupported-types` has left out.
inline constexpr size_t kMostListedKeys = 100;

// Whether a payload of DUMP holds a value that RdbReader::SkipUnsupportedTypes would leave out.
bool HasUnsupportedType(std::string_view payload);

struct RdbEntry {
  uint32_t database = 0;
  std::string key;
  memtable::ValueType type = memtable::ValueType::kString;
  std::string value;  // kString; of a small stream a payload for RESTORE
  UnixMs expiry_ms = memtable::kNoExpiry;
  bool is_library = false;  // no key, but a library of functions: its code is the value
};

class RdbReader {
 public:
  static constexpr uint64_t kPieceBytes = uint64_t{1} << 20;
  // A stream of up to this size is small.
  static constexpr uint64_t kSmallStreamBytes = uint64_t{256} << 10;
  // Reads the first bytes. `file`, of `size` bytes, outlives the reader. It is read in pieces;
  // their size makes no difference to what is found.
  static Result<std::unique_ptr<RdbReader>> Open(File& file, uint64_t size,
                                                 uint64_t piece_bytes = kPieceBytes);
  RdbReader(const RdbReader&) = delete;
  RdbReader& operator=(const RdbReader&) = delete;

  // Makes Next leave out arrays, path hashes and the values of unknown modules.
  void SkipUnsupportedTypes() { skips_unsupported_types_ = true; }
  // Replaces `entry` by the next key, or library. False: the end, with a checksum that is right or
  // was not written. After an error, or the end, not called again.
  Result<bool> Next(RdbEntry& entry);
  // After Next gave a collection: replaces `item` by its next, whose views hold until the next
  // call. False: that was the last; not called again. There is at least one: Next leaves empty
  // collections out, as Redis does. Whoever does not want the rest calls Next.
  Result<bool> NextItem(memtable::CollectionItem& item);
  // After Next gave a type that has a codec: returns the next command that creates its value. The
  // result is empty after the last one. Whoever does not want the rest calls Next.
  Result<std::span<const std::string_view>> NextCommand();
  // This is null unless Next has just given a large stream, which has been checked already.
  RdbStreamCommands* large_stream() { return large_stream_ ? &*large_stream_ : nullptr; }

  // Of the key (or other item) given or refused last; after the end, of what follows the RDB data.
  uint64_t offset() const { return offset_; }
  int version() const { return version_; }
  bool of_valkey() const { return of_valkey_; }
  // After the end: false if it was written without one (rdbchecksum no, versions 1 to 4).
  bool has_checksum() const { return has_checksum_; }
  UnixMs written_ms() const { return written_ms_; }  // 0: the file does not say
  bool log_base() const { return log_base_; }  // says that it is the base of an append-only file
  // So many of the streams that have been read had a wrong number of entries recorded.
  uint64_t recounted_streams() const { return recounted_streams_; }
  // The first few module types whose auxiliary records have been skipped.
  const std::vector<std::string>& skipped_modules() const { return skipped_modules_; }
  // The number of keys that were left out for their type, and descriptions of the first ones.
  uint64_t skipped_key_count() const { return skipped_key_count_; }
  const std::vector<std::string>& skipped_keys() const { return skipped_keys_; }
  // The database that the replication stream after this file has selected.
  uint32_t stream_database() const { return stream_database_; }

 private:
  RdbReader(File& file, uint64_t size, uint64_t piece_bytes)
      : file_(file), source_(file, size, piece_bytes), in_(source_) {}

  Status ReadHeader();
  Status CheckVersion() const;
  std::unexpected<Error> RefuseByte(uint8_t byte) const;
  Result<bool> ReadItem(uint8_t opcode, RdbEntry& entry);
  Result<bool> ReadKey(uint8_t type, RdbEntry& entry);
  Result<bool> BeginCollection(uint8_t type, std::string_view key);
  Status ReadStream(uint8_t type, RdbEntry& entry);
  Result<bool> BeginModuleValue(RdbEntry& entry);
  Status SkipValue(uint8_t type, std::string_view key, std::string_view module_name);
  Status SkipItems();
  Error OfKey(Error error) const;
  Status ReadDatabase();
  Status ReadAux();
  Status ReadEnd();
  std::unexpected<Error> RefuseOldLibrary();
  Status SkipModuleRecord();
  std::unexpected<Error> RefuseValue(uint8_t type, std::string_view key,
                                     std::string_view remark = {});
  std::string_view TypeName(uint8_t type) const;
  Status ReadNewerItem(uint8_t opcode);
  uint64_t position() const { return source_.OffsetOf(in_.rest()); }

  File& file_;
  RdbFileSource source_;
  memtable::RdbDecoder in_;
  uint64_t offset_ = 0;
  int version_ = 0;
  bool of_valkey_ = false;
  bool has_checksum_ = false;
  UnixMs written_ms_ = 0;
  bool log_base_ = false;
  uint64_t recounted_streams_ = 0;
  std::vector<std::string> skipped_modules_;
  bool skips_unsupported_types_ = false;
  uint64_t skipped_key_count_ = 0;
  std::vector<std::string> skipped_keys_;
  uint32_t stream_database_ = 0;
  // Of the key that follows.
  UnixMs expiry_ms_ = memtable::kNoExpiry;
  uint32_t database_ = 0;
  bool ended_ = false;
  memtable::HashTemplates hash_templates_;
  // The collection that is being given; null: none.
  std::optional<memtable::CollectionReader> collection_;
  std::optional<memtable::CollectionItem> first_item_;  // read already
  std::optional<RdbStreamCommands> large_stream_;
  // These describe the module's value that is being given.
  std::string module_key_;
  std::optional<memtable::ModuleReader> module_fields_;
  std::unique_ptr<memtable::ValueCommands> module_commands_;
  std::string shown_key_;  // as much of the key as messages show
};

}  // namespace holdfast::snapshot
