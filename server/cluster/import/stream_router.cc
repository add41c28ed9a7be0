#include "server/cluster/import/stream_router.h"

#include <fmt/core.h>

#include <algorithm>
#include <initializer_list>

#include "engine/commands/sort/handlers.h"
#include "engine/support/printable.h"
#include "holdfast/text.h"

namespace holdfast::cluster {
namespace {

bool IsCommandAmong(std::string_view name, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(names, [name](auto each) { return EqualIgnoringCase(name, each); });
}

std::unexpected<Error> CannotRoute(ErrorCode code, const ImportOrigin& origin,
                                   std::string_view name, std::string_view remark) {
  return MakeError(code,
                   fmt::format("{} has run '{}'{}", origin.name, PrintableExcerpt(name), remark));
}

}  // namespace

Status StreamRouter::Route(const ImportOrigin& origin, uint32_t database,
                           std::span<const std::string_view> args) {
  const std::string_view name = args[0];
  if (IsCommandAmong(name, {"ping", "replconf", "publish", "spublish", "script"})) return {};
  ++(IsCommandAmong(name, {"del", "unlink", "hdel"}) ? deletions_ : client_writes_);
  if (EqualIgnoringCase(name, "function")) return libraries_.Apply(origin.name, args);
  // These change whole databases, or move keys between the masters of a Redis Cluster.
  if (IsCommandAmong(name, {"flushall", "flushdb", "swapdb", "restore-asking", "sflush",
                            "trimslots", "cluster"}))
    return CannotRoute(ErrorCode::kUnavailable, origin, name, "");
  const commands::CommandEntry* entry = table_.ResolveOriginal(args);
  if (entry == nullptr || !entry->ArityFits(args.size()) ||
      !commands::NamesKeys(entry->spec->locking)) {
    return CannotRoute(ErrorCode::kUnsupported, origin, name,
                       ", which Holdfast cannot apply; stop its use during the import");
  }
  if (database >= output_.databases) {
    return CannotRoute(ErrorCode::kUnsupported, origin, name,
                       fmt::format(" in database {}, so raise 'databases' on all nodes", database));
  }
  return RouteByKeys(origin, *entry, {.database = database, .args = args});
}

Status StreamRouter::RouteByKeys(const ImportOrigin& origin, const commands::CommandEntry& entry,
                                 const MovedCommand& command) {
  const std::span<const std::string_view> args = command.args;
  keys_.clear();
  if (!commands::CommandTable::FindKeys(entry, args, keys_) || keys_.empty())
    return CannotRoute(ErrorCode::kUnsupported, origin, args[0], " with unknown arguments");
  const std::string_view first = args[keys_.front().argument];
  const size_t group = output_.OwnerOf(memtable::SlotOf(first));
  bool has_one_owner = true;
  if (entry.LockingFor(args) == commands::Locking::kFindsKeys && commands::SortMayLeaveSlot(args))
    has_one_owner =
        std::ranges::all_of(output_.owners, [group](size_t own) { return own == group; });
  for (const commands::KeyPosition& key : keys_) {
    const uint16_t slot = memtable::SlotOf(args[key.argument]);
    if (!origin.slots[slot])
      return CannotRoute(ErrorCode::kUnavailable, origin, args[0], " in another master's slot");
    has_one_owner &= output_.OwnerOf(slot) == group;
  }
  if (has_one_owner) return output_.send(group, command);
  if (HF_TRY(Split(entry.spec->name, command))) return {};
  return CannotRoute(
      ErrorCode::kUnsupported, origin, args[0],
      fmt::format(" on '{}' and on a key of another group; give such keys one hash tag, or stop "
                  "the writers and import an RDB file",
                  PrintableExcerpt(first)));
}

// A primary sends MSETNX and SMOVE only if they have taken effect.
Result<bool> StreamRouter::Split(std::string_view name, const MovedCommand& command) {
  const std::span<const std::string_view> args = command.args;
  const auto send = [&](std::initializer_list<std::string_view> part) {
    return output_.send(output_.OwnerOf(memtable::SlotOf(part.begin()[1])),
                        {.database = command.database, .args = {part.begin(), part.size()}});
  };
  if (name == "del" || name == "unlink") {
    for (const std::string_view key : args.subspan(1)) HF_TRY_STATUS(send({args[0], key}));
  } else if ((name == "mset" || name == "msetnx") && args.size() % 2 == 1) {
    for (size_t i = 1; i < args.size(); i += 2) HF_TRY_STATUS(send({"SET", args[i], args[i + 1]}));
  } else if (name == "json.mset" && args.size() % 3 == 1) {
    for (size_t i = 1; i < args.size(); i += 3)
      HF_TRY_STATUS(send({"JSON.SET", args[i], args[i + 1], args[i + 2]}));
  } else if (name == "smove") {
    HF_TRY_STATUS(send({"SREM", args[1], args[3]}));
    HF_TRY_STATUS(send({"SADD", args[2], args[3]}));
  } else {
    return false;
  }
  return true;
}

}  // namespace holdfast::cluster
