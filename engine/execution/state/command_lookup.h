// Looks commands up by name, and remembers the last one, because the commands of a pipeline are
// often the same. One thread uses it. It cannot fail.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <string_view>

#include "engine/commands/spec/command_table.h"

namespace holdfast {

class CommandLookup {
 public:
  explicit CommandLookup(const commands::CommandTable& table) : table_(table) {}

  // Has the same result as CommandTable::Resolve.
  const commands::CommandEntry* Resolve(std::span<const std::string_view> args) {
    if (IsLast(args[0])) return last_;
    const commands::CommandEntry* entry = table_.Resolve(args);
    // An added command may be removed, and a subcommand depends on the next argument too.
    if (entry != nullptr && entry->Runs() && !entry->Has(commands::kModuleCommand) &&
        entry->parent == nullptr && entry->subcommands.empty() && args[0].size() <= name_.size()) {
      length_ = args[0].size();
      for (size_t i = 0; i < length_; ++i) name_[i] = args[0][i];
      last_ = entry;
    }
    return entry;
  }

 private:
  // Names are so short that a call of memcmp would take longer than this loop.
  bool IsLast(std::string_view name) const {
    if (name.size() != length_) return false;
    for (size_t i = 0; i < length_; ++i) {
      if (name[i] != name_[i]) return false;
    }
    return true;
  }

  const commands::CommandTable& table_;
  const commands::CommandEntry* last_ = nullptr;
  size_t length_ = 0;  // At first this stands for the empty name, which no command has.
  std::array<char, 16> name_{};
};

}  // namespace holdfast
