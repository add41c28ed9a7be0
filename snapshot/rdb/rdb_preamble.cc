#include "snapshot/rdb/rdb_preamble.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/check.h"
#include "holdfast/number.h"
#include "memtable/rdb/filling_command.h"
#include "snapshot/rdb/rdb_reader.h"

namespace holdfast::snapshot {
namespace {

using memtable::ValueType;

constexpr size_t kBatchBytes = size_t{1} << 20;
constexpr size_t kBatchKeys = 16'384;
constexpr size_t kBatchArgs = 5 * kBatchKeys;
// Longer strings are handed over, not copied.
constexpr size_t kCopiedBytes = size_t{4} << 10;

// The shortest text that reads back to the same double.
class ScoreText {
 public:
  explicit ScoreText(double score)
      : size_(static_cast<size_t>(std::to_chars(text_, std::end(text_), score).ptr - text_)) {}
  std::string_view view() const { return {text_, size_}; }

 private:
  char text_[32];
  size_t size_;
};

class RdbPreamble final : public aof::Preamble {
 public:
  RdbPreamble(std::unique_ptr<RdbReader> reader, const RdbReadOptions& options)
      : reader_(std::move(reader)), options_(options) {
    if (options.skips_unsupported_types) reader_->SkipUnsupportedTypes();
  }

  Result<bool> Next(aof::LogBatch& batch) override {
    HF_CHECK(batch.groups.empty());
    batch.Reserve(kBatchBytes);
    batch.frames.push_back({0, 0, reader_->written_ms(), reader_->offset()});
    kept_bytes_ = 0;
    collection_key_.reset();
    while (!ended_ && HasRoom(batch)) HF_TRY_STATUS(AddNext(batch));
    if (options_.counts != nullptr) options_.counts->stream_database = reader_->stream_database();
    // The last frame tells recovery how new the file is.
    if (batch.frames.size() > 1) batch.frames.push_back(batch.frames.front());
    return !batch.groups.empty();
  }
  uint64_t offset() const override { return reader_->offset(); }
  std::string Describe() const override {
    const std::string_view checksum = !ended_                   ? ""
                                      : reader_->has_checksum() ? ", checksum right"
                                                                : ", without checksum";
    std::string text = fmt::format("{}RDB version {}{}", reader_->of_valkey() ? "Valkey's " : "",
                                   reader_->version(), checksum);
    if (const uint64_t streams = reader_->recounted_streams(); streams > 0) {
      text += fmt::format(
          "; warning: the recorded length of {} stream{} is wrong, so the entries that were found "
          "count instead",
          streams, streams == 1 ? "" : "s");
    }
    std::string_view separator =
        "; warning: auxiliary data of modules, such as search indexes, is skipped: ";
    for (const std::string& name : reader_->skipped_modules())
      text.append(std::exchange(separator, ", ")).append(name);
    return text + DescribeSkippedKeys();
  }

 private:
  std::string DescribeSkippedKeys() const {
    const uint64_t count = reader_->skipped_key_count();
    if (count == 0) return {};
    std::string text = fmt::format("; warning: {} key{} of unsupported types {} skipped", count,
                                   count == 1 ? "" : "s", count == 1 ? "is" : "are");
    std::string_view separator = ": ";
    for (const std::string& key : reader_->skipped_keys())
      text.append(std::exchange(separator, ", ")).append(key);
    if (count > kMostListedKeys) text += fmt::format(", and {} more", count - kMostListedKeys);
    return text;
  }

  // What the longest command copies: key, items, the texts of scores, a time.
  static constexpr size_t kRoomForOne =
      kCopiedBytes + memtable::kMostCommandBytes +
      memtable::kMostCommandItems * (sizeof(ScoreText) + sizeof(IntegerText)) + sizeof(IntegerText);

  bool HasRoom(aof::LogBatch& batch) const {
    return batch.groups.size() < kBatchKeys && batch.args.size() < kBatchArgs &&
           kept_bytes_ < kBatchBytes && batch.Room().size() >= kRoomForOne;
  }

  Status AddNext(aof::LogBatch& batch) {
    if (stream_ != nullptr) return AddStreamCommand(batch);
    if (in_module_value_) return AddModuleCommand(batch);
    return in_collection_ ? AddItems(batch) : AddKey(batch);
  }

