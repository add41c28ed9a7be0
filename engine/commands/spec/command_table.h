// The command table at run time: the constexpr rows, found by name in a few nanoseconds, with what
// execution asks of every command worked out once. Owned by the Core (not a global: what a program
// adds is in one store only). Any thread; who looks for a command takes no lock.
//
// Commands come and go while the store runs. An entry never changes once it can be found, and lives
// as long as the table: whoever still has one of a command that is gone may look at it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/spec/command_spec.h"
#include "engine/commands/spec/name_index.h"
#include "holdfast/result.h"
#include "memtable/value_type.h"

namespace holdfast::commands {

// One command or subcommand, ready to execute.
struct CommandEntry {
  const CommandSpec* spec = nullptr;
  std::string_view name;  // by which clients call it: the row's, but for rename-command
  uint16_t index = 0;     // dense, for per-command statistics and rights
  uint32_t flags = 0;     // the row's, kMovableKeys worked out
  uint32_t acl = 0;       // explicit and implied categories
  // The legacy triple of COMMAND INFO; first_key 0: none. Exact if all specs are plain ranges.
  int first_key = 0;
  int last_key = 0;
  int key_step = 0;
  // True if the command's keys are exactly args[1] (GET, SET, ...): the fast path.
  bool one_key = false;
  // What it works on, of each key that it names: a value of any other type is an error. Null: it
  // takes several types, or asks for none.
  std::optional<memtable::ValueType> value_type;
  const CommandEntry* parent = nullptr;
  std::vector<CommandEntry*> subcommands;
  // An added command may have the name of a built-in one that version 0.3.0 lacked. This is that
  // built-in command then. Both have the same index.
  const CommandEntry* hidden = nullptr;

  bool Has(CommandFlag flag) const { return (flags & flag) != 0; }
  bool renamed() const {
    return parent != nullptr ? parent->renamed() : name.data() != spec->name.data();
  }
  // Or else it is there for its subcommands alone.
  bool Runs() const { return spec->handler != nullptr || spec->locking == Locking::kExec; }
  Locking LockingFor(std::span<const std::string_view> args) const {
    return spec->refine_locking == nullptr ? spec->locking : spec->refine_locking(args);
  }
  bool ArityFits(size_t arguments) const {
    return spec->arity >= 0 ? arguments == static_cast<size_t>(spec->arity)
                            : arguments >= static_cast<size_t>(-spec->arity);
  }
};

// A key of a command: where it stands and what is needed of it.
struct KeyPosition {
  size_t argument;
  uint16_t flags;
  Need need;
};

class CommandTable {
 public:
  // All rows of this build (table.cc).
  CommandTable();
  ~CommandTable();
  CommandTable(const CommandTable&) = delete;
  CommandTable& operator=(const CommandTable&) = delete;

  // rename-command, before anybody else knows the table: a new name, or none if it is empty.
  // Rights, the log and texts go on using the row's name.
  Status Rename(std::string_view name, std::string_view new_name);

  // Any letter case; null if there is none.
  const CommandEntry* Find(std::string_view name) const { return called_.Find(name); }
  // args[0] names a container and args[1] a subcommand: the subcommand's entry, null if unknown.
  // A command without subcommands: itself.
  const CommandEntry* Resolve(std::span<const std::string_view> args) const;
  // "get", "client|list"
  const CommandEntry* FindFull(std::string_view full_name) const {
    return FindFullIn(called_, full_name);
  }
  // By the names of the rows, whatever clients call them: for rights and for the log.
  const CommandEntry* FindOriginal(std::string_view full_name) const {
    return FindFullIn(original_, full_name);
  }
  // The log has only the effects of added commands, so this finds a hidden command instead.
  const CommandEntry* ResolveOriginal(std::span<const std::string_view> args) const;

  // Those that there are now: without subcommands, as clients may call them; and all, by index.
  std::vector<const CommandEntry*> commands() const;
  std::vector<const CommandEntry*> entries() const;
  static constexpr size_t kMostEntries = 4096;
  size_t entry_count() const;  // bound of CommandEntry::index

  // ---- commands that are added while the store runs
  // Rights and the log know it from now on, clients do once it is opened. A subcommand's container
  // is there already, and was added too. One that comes again has the index that it had.
  Result<const CommandEntry*> Declare(std::shared_ptr<const CommandSpec> spec);
  void Open(const CommandEntry& entry);
  // Unknown from now on, as are its subcommands; a container goes with the last of them. Returns
  // the built-in command that is no longer hidden, if any. That is declared, and has to be opened.
  const CommandEntry* Remove(const CommandEntry& entry);
  // Returns the built-in command that an added command of this name would hide, or null.
  const CommandEntry* FindHideable(std::string_view name) const;

  // Appends the positions of all keys; false if the arguments do not fit the key specs.
  static bool FindKeys(const CommandEntry& entry, std::span<const std::string_view> args,
                       std::vector<KeyPosition>& keys);

 private:
  CommandEntry* Add(const CommandSpec& spec, const CommandEntry* parent);
  CommandEntry* MakeEntry(const CommandSpec& spec, const CommandEntry* parent, size_t index);
  static const CommandEntry* FindFullIn(const NameIndex& index, std::string_view full_name);
  static const CommandEntry* SubcommandOf(const CommandEntry* entry,
                                          std::span<const std::string_view> args);
  void BuildIndex();
  Status MayDeclare(const CommandSpec& spec) const;
  size_t IndexFor(std::string_view name);
  const CommandEntry* WithSubcommands(const CommandEntry& container,
                                      std::vector<CommandEntry*> subcommands);
  void Withdraw(const CommandEntry& entry);
  const CommandEntry* RemoveTopLevel(const CommandEntry& entry);

  NameIndex called_{NameIndex::By::kCalled};
  NameIndex original_{NameIndex::By::kOriginal};
  mutable std::mutex mutex_;  // over all that follows
  std::vector<std::unique_ptr<CommandEntry>> kept_;
  std::vector<const CommandEntry*> by_index_;  // null: it is gone
  std::vector<const CommandEntry*> top_level_;
  std::deque<std::string> new_names_;
  std::vector<std::shared_ptr<const CommandSpec>> added_specs_;
  std::map<std::string, size_t, std::less<>> added_indexes_;  // also of those that are gone
};

}  // namespace holdfast::commands
