#include "engine/execution/stages/replica_write.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/context.h"
#include "engine/commands/hash/access.h"
#include "engine/execution/stages/local_expiries.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "memtable/tree/tree_window.h"
#include "memtable/types/field_expiry.h"
#include "memtable/types/hashed_items.h"

namespace holdfast {
namespace {

// An expiration time that a command may change, and its value before the command.
struct TimeBefore {
  keyspace::KeyHandle key;
  std::optional<std::string_view> field = {};
  UnixMs expiry_ms = memtable::kNoExpiry;

  LocalExpiries::Name Name() const {
    LocalExpiries::Name name{.database = key.database, .key = std::string(key.name())};
    if (field) name.field.emplace(*field);
    return name;
  }
};

// A command cannot give a key a time without having it in memory, so cold keys count as absent.
const memtable::Entry* EntryInMemory(const keyspace::KeyHandle& key) {
  HF_DCHECK(key.shard->lock.Held());
  const memtable::Table* table = key.shard->table(key.database);
  const memtable::Entry* entry = table != nullptr ? table->Find(key.ref) : nullptr;
  return entry != nullptr && !entry->Has(memtable::kTombstone) ? entry : nullptr;
}

bool HasExpiringFields(const memtable::Entry* entry) {
  return entry != nullptr && entry->type() == memtable::ValueType::kHash &&
         memtable::CollectionView(entry).Has(memtable::kFieldsExpire);
}

// The command's plan need not have asked for the pages that are read here. If one cannot be read,
// its fields get no local times, and commands on them report the error.
template <typename Read>
void ReadFieldTimes(const memtable::Entry& hash, const Read& read) {
  if (!memtable::CollectionView(&hash).HasColdParts()) return read(memtable::CollectionView(&hash));
  memtable::Collection copy(*hash.object());
  memtable::TreeWindow window(copy, {});
  [[maybe_unused]] const Status outcome =
      memtable::RunInWindows([&] { read(memtable::CollectionView(copy)); });
}

UnixMs TimeOfField(commands::CommandContext& context, const memtable::CollectionView& hash,
                   std::string_view name) {
  const auto field =
      memtable::FindField(hash, context.access.keyspace().seed(), name, memtable::kNoExpiry);
  return field ? field->expiry_ms : memtable::kNoExpiry;
}

UnixMs CurrentTime(commands::CommandContext& context, const TimeBefore& time) {
  const memtable::Entry* entry = EntryInMemory(time.key);
  if (!time.field) return entry != nullptr ? entry->expiry_ms() : memtable::kNoExpiry;
  if (!HasExpiringFields(entry)) return memtable::kNoExpiry;
  UnixMs expiry_ms = memtable::kNoExpiry;
  ReadFieldTimes(*entry, [&](const memtable::CollectionView& hash) {
    expiry_ms = TimeOfField(context, hash, *time.field);
  });
  return expiry_ms;
}

// Lists the command's keys, and the fields whose times a hash command can set or remove.
std::vector<TimeBefore> TimesAtStake(const commands::CommandContext& context) {
  std::vector<TimeBefore> times;
  for (const keyspace::KeyHandle& key : context.keys) times.push_back({.key = key});
  if (context.entry.value_type != memtable::ValueType::kHash || context.keys.empty()) return times;
  const std::string_view name = context.entry.spec->name;
  const bool sets = name == "hset" || name == "hmset";
  size_t first = 2;
  if (!sets && name != "hdel")
    first = commands::FieldsWordIn(context.args, first).value_or(context.args.size()) + 2;
  for (size_t i = first; i < context.args.size(); i += sets || name == "hsetex" ? 2 : 1)
    times.push_back({.key = context.keys[0], .field = context.args[i]});
  return times;
}

// Returns the key that a successful command has given a whole value, with all the times in it.
std::optional<keyspace::KeyHandle> ReceivingKey(const commands::CommandContext& context) {
  constexpr std::string_view kCommands[] = {"copy",     "move",    "rename",
                                            "renamenx", "restore", "restore-asking"};
  const commands::CommandSpec& spec = *context.entry.spec;
  if (std::ranges::find(kCommands, spec.name) == std::end(kCommands)) return std::nullopt;
  HF_CHECK(!context.keys.empty());
  keyspace::KeyHandle key = context.keys.back();
  std::vector<commands::OtherKey> others;
  if (spec.other_keys != nullptr) spec.other_keys(context.args, others);
  if (!others.empty()) key.database = static_cast<int>(others.back().database);
  return key;
}

void RecordAllTimes(LocalExpiries& expiries, commands::CommandContext& context,
                    const keyspace::KeyHandle& key) {
  const memtable::Entry* entry = EntryInMemory(key);
  if (entry == nullptr) return;
  if (entry->expiry_ms() != memtable::kNoExpiry)
    expiries.Set(TimeBefore{.key = key}.Name(), entry->expiry_ms());
  if (!HasExpiringFields(entry)) return;
  ReadFieldTimes(*entry, [&](const memtable::CollectionView& hash) {
    for (const std::string& field : memtable::DueFields(hash, INT64_MAX, hash.size())) {
      memtable::SlideWindow(hash);
      expiries.Set(TimeBefore{.key = key, .field = field}.Name(),
                   TimeOfField(context, hash, field));
    }
  });
}

void FollowDatabaseCommand(LocalExpiries& expiries, const commands::CommandContext& context) {
  const std::string_view name = context.entry.spec->name;
  if (name == "flushall") {
    expiries.Clear();
  } else if (name == "flushdb") {
    expiries.ForgetDatabase(context.session.database);
  } else if (name == "swapdb") {
    expiries.SwapDatabases(static_cast<int>(ParseInteger(context.args[1]).value_or(0)),
                           static_cast<int>(ParseInteger(context.args[2]).value_or(0)));
  }
}

// A key that the primary has changed exists there too, so the primary decides when it goes.
void FollowChange(LocalExpiries& expiries, commands::CommandContext& context,
                  const TimeBefore& before) {
  const keyspace::KeyHandle& key = before.key;
  if (!context.locks.Holds(*key.shard)) return;
  if (EntryInMemory(key) == nullptr) {
    if (context.access.Known(key)) expiries.ForgetKey(key.database, key.name());
    return;
  }
  const UnixMs expiry_ms =
      context.access.replaying() ? memtable::kNoExpiry : CurrentTime(context, before);
  if (expiry_ms == memtable::kNoExpiry) {
    expiries.Forget(before.Name());
  } else if (expiry_ms != before.expiry_ms) {
    expiries.Set(before.Name(), expiry_ms);
  }
}

}  // namespace

void RunReplicaWrite(LocalExpiries& expiries, commands::CommandContext& context) {
  const bool by_client = !context.access.replaying();
  if (!by_client && expiries.size() == 0) [[likely]]
    return context.entry.spec->handler(context);
  std::vector<TimeBefore> times = TimesAtStake(context);
  for (TimeBefore& time : times) {
    if (by_client && context.locks.Holds(*time.key.shard))
      time.expiry_ms = CurrentTime(context, time);
  }
  const uint64_t changes = context.access.changes();
  context.entry.spec->handler(context);
  if (!context.changed && context.access.changes() == changes) return;
  FollowDatabaseCommand(expiries, context);
  for (const TimeBefore& time : times) FollowChange(expiries, context, time);
  if (const std::optional<keyspace::KeyHandle> key = ReceivingKey(context)) {
    expiries.ForgetKey(key->database, key->name());
    if (by_client) RecordAllTimes(expiries, context, *key);
  }
}

}  // namespace holdfast