  Status AddKey(aof::LogBatch& batch) {
    ended_ = !HF_TRY(reader_->Next(entry_));
    if (!ended_ && entry_.is_library) {
      AddLibrary(batch);
      return {};
    }
    if (ended_ || Dropped()) return {};
    if (options_.counts != nullptr) options_.counts->loaded.fetch_add(1, std::memory_order_relaxed);
    if (entry_.type == ValueType::kString) {
      AddString(batch);
      return {};
    }
    if (entry_.type == ValueType::kStream) {
      stream_ = reader_->large_stream();
      if (stream_ == nullptr) AddSmallStream(batch);
      return {};
    }
    in_module_value_ = IsModuleType(entry_.type);
    if (in_module_value_) return {};
    in_collection_ = HF_TRY(reader_->NextItem(item_));
    HF_CHECK(in_collection_);
    return {};
  }

  bool Dropped() {
    const bool dropped = options_.drop_expired_at_ms && !reader_->log_base() &&
                         entry_.expiry_ms != memtable::kNoExpiry &&
                         entry_.expiry_ms <= *options_.drop_expired_at_ms;
    if (dropped && options_.counts != nullptr)
      options_.counts->expired.fetch_add(1, std::memory_order_relaxed);
    return dropped;
  }

  static std::string_view Copy(aof::LogBatch& batch, std::string_view bytes) {
    HF_CHECK(bytes.size() <= batch.Room().size());
    char* room = batch.Room().data();
    bytes.copy(room, bytes.size());
    batch.Added(bytes.size());
    return {room, bytes.size()};
  }

  std::string_view Put(aof::LogBatch& batch, std::string& bytes) {
    if (bytes.size() <= kCopiedBytes) return Copy(batch, bytes);
    kept_bytes_ += bytes.size();
    return batch.Keep(std::exchange(bytes, {}));
  }
  std::string_view PutCopy(aof::LogBatch& batch, std::string_view bytes) {
    if (bytes.size() <= std::min(kCopiedBytes, batch.Room().size())) return Copy(batch, bytes);
    kept_bytes_ += bytes.size();
    return batch.Keep(std::string(bytes));
  }
  // Redis's clock may have stood before 1970; a command's may not.
  std::string_view PutExpiry(aof::LogBatch& batch) const {
    return Copy(batch, IntegerText(std::max<UnixMs>(entry_.expiry_ms, 1)).view());
  }

  // A group by itself, of the arguments from `first_arg` on.
  void AddCommand(aof::LogBatch& batch, size_t first_arg) {
    const auto command = static_cast<uint32_t>(batch.commands.size());
    const auto arg_count = static_cast<uint32_t>(batch.args.size() - first_arg);
    HF_CHECK(arg_count >= 3);
    batch.commands.push_back({static_cast<uint32_t>(first_arg), arg_count, entry_.database});
    batch.groups.push_back({reader_->offset(), command, 1, 0});
  }

  void AddString(aof::LogBatch& batch) {
    const size_t first_arg = batch.args.size();
    batch.args.push_back("SET");
    batch.args.push_back(Put(batch, entry_.key));
    batch.args.push_back(Put(batch, entry_.value));
    if (entry_.expiry_ms != memtable::kNoExpiry) {
      batch.args.push_back("PXAT");
      batch.args.push_back(PutExpiry(batch));
    }
    AddCommand(batch, first_arg);
  }

  void AddLibrary(aof::LogBatch& batch) {
    const size_t first_arg = batch.args.size();
    batch.args.push_back("FUNCTION");
    batch.args.push_back("LOAD");
    batch.args.push_back(Put(batch, entry_.value));
    AddCommand(batch, first_arg);
  }

  void AddSmallStream(aof::LogBatch& batch) {
    const size_t first_arg = batch.args.size();
    batch.args.push_back("RESTORE");
    batch.args.push_back(Put(batch, entry_.key));
    batch.args.push_back(entry_.expiry_ms == memtable::kNoExpiry ? "0" : PutExpiry(batch));
    batch.args.push_back(Put(batch, entry_.value));
    batch.args.push_back("ABSTTL");
    AddCommand(batch, first_arg);
  }

  // Adds the next command of a large stream, or else its expiry.
  Status AddStreamCommand(aof::LogBatch& batch) {
    if (!collection_key_) PutCollectionKey(batch);
    if (!HF_TRY(stream_->Next())) {
      stream_ = nullptr;
      EndCollection(batch);
      return {};
    }
    const size_t first_arg = batch.args.size();
    for (const std::string_view arg : stream_->args())
      batch.args.push_back(stream_->IsKey(arg) ? *collection_key_ : PutCopy(batch, arg));
    AddCommand(batch, first_arg);
    if (stream_->now_ms() == 0) return {};
    if (batch.frames.back().unix_ms != stream_->now_ms())
      batch.frames.push_back({0, 0, stream_->now_ms(), aof::LogFrame::kNotInFile});
    batch.groups.back().frame = static_cast<uint32_t>(batch.frames.size() - 1);
    return {};
  }

