// Properties of a command that several stages of execution ask for. For EXEC they depend on the
// commands that the session has queued.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string_view>

#include "engine/execution/state/prepared_command.h"
#include "engine/keyspace/keyspace.h"
#include "engine/session/session.h"

namespace holdfast {

inline bool IsExec(const commands::CommandEntry& entry) {
  return entry.spec->locking == commands::Locking::kExec;
}

// EVAL, FCALL, the commands that manage scripts, and added commands need the script lock.
inline bool NeedsScriptLock(const commands::CommandEntry& entry) {
  return entry.spec->locking == commands::Locking::kScript;
}

inline bool IsReplicaOf(const commands::CommandEntry& entry) {
  return entry.spec->name == "replicaof" || entry.spec->name == "slaveof";
}

// Applies `test` to the command, or for EXEC to each queued command until it holds for one.
template <typename Test>
bool AnyPart(const commands::Session& session, const commands::CommandEntry& entry, Test test) {
  if (!IsExec(entry)) [[likely]]
    return test(entry);
  return std::ranges::any_of(session.transaction.queue,
                             [&test](const auto& queued) { return test(*queued.entry); });
}

// EXEC has each flag that one of its queued commands has.
inline bool HasFlag(const commands::Session& session, const commands::CommandEntry& entry,
                    commands::CommandFlag flag) {
  if (entry.Has(flag)) return true;
  return IsExec(entry) && AnyPart(session, entry, [flag](const commands::CommandEntry& part) {
           return part.Has(flag);
         });
}

inline uint64_t ArgumentBytes(std::span<const std::string_view> args) {
  uint64_t bytes = 0;
  for (const std::string_view arg : args) bytes += arg.size();
  return bytes;
}

// Whether the command replaces its one key without looking at the old value, as a plain SET does.
inline bool Overwrites(const keyspace::Keyspace& keyspace, const PreparedCommand& command) {
  if (!command.entry->one_key || keyspace.exact_counts().MustLook()) return false;
  const commands::KeySpec& key = command.entry->spec->keys[0];
  const keyspace::Need need = key.refine != nullptr ? key.refine(command.args) : key.need;
  return need == keyspace::Need::kNothing && command.entry->spec->other_keys == nullptr;
}

inline bool EndsTransaction(const commands::CommandEntry& entry) {
  return IsExec(entry) || entry.spec->name == "discard" || entry.spec->name == "quit" ||
         entry.spec->name == "reset";
}

}  // namespace holdfast
