// DUMP and RESTORE: a value as bytes that any Redis reads. A relative time to live is logged as an
// absolute one.
#include <algorithm>
#include <memory>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/generic/handlers.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/long_value.h"
#include "engine/commands/shared/new_collection.h"
#include "engine/commands/shared/sources.h"
#include "engine/commands/type_level.h"
#include "engine/config/config.h"
#include "engine/keyspace/damaged_keys.h"
#include "holdfast/bytes.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "memtable/rdb/payload.h"
#include "memtable/rdb/rdb_collection.h"
#include "memtable/tree/paged_string.h"
#include "memtable/types/field_expiry.h"

namespace holdfast::commands {
namespace {

using memtable::Entry;
using memtable::kNoExpiry;

constexpr int64_t kNotGiven = -1;

struct RestoreOptions {
  bool replace = false;
  bool absolute = false;
  int64_t idle_seconds = kNotGiven;
  int64_t frequency = kNotGiven;
};

// The number after IDLETIME or FREQ; false after answering an error.
bool ParseAccess(CommandContext& ctx, size_t index, int64_t max, std::string_view error,
                 int64_t& number) {
  const auto value = IntegerArgument(ctx, index);
  if (!value) return false;
  number = *value;
  if (number >= 0 && number <= max) return true;
  ctx.reply.Error(error);
  return false;
}

std::optional<RestoreOptions> ParseRestoreOptions(CommandContext& ctx) {
  RestoreOptions options;
  for (size_t i = 4; i < ctx.args.size(); ++i) {
    const bool has_value = i + 1 < ctx.args.size();
    if (IsToken(ctx.args[i], "replace")) {
      options.replace = true;
    } else if (IsToken(ctx.args[i], "absttl")) {
      options.absolute = true;
    } else if (has_value && options.frequency == kNotGiven && IsToken(ctx.args[i], "idletime")) {
      if (!ParseAccess(ctx, ++i, INT64_MAX, "ERR Invalid IDLETIME value, must be >= 0",
                       options.idle_seconds)) {
        return std::nullopt;
      }
    } else if (has_value && options.idle_seconds == kNotGiven && IsToken(ctx.args[i], "freq")) {
      if (!ParseAccess(ctx, ++i, UINT8_MAX, "ERR Invalid FREQ value, must be >= 0 and <= 255",
                       options.frequency)) {
        return std::nullopt;
      }
    } else {
      ctx.reply.Error(errors::kSyntax);
      return std::nullopt;
    }
  }
  return options;
}

// A value that is whole before the key gets it.
class RestoredValue : public PreparedWork {
 public:
  void Read(CommandContext& ctx) {
    status_ = Decode(ctx, ctx.args[3]);
    // A replica replays its primary's commands, but logs them too.
    const bool only_replays = ctx.access.replaying() && ctx.access.log() == nullptr;
    if (!status_ || value_.version <= memtable::kPayloadVersion || only_replays) return;
    TranslatePayload(ctx);
    // Replay will know no more than redis-server 7.0 does, so the key does not either.
    if (value_.type == memtable::ValueType::kStream) status_ = Decode(ctx, *translated_);
  }
  const Status& status() const { return status_; }
  memtable::ValueType type() const { return value_.type; }
  // The value as redis-server 7.0 reads it, for the log; nothing, if it cannot, as fields expire.
  std::optional<std::string_view> PayloadForAll(const CommandContext& ctx) const {
    if (translated_) return *translated_;
    if (value_.version <= memtable::kPayloadVersion) return ctx.args[3];
    return std::nullopt;
  }

  Entry* StoreIn(CommandContext& ctx, Entry* existing, UnixMs expiry_ms) {
    if (IsModuleType(value_.type)) {
      return keyspace::CollectionChange::Replace(ctx.access, ctx.keys[0], existing, value_.type,
                                                 std::move(module_value_), expiry_ms);
    }
    if (collection_) return collection_->StoreIn(ctx.access, ctx.keys[0], existing, expiry_ms);
    return ctx.access.SetString(ctx.keys[0], existing,
                                {.bytes = value_.bytes, .expiry_ms = expiry_ms});
  }

 private:
  Status Decode(CommandContext& ctx, std::string_view payload) {
    value_ = HF_TRY(memtable::DecodePayload(payload));
    if (value_.type == memtable::ValueType::kString) return {};
    if (IsModuleType(value_.type)) {
      module_value_ = HF_TRY(memtable::DecodeModuleValue(value_));
      return {};
    }
    collection_.emplace(ctx, value_.type);
    memtable::RdbDecoder decoder(value_.value);
    const Status decoded = value_.type == memtable::ValueType::kStream
                               ? collection_->ReadStream(value_.rdb_type, decoder)
                               : DecodeItems(decoder);
    // The checksum is right.
    if (!decoded) return MakeError(ErrorCode::kInvalidArgument, decoded.error().message);
    collection_->Finish();
    return {};
  }