  // Adds the next command of a type that has a codec, or else the key's expiry.
  Status AddModuleCommand(aof::LogBatch& batch) {
    if (!collection_key_) PutCollectionKey(batch);
    const std::span<const std::string_view> args = HF_TRY(reader_->NextCommand());
    if (args.empty()) {
      in_module_value_ = false;
      EndCollection(batch);
      return {};
    }
    HF_CHECK(args.size() >= 3 && args[1].size() == entry_.key.size());
    const size_t first_arg = batch.args.size();
    for (size_t i = 0; i < args.size(); ++i)
      batch.args.push_back(i == 1 ? *collection_key_ : PutCopy(batch, args[i]));
    AddCommand(batch, first_arg);
    return {};
  }

  // All commands of a batch share the key's bytes. They count when the collection ends, or a long
  // key would be written out again every few items.
  void PutCollectionKey(aof::LogBatch& batch) {
    const size_t kept_before = kept_bytes_;
    collection_key_ = PutCopy(batch, entry_.key);
    kept_bytes_ = kept_before;
  }

  // One command of the collection that is under way, and behind its last one the expiry.
  Status AddItems(aof::LogBatch& batch) {
    if (!collection_key_) PutCollectionKey(batch);
    const size_t first_arg = batch.args.size();
    batch.args.push_back(memtable::CommandThatFills(entry_.type));
    batch.args.push_back(*collection_key_);
    size_t items = 0;
    size_t bytes = 0;
    do {
      bytes += item_.name.size() + item_.value.size();
      AddItem(batch);
      ++items;
      in_collection_ = HF_TRY(reader_->NextItem(item_));
    } while (in_collection_ && items < memtable::kMostCommandItems &&
             bytes + item_.name.size() + item_.value.size() <= memtable::kMostCommandBytes);
    AddCommand(batch, first_arg);
    AddExpiries(batch);
    if (!in_collection_) EndCollection(batch);
    return {};
  }

  // Of the hash's fields that the last command has.
  void AddExpiries(aof::LogBatch& batch) {
    for (const auto& [expiry_ms, field] : timed_fields_) {
      const size_t first_arg = batch.args.size();
      const std::string_view time = Copy(batch, IntegerText(expiry_ms).view());
      for (const std::string_view arg : {std::string_view("HPEXPIREAT"), *collection_key_, time,
                                         std::string_view("FIELDS"), std::string_view("1"), field})
        batch.args.push_back(arg);
      AddCommand(batch, first_arg);
    }
    timed_fields_.clear();
  }

  void AddItem(aof::LogBatch& batch) {
    if (entry_.type == ValueType::kSortedSet)
      batch.args.push_back(Copy(batch, ScoreText(item_.score).view()));
    batch.args.push_back(PutCopy(batch, item_.name));
    if (item_.expiry_ms != memtable::kNoExpiry)
      timed_fields_.emplace_back(item_.expiry_ms, batch.args.back());
    if (entry_.type == ValueType::kHash) batch.args.push_back(PutCopy(batch, item_.value));
  }

  void EndCollection(aof::LogBatch& batch) {
    if (entry_.expiry_ms != memtable::kNoExpiry) {
      const size_t first_arg = batch.args.size();
      batch.args.push_back("PEXPIREAT");
      batch.args.push_back(*collection_key_);
      batch.args.push_back(PutExpiry(batch));
      AddCommand(batch, first_arg);
    }
    kept_bytes_ += collection_key_->size();
    collection_key_.reset();
  }

  const std::unique_ptr<RdbReader> reader_;
  const RdbReadOptions options_;
  RdbEntry entry_;
  bool ended_ = false;
  // `entry_` is a collection, `item_` the next of its items that no command has yet.
  bool in_collection_ = false;
  memtable::CollectionItem item_;
  bool in_module_value_ = false;
  RdbStreamCommands* stream_ = nullptr;             // This is set while `entry_` is a large stream.
  std::optional<std::string_view> collection_key_;  // in the batch; null: not there yet
  std::vector<std::pair<UnixMs, std::string_view>> timed_fields_;
  size_t kept_bytes_ = 0;  // of the batch: longer strings
};

}  // namespace

aof::PreambleOpener RdbPreambles(const RdbReadOptions& options) {
  return [options](File& file, uint64_t size) -> Result<std::unique_ptr<aof::Preamble>> {
    return std::make_unique<RdbPreamble>(HF_TRY(RdbReader::Open(file, size)), options);
  };
}

}  // namespace holdfast::snapshot
