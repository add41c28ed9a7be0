#include "engine/commands/spec/command_table.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "engine/commands/spec/absent_commands.h"
#include "holdfast/check.h"
#include "holdfast/text.h"

namespace holdfast::commands {
namespace {

uint32_t ImpliedAcl(const CommandSpec& spec) {
  uint32_t acl = spec.acl;
  if (spec.Has(kWrite)) acl |= kAclWrite;
  // As in Redis: scripting commands read nothing by themselves.
  if (spec.Has(kReadonly) && (acl & kAclScripting) == 0) acl |= kAclRead;
  if (spec.Has(kAdmin)) acl |= kAclAdmin | kAclDangerous;
  if (spec.Has(kPubSub)) acl |= kAclPubSub;
  if (spec.Has(kBlocking)) acl |= kAclBlocking;
  // Redis gives the commands of its modules neither of the last two categories by itself.
  if (spec.group == Group::kJson || spec.group == Group::kBloom) return acl;
  return acl | (spec.Has(kFast) ? kAclFast : kAclSlow);
}

// Redis's legacy triple: from the first spec, widened over following plain ranges.
void SetLegacyRange(CommandEntry& entry) {
  if (entry.spec->keys.empty()) return;
  const KeySpec& first = entry.spec->keys.front();
  if (first.begin != KeySpec::Begin::kIndex || first.find != KeySpec::Find::kRange) return;
  entry.first_key = first.begin_position;
  entry.last_key = first.last >= 0 ? first.begin_position + first.last : first.last;
  entry.key_step = first.step;
  for (const KeySpec& spec : entry.spec->keys.subspan(1)) {
    if (spec.begin != KeySpec::Begin::kIndex || spec.find != KeySpec::Find::kRange) continue;
    if (entry.key_step != spec.step || spec.begin_position != entry.last_key + 1) continue;
    entry.last_key = spec.last >= 0 ? spec.begin_position + spec.last : spec.last;
  }
}

bool KeyRange(const KeySpec& spec, size_t first, size_t count, size_t& last) {
  if (spec.find == KeySpec::Find::kUnknown) return false;
  if (spec.last >= 0) {
    last = first + static_cast<size_t>(spec.last);
  } else if (spec.limit <= 1) {
    last = count + static_cast<size_t>(static_cast<int64_t>(spec.last));
  } else {
    last = first + (count - first) / static_cast<size_t>(spec.limit) +
           static_cast<size_t>(static_cast<int64_t>(spec.last));
  }
  return first < count && last < count && last >= first;
}

// Any letter case; where Redis reads a C string it ends at the first NUL.
bool IsKeyword(std::string_view argument, std::string_view keyword) {
  return EqualIgnoringCase(UntilNul(argument), keyword);
}

// A key behind an option's name (GEORADIUS ... STORE key). It may be given again, and which one
// counts is the command's business: all of them are found.
bool IsOption(const KeySpec& spec) {
  return spec.begin == KeySpec::Begin::kKeyword && spec.begin_position > 0 &&
         spec.find == KeySpec::Find::kRange && spec.last == 0;
}

// What stands behind the name of any such option is a key, also if it reads like a name itself.
// (For COMMAND GETKEYS the first word that reads like it is a name, wherever it stands.)
void FindOptionKeys(const CommandSpec& command, const KeySpec& option,
                    std::span<const std::string_view> args, KeyPosition key,
                    std::vector<KeyPosition>& keys) {
  size_t behind_name = 0;
  for (size_t i = static_cast<size_t>(option.begin_position); i + 1 < args.size(); ++i) {
    const bool is_name =
        i != behind_name && std::ranges::any_of(command.keys, [&](const auto& spec) {
          return IsOption(spec) && IsKeyword(args[i], spec.keyword);
        });
    if (is_name) behind_name = i + 1;
    if (!IsKeyword(args[i], option.keyword) || (!is_name && key.argument != 0)) continue;
    key.argument = i + 1;
    keys.push_back(key);
  }
}

bool FirstKey(const KeySpec& spec, std::span<const std::string_view> args, size_t& first) {
  if (spec.begin == KeySpec::Begin::kIndex) {
    first = static_cast<size_t>(spec.begin_position);
    return first < args.size();
  }
  // Where that finds nothing the keyword may stand for something else, and counts all the same.
  if (spec.locate != nullptr) first = spec.locate(args);
  if (first != 0) return first < args.size();
  const bool forward = spec.begin_position > 0;
  const size_t start = forward ? static_cast<size_t>(spec.begin_position)
                               : args.size() - static_cast<size_t>(-spec.begin_position);
  for (size_t i = start; i < args.size() && i > 0; forward ? ++i : --i) {
    if (IsKeyword(args[i], spec.keyword)) {
      first = i + 1;
      return first < args.size();
    }
  }
  return false;
}

// The one type whose values a command works on, of each key that it names; all others are an error.
std::optional<memtable::ValueType> ValueTypeOf(const CommandSpec& spec) {
  switch (spec.group) {
    case Group::kString:
    case Group::kBitmap:
    case Group::kHyperLogLog:
      return memtable::ValueType::kString;
    case Group::kHash:
      return memtable::ValueType::kHash;
    case Group::kList:
      return memtable::ValueType::kList;
    case Group::kSet:
      return memtable::ValueType::kSet;
    case Group::kGeo:
      return memtable::ValueType::kSortedSet;
    case Group::kStream:
      return memtable::ValueType::kStream;
    case Group::kJson:
      return memtable::ValueType::kJson;
    case Group::kBloom:
      return memtable::ValueType::kBloom;
    case Group::kSortedSet: {
      // ZUNION and its like take sets as well; what ZMPOP and BZMPOP take from is no set.
      const auto joins = [](const KeySpec& key) {
        return key.find == KeySpec::Find::kKeyNum && (key.flags & kKeyRO) != 0;
      };
      if (std::ranges::any_of(spec.keys, joins)) return std::nullopt;
      return memtable::ValueType::kSortedSet;
    }
    default:
      return std::nullopt;
  }
}

}  // namespace

CommandTable::~CommandTable() = default;

CommandEntry* CommandTable::MakeEntry(const CommandSpec& spec, const CommandEntry* parent,
                                      size_t index) {
  HF_CHECK(spec.name.size() < NameIndex::kMaxNameLength && index < kMostEntries);
  CommandEntry* entry = kept_.emplace_back(std::make_unique<CommandEntry>()).get();
  entry->spec = &spec;
  entry->name = spec.name;
  entry->index = static_cast<uint16_t>(index);
  entry->flags = spec.flags;
  entry->acl = ImpliedAcl(spec);
  entry->parent = parent;
  SetLegacyRange(*entry);
  entry->one_key = spec.locking == Locking::kKeys && spec.keys.size() == 1 &&
                   entry->first_key == 1 && entry->last_key == 1;
  entry->value_type = ValueTypeOf(spec);
  if (entry->value_type && IsModuleType(*entry->value_type)) entry->flags |= kOfModuleType;
  return entry;
}

CommandEntry* CommandTable::Add(const CommandSpec& spec, const CommandEntry* parent) {
  HF_CHECK(spec.handler != nullptr || !spec.subcommands.empty() || spec.locking == Locking::kExec);
  CommandEntry* entry = MakeEntry(spec, parent, by_index_.size());
  by_index_.push_back(entry);
  for (const CommandSpec& subcommand : spec.subcommands)
    entry->subcommands.push_back(Add(subcommand, entry));
  return entry;
}

void CommandTable::BuildIndex() {
  for (const CommandEntry* entry : top_level_) {
    HF_CHECK(Find(entry->name) == nullptr);
    called_.Put(*entry);
    original_.Put(*entry);
  }
}

Status CommandTable::Rename(std::string_view name, std::string_view new_name) {
  const std::lock_guard lock(mutex_);
  const CommandEntry* found = Find(name);
  if (found == nullptr && IsAbsentCommand(name)) return {};  // hardened files of Redis name some
  if (found == nullptr)
    return MakeError(ErrorCode::kInvalidArgument, "No such command in rename-command");
  if (new_name.size() >= NameIndex::kMaxNameLength)
    return MakeError(ErrorCode::kInvalidArgument, "Target command name is too long");
  if (const CommandEntry* taken = Find(new_name); taken != nullptr && taken != found)
    return MakeError(ErrorCode::kInvalidArgument, "Target command name already exists");
  called_.Remove(name);
  if (new_name.empty()) {
    std::erase(top_level_, found);
    return {};
  }
  std::string& name_kept = new_names_.emplace_back(new_name);
  std::ranges::transform(name_kept, name_kept.begin(), LowerCase);
  kept_[found->index]->name = name_kept;
  called_.Put(*found);
  return {};
}

// The entry itself if it has no subcommands, or none is named.
const CommandEntry* CommandTable::SubcommandOf(const CommandEntry* entry,
                                               std::span<const std::string_view> args) {
  if (entry == nullptr || entry->subcommands.empty() || args.size() < 2) return entry;
  const size_t prefix = entry->spec->name.size() + 1;
  for (const CommandEntry* subcommand : entry->subcommands) {
    if (EqualIgnoringCase(args[1], subcommand->spec->name.substr(prefix))) return subcommand;
  }
  return nullptr;
}

const CommandEntry* CommandTable::Resolve(std::span<const std::string_view> args) const {
  return SubcommandOf(Find(args[0]), args);
}

const CommandEntry* CommandTable::ResolveOriginal(std::span<const std::string_view> args) const {
  const CommandEntry* entry = original_.Find(args[0]);
  return SubcommandOf(entry != nullptr && entry->hidden != nullptr ? entry->hidden : entry, args);
}

const CommandEntry* CommandTable::FindFullIn(const NameIndex& index, std::string_view full_name) {
  const size_t bar = full_name.find('|');
  if (bar == std::string_view::npos) return index.Find(full_name);
  const std::string_view words[] = {full_name.substr(0, bar), full_name.substr(bar + 1)};
  const CommandEntry* entry = index.Find(words[0]);
  return entry == nullptr || entry->subcommands.empty() ? nullptr : SubcommandOf(entry, words);
}

std::vector<const CommandEntry*> CommandTable::commands() const {
  const std::lock_guard lock(mutex_);
  return top_level_;
}

std::vector<const CommandEntry*> CommandTable::entries() const {
  const std::lock_guard lock(mutex_);
  std::vector<const CommandEntry*> there = by_index_;
  std::erase(there, nullptr);
  return there;
}

size_t CommandTable::entry_count() const {
  const std::lock_guard lock(mutex_);
  return by_index_.size();
}

bool CommandTable::FindKeys(const CommandEntry& entry, std::span<const std::string_view> args,
                            std::vector<KeyPosition>& keys) {
  for (const KeySpec& spec : entry.spec->keys) {
    if ((spec.flags & kKeyNotKey) != 0) continue;
    if (spec.begin == KeySpec::Begin::kUnknown) {
      const size_t at = spec.locate != nullptr ? spec.locate(args) : 0;
      if (at != 0) keys.push_back({at, spec.flags, spec.need});
      continue;
    }
    // MIGRATE has either its one key or a list of keys, and `locate` tells which.
    const bool optional =
        spec.begin == KeySpec::Begin::kIndex || (spec.flags & kKeyIncomplete) != 0;
    if (optional && spec.locate != nullptr && spec.locate(args) == 0) continue;
    const Need need = spec.refine != nullptr ? spec.refine(args) : spec.need;
    const uint16_t flags = spec.refine_flags != nullptr ? spec.refine_flags(args) : spec.flags;
    if (IsOption(spec)) {
      FindOptionKeys(*entry.spec, spec, args, {0, flags, need}, keys);
      continue;
    }
    size_t first = 0;
    size_t last = 0;
    if (!FirstKey(spec, args, first)) {
      if (spec.begin == KeySpec::Begin::kKeyword && spec.locate == nullptr) continue;
      return false;
    }
    size_t step = static_cast<size_t>(spec.step);
    if (spec.find == KeySpec::Find::kKeyNum) {
      const size_t at = first + static_cast<size_t>(spec.keynum_index);
      if (at >= args.size()) return false;
      size_t count = 0;
      for (const char c : args[at]) {  // as far as it is one, as redis-server reads it here
        if (count > args.size()) return false;
        if (c < '0' || c > '9') break;
        count = count * 10 + static_cast<size_t>(c - '0');
      }
      first += static_cast<size_t>(spec.first_key);
      if (count == 0 || count > (args.size() - first + step - 1) / step) return false;
      last = first + (count - 1) * step;
    } else if (!KeyRange(spec, first, args.size(), last)) {
      return false;
    }
    for (size_t i = first; i <= last; i += step) keys.push_back({i, flags, need});
  }
  return true;
}

}  // namespace holdfast::commands
