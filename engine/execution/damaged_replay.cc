#include "engine/execution/damaged_replay.h"

#include "engine/commands/spec/command_table.h"
#include "engine/tier/tier_repair.h"
#include "holdfast/text.h"

namespace holdfast {
namespace {

// A command that moves an item changes its source in the same way whatever its target holds. The
// source may be a long queue, which must not be lost with a small list of jobs in progress.
std::vector<std::string_view> ChangeOfSource(const PreparedCommand& command) {
  const std::string_view name = command.entry->spec->name;
  const auto args = command.args;
  if (name == "smove") return {"SREM", args[1], args[3]};
  if (name == "rpoplpush") return {"RPOP", args[1]};
  if (name == "lmove") return {EqualIgnoringCase(args[3], "left") ? "LPOP" : "RPOP", args[1]};
  return {};
}

}  // namespace

std::vector<std::string_view> MarkResults(TierRepair& repair, int databases, int database,
                                          const PreparedCommand& command) {
  std::vector<std::string_view> rest = ChangeOfSource(command);
  if (!rest.empty()) {
    repair.MarkDerived(database, command.args[2]);
    return rest;
  }
  std::vector<commands::OtherKey> others;
  const commands::CommandSpec& spec = *command.entry->spec;
  if (spec.other_keys != nullptr) spec.other_keys(command.args, others);
  std::vector<commands::KeyPosition> positions;
  static_cast<void>(commands::CommandTable::FindKeys(*command.entry, command.args, positions));
  // COPY names its target in its own database too, even if DB sends it to another one.
  for (const commands::OtherKey& other : others) {
    const int64_t number =
        other.database == commands::OtherKey::kOwnDatabase ? database : other.database;
    if (number < 0 || number >= databases) continue;
    repair.MarkDerived(static_cast<int>(number), command.args[other.argument]);
    if (spec.name == "copy") return {};
  }
  for (const commands::KeyPosition& position : positions) {
    if ((position.flags & commands::kKeyRO) == 0)
      repair.MarkDerived(database, command.args[position.argument]);
  }
  return {};
}

}  // namespace holdfast
