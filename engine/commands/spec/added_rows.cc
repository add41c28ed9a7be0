// The command table's rows that come and go while the store runs.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "engine/commands/spec/command_table.h"
#include "holdfast/check.h"

namespace holdfast::commands {
namespace {

std::string_view ContainerOf(std::string_view name) {
  const size_t bar = name.find('|');
  return bar == std::string_view::npos ? std::string_view() : name.substr(0, bar);
}

}  // namespace

// A renamed command is still in use under its other name, so it cannot share its permissions.
const CommandEntry* CommandTable::FindHideable(std::string_view name) const {
  const CommandEntry* entry = original_.Find(name);
  return entry != nullptr && entry->Has(kOfModuleType) && called_.Find(name) == entry ? entry
                                                                                      : nullptr;
}

Status CommandTable::MayDeclare(const CommandSpec& spec) const {
  if (FindHideable(spec.name) != nullptr) return {};
  const std::string_view container = ContainerOf(spec.name);
  if (FindOriginal(spec.name) != nullptr || FindFull(spec.name) != nullptr) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("the command '{}' already exists", spec.name));
  }
  if (container.empty()) return {};
  const CommandEntry* found = original_.Find(container);
  if (found == nullptr)
    return MakeError(ErrorCode::kNotFound,
                     fmt::format("the command '{}' does not exist", container));
  if (found->Runs() || !added_indexes_.contains(container)) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("subcommands cannot be added to the command '{}'", container));
  }
  return {};
}

// By name: rights and figures of a command that comes again are those that it had. npos: there is
// no room for another one.
size_t CommandTable::IndexFor(std::string_view name) {
  if (const auto known = added_indexes_.find(name); known != added_indexes_.end())
    return known->second;
  if (by_index_.size() == kMostEntries) return std::string::npos;
  by_index_.push_back(nullptr);
  return added_indexes_.emplace(name, by_index_.size() - 1).first->second;
}

// In the place of `container`, which others may be looking at.
const CommandEntry* CommandTable::WithSubcommands(const CommandEntry& container,
                                                  std::vector<CommandEntry*> subcommands) {
  auto copy = std::make_unique<CommandEntry>(container);
  copy->subcommands = std::move(subcommands);
  const CommandEntry* entry = kept_.emplace_back(std::move(copy)).get();
  by_index_[entry->index] = entry;
  original_.Put(*entry);
  return entry;
}

Result<const CommandEntry*> CommandTable::Declare(std::shared_ptr<const CommandSpec> spec) {
  const std::lock_guard lock(mutex_);
  HF_TRY_STATUS(MayDeclare(*spec));
  const CommandEntry* hidden = FindHideable(spec->name);
  if (hidden != nullptr) {
    Withdraw(*hidden);
    added_indexes_.insert_or_assign(std::string(spec->name), hidden->index);
  }
  const size_t index = IndexFor(spec->name);
  if (index == std::string::npos) {
    return MakeError(
        ErrorCode::kNoSpace,
        fmt::format("the limit of {} different commands has been reached", kMostEntries));
  }
  HF_CHECK(by_index_[index] == nullptr);
  const std::string_view container = ContainerOf(spec->name);
  const CommandEntry* parent = container.empty() ? nullptr : original_.Find(container);
  CommandEntry* entry = MakeEntry(*added_specs_.emplace_back(std::move(spec)), parent, index);
  entry->hidden = hidden;
  by_index_[index] = entry;
  if (parent == nullptr) {
    original_.Put(*entry);
  } else {
    std::vector<CommandEntry*> subcommands = parent->subcommands;
    subcommands.push_back(entry);
    WithSubcommands(*parent, std::move(subcommands));
  }
  return entry;
}

void CommandTable::Open(const CommandEntry& entry) {
  const std::lock_guard lock(mutex_);
  const CommandEntry* now = entry.parent == nullptr ? &entry : by_index_[entry.parent->index];
  HF_CHECK(now != nullptr);
  called_.Put(*now);
  const auto same = [now](const CommandEntry* known) { return known->index == now->index; };
  const auto known = std::ranges::find_if(top_level_, same);
  known != top_level_.end() ? void(*known = now) : top_level_.push_back(now);
}

// The log can still find the command afterwards.
void CommandTable::Withdraw(const CommandEntry& entry) {
  called_.Remove(entry.name);
  std::erase_if(top_level_, [&](const CommandEntry* known) { return known->index == entry.index; });
  for (const CommandEntry* subcommand : entry.subcommands) by_index_[subcommand->index] = nullptr;
  by_index_[entry.index] = nullptr;
}

const CommandEntry* CommandTable::RemoveTopLevel(const CommandEntry& entry) {
  Withdraw(entry);
  if (entry.hidden == nullptr) {
    original_.Remove(entry.name);
    return nullptr;
  }
  original_.Put(*entry.hidden);
  by_index_[entry.index] = entry.hidden;
  for (const CommandEntry* subcommand : entry.hidden->subcommands)
    by_index_[subcommand->index] = subcommand;
  return entry.hidden;
}

const CommandEntry* CommandTable::Remove(const CommandEntry& entry) {
  const std::lock_guard lock(mutex_);
  HF_CHECK(added_indexes_.contains(entry.spec->name));
  if (entry.parent == nullptr) return RemoveTopLevel(*by_index_[entry.index]);
  const CommandEntry& container = *by_index_[entry.parent->index];
  std::vector<CommandEntry*> subcommands = container.subcommands;
  std::erase_if(subcommands, [&](const CommandEntry* known) { return known == &entry; });
  if (subcommands.empty()) return RemoveTopLevel(container);
  by_index_[entry.index] = nullptr;
  const CommandEntry* rest = WithSubcommands(container, std::move(subcommands));
  called_.Put(*rest);
  std::ranges::replace_if(
      top_level_, [rest](const CommandEntry* known) { return known->index == rest->index; }, rest);
  return nullptr;
}

}  // namespace holdfast::commands
