// What stands in the place of a log's base once there was a snapshot: a checkpoint. What is in one
// only snapshot/ knows; aof-check reads it through this.
//
// Owned by whoever reads; one thread. Errors: kCorruption, kUnsupported with file and reason;
// kIoError. Nothing in the checkpoint's directory is changed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "aof/format/manifest.h"
#include "holdfast/clock.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::aof {

// One key. The views hold until Piece or Row is called again.
struct CheckpointRow {
  uint32_t database = 0;
  std::string_view key;
  std::string_view type;  // as TYPE names it
  std::optional<UnixMs> expiry_ms;
  uint64_t size = 0;           // of a string its length, of a collection the number of its elements
  uint64_t payload_bytes = 0;  // of the value as it is stored
};

// Takes rows, and their values piece by piece: bounded memory, however long they are.
// An error ends the reading, which returns it.
class CheckpointVisitor {
 public:
  virtual ~CheckpointVisitor() = default;
  // If this is false, the visitor may get only the rows. The values are still verified, which is
  // faster when they need not come in the order of their keys.
  virtual bool NeedsValues() const { return true; }
  virtual Status Row(const CheckpointRow& row) = 0;
  virtual Status Piece(std::string_view piece) = 0;
  // Of a collection instead of pieces: the commands that make it, a few dozen items each, and that
  // for its expiry. Before the first row: those that load libraries of functions.
  virtual Status Command(std::span<const std::string_view> args) {
    static_cast<void>(args);
    return {};
  }
};

class CheckpointSource {
 public:
  virtual ~CheckpointSource() = default;
  virtual uint64_t id() const = 0;
  virtual const HashKey& hash_key() const = 0;
  virtual uint64_t cut_frame() const = 0;
  virtual UnixMs cut_ms() const = 0;
  virtual uint64_t keys() const = 0;
  // What belongs to it besides the data set, for a start to be fast: how many keys its hot list
  // has (null: there is none), or what is wrong with that, which takes nothing from the data set.
  virtual Result<std::optional<uint64_t>> HotKeys() const { return std::nullopt; }
  // Returns whether it records keys that were damaged when it was taken.
  virtual bool has_damaged_keys() const { return false; }
  // Returns the number of the last database that has keys.
  virtual uint32_t highest_database() const { return 0; }
  // Returns whether a server opens it, if only its tables are damaged.
  virtual bool OpensInServer() { return false; }
  // Returns whether Read has failed only because of files that have a sound second copy.
  virtual bool damage_is_restorable() const { return false; }
  // Says what is wrong with one copy of what the checkpoint holds twice. No data is lost by that.
  virtual Status CheckCopies() const { return {}; }
  // Verifies that each table is there and is the listed one, without reading its blocks.
  virtual Status CheckTableEnds() { return {}; }

  // An error ends the reading, which returns it.
  using Progress = std::function<Status(uint64_t done_bytes, uint64_t all_bytes)>;
  // Verifies every byte: the checksum of every block, the order of the keys, rows, values, counts.
  // The rows go to `visitor`, database by database, in key order.
  virtual Status Read(CheckpointVisitor& visitor, const Progress& progress) = 0;
  // Verifies the blocks of the tables, except those that are hard links to the tables of the
  // checkpoint at `verified_path`. That path may be empty.
  virtual Status VerifyOwnTables(const std::string& /*verified_path*/,
                                 const Progress& /*progress*/) {
    return {};
  }
};

struct CheckpointOpenError : Error {
  // NOLINTNEXTLINE(google-explicit-constructor): an opener may return a plain Result.
  CheckpointOpenError(Error error) : Error(std::move(error)) {}
  bool restorable = false;  // The damaged files have a sound second copy.
};
using OpenedCheckpoint = std::expected<std::unique_ptr<CheckpointSource>, CheckpointOpenError>;

// Opens the checkpoint in a directory: verifies its metadata and its list of files.
using CheckpointOpener =
    std::function<OpenedCheckpoint(FileSystem& files, const std::string& path)>;

}  // namespace holdfast::aof