  Status DecodeItems(memtable::RdbDecoder& decoder) {
    return memtable::DecodeCollection(
        value_.rdb_type, decoder,
        [&](const memtable::CollectionItem& item) -> Status {
          if (collection_->Add(item)) return {};
          return MakeError(ErrorCode::kInvalidArgument, "duplicate element");
        },
        value_.of_valkey);
  }

  void TranslatePayload(const CommandContext& ctx) {
    if (IsModuleType(value_.type)) {
      auto payload = memtable::EncodeModulePayload(
          value_.type, module_value_.object != nullptr
                           ? memtable::CollectionView(*module_value_.object)
                           : memtable::CollectionView(module_value_.block->view()));
      if (payload) translated_ = *std::move(payload);
      return;
    }
    if (!collection_) {
      translated_ = memtable::EncodeStringPayload(value_.bytes);
      return;
    }
    const Entry& made = collection_->Finish();
    if (made.type() == memtable::ValueType::kHash &&
        memtable::FirstExpiry(memtable::CollectionView(&made)) != kNoExpiry) {
      return;
    }
    translated_ = memtable::EncodePayload(made, ctx.access.keyspace().seed());
  }

  Status status_;
  std::optional<std::string> translated_;
  memtable::DecodedValue value_;
  // A string has neither of these.
  std::optional<NewCollection> collection_;
  memtable::CollectionValue module_value_;
};

// What the payload holds. Null: the handler returns at once.
std::shared_ptr<RestoredValue> ReadPayload(CommandContext& ctx) {
  constexpr size_t kBriefBytes = 64 << 10;  // read in less than a millisecond
  const auto begin = [] { return std::make_shared<RestoredValue>(); };
  if (ctx.args[3].size() > kBriefBytes) {
    switch (NextStep(ctx, [](const PreparedWork&) { return true; }, begin)) {
      case WorkStep::kHere:
        break;
      case WorkStep::kAside:
        static_cast<RestoredValue&>(**ctx.prepared).Read(ctx);
        return nullptr;
      case WorkStep::kDone:
        return std::static_pointer_cast<RestoredValue>(*ctx.prepared);
      case WorkStep::kReturns:
        return nullptr;
    }
  }
  auto value = begin();
  value->Read(ctx);
  return value;
}

void Store(CommandContext& ctx, Entry* existing, RestoredValue& value, UnixMs expiry_ms,
           const RestoreOptions& options) {
  Entry* entry = value.StoreIn(ctx, existing, expiry_ms);
  if (options.idle_seconds != kNotGiven) ctx.access.SetIdleSeconds(*entry, options.idle_seconds);
  if (options.frequency != kNotGiven)
    ctx.access.SetFrequency(*entry, static_cast<uint8_t>(options.frequency));
}

// With an absolute expiry, and in a form that whoever loads our logs can read.
void LogRestored(CommandContext& ctx, const RestoredValue& value, bool replaced, UnixMs expiry_ms,
                 const RestoreOptions& options) {
  const IntegerText expiry(expiry_ms != kNoExpiry ? expiry_ms : 0);
  const auto payload = value.PayloadForAll(ctx);
  const bool as_sent = payload && payload->data() == ctx.args[3].data();
  if (as_sent && (options.absolute || expiry_ms == kNoExpiry)) return;
  ctx.effects_only = true;
  if (payload) {
    std::vector<std::string_view> command(ctx.args.begin(), ctx.args.end());
    command[2] = expiry.view();
    command[3] = *payload;
    if (!options.absolute) command.push_back("ABSTTL");
    return ctx.LogEffect(command);
  }
  if (replaced) ctx.LogEffect({"DEL", ctx.args[1]});
  LogWhole(ctx, ctx.keys[0]);
  if (expiry_ms != kNoExpiry) ctx.LogEffect({"PEXPIREAT", ctx.args[1], expiry.view()});
}

// What is past already, or past the end of time as Redis wraps it, is not created; nullopt.
std::optional<UnixMs> ExpiryOf(const CommandContext& ctx, int64_t ttl, bool absolute) {
  if (ttl == 0) return kNoExpiry;
  const auto expiry_ms = absolute ? std::optional(ttl) : CheckedAdd<int64_t>(ttl, ctx.now_ms);
  if (!expiry_ms) return std::nullopt;
  if (*expiry_ms <= ctx.now_ms && !ctx.access.replaying()) return std::nullopt;
  return expiry_ms;
}

// A logged RESTORE has succeeded, so a key that is damaged in the replay did not exist at the time.
bool IsBusyForRestore(CommandContext& ctx) {
  const Entry* entry = ctx.access.Peek(ctx.keys[0]);
  if (entry == nullptr) return false;
  const bool is_lost =
      entry->form() == memtable::ValueForm::kElsewhere && entry->Has(memtable::kUnknown);
  return !ctx.access.replaying() || !(is_lost || keyspace::IsMarker(*entry));
}

// A long one is compressed with no lock held.
void DumpString(CommandContext& ctx, const Entry& entry, bool compress) {
  constexpr size_t kBriefBytes = 1 << 20;
  Entry::Scratch scratch;
  if (entry.block() == nullptr && entry.object() == nullptr)
    return ctx.reply.BulkString(
        memtable::EncodeStringPayload(entry.StringBytes(scratch), compress));
  if (entry.Size() > kBriefBytes && ctx.LeaveToOthers()) return ctx.access.Uncount(ctx.keys[0]);
  // The compressed copy and the payload exist together, and the payload doubles when it grows.
  if (!RequireMemory(ctx, entry.Size(), 4)) return;
  const BlockRef block = entry.object() != nullptr
                             ? memtable::JoinPages(entry.object()->pages, 0, entry.Size())
                             : BlockRef::Share(entry.block());
  ctx.ReleaseLocks();
  ctx.reply.BulkString(memtable::EncodeStringPayload(block->view(), compress));
}

}  // namespace

void Dump(CommandContext& ctx) {
  const Entry* entry = ctx.access.Read(ctx.keys[0]);
  if (entry == nullptr) return ctx.reply.Null();
  const bool compress = ctx.services.config->Bool("rdbcompression");
  const memtable::ValueType type = entry->type();
  if (type == memtable::ValueType::kString) return DumpString(ctx, *entry, compress);
  Sources source(ctx, ctx.keys);
  source.Add(entry);
  if (!source.ReadyToAnswer(entry->Size())) return;
  if (IsModuleType(type)) {
    const auto payload = memtable::EncodeModulePayload(type, source.view(), compress);
    if (payload) return ctx.reply.BulkString(*payload);
    if (payload.error().code == ErrorCode::kNoSpace) return ctx.reply.Error(errors::kNoMemory);
    return ctx.reply.Error("ERR " + payload.error().message);
  }
  ctx.reply.BulkString(memtable::EncodePayload(source.views()[0], OrderIn(ctx, type), type,
                                               compress, ctx.access.due_ms()));
}

void Restore(CommandContext& ctx) {
  const auto options = ParseRestoreOptions(ctx);
  if (!options) return;
  if (IsBusyForRestore(ctx) && !options->replace) {
    return ctx.reply.Error("BUSYKEY Target key name already exists.");
  }
  const auto ttl = IntegerArgument(ctx, 2);
  if (!ttl) return;
  if (*ttl < 0) return ctx.reply.Error("ERR Invalid TTL value, must be >= 0");
  const std::shared_ptr<RestoredValue> value = ReadPayload(ctx);
  if (value == nullptr) return;
  if (!value->status()) {
    if (value->status().error().code == ErrorCode::kUnsupported)
      return ctx.reply.Error("ERR " + value->status().error().message);
    if (value->status().error().code == ErrorCode::kNoSpace)
      return ctx.reply.Error(errors::kNoMemory);
    const bool checksum = value->status().error().code == ErrorCode::kCorruption;
    return ctx.reply.Error(checksum ? "ERR DUMP payload version or checksum are wrong"
                                    : "ERR Bad data format");
  }
  if (RefuseTypeBelowLevel(ctx, value->type())) return;
  Entry* existing = ctx.access.ForWrite(ctx.keys[0]);
  const auto expiry_ms = ExpiryOf(ctx, *ttl, options->absolute);
  if (expiry_ms) {
    // Redis deletes what was there before it adds the key.
    if (existing != nullptr) ctx.Notify(EventClass::kNew, "new", ctx.keys[0]);
    Store(ctx, existing, *value, *expiry_ms, *options);
    LogRestored(ctx, *value, existing != nullptr, *expiry_ms, *options);
    ctx.Notify(EventClass::kGeneric, "restore", ctx.keys[0]);
  } else if (existing != nullptr) {
    ctx.access.Erase(ctx.keys[0], existing);
    ctx.Notify(EventClass::kGeneric, "del", ctx.keys[0]);
    ctx.effects_only = true;
    const bool unlinks = ctx.services.config->Bool("lazyfree-lazy-server-del");
    ctx.LogEffect({unlinks ? "UNLINK" : "DEL", ctx.args[1]});
  }
  ctx.reply.Ok();
}

}  // namespace holdfast::commands
