#include "engine/execution/memory/writes_after_oom.h"

#include <algorithm>
#include <vector>

#include "engine/execution/state/command_traits.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

bool MayWriteKeys(const commands::CommandEntry& entry) {
  return entry.Has(commands::kWrite) || NeedsScriptLock(entry);
}

std::vector<std::string_view> KeyNamesOf(const commands::CommandEntry& entry,
                                         WritesAfterOom::Arguments args) {
  std::vector<commands::KeyPosition> positions;
  static_cast<void>(commands::CommandTable::FindKeys(entry, args, positions));
  std::vector<std::string_view> names;
  for (const commands::KeyPosition& position : positions) names.push_back(args[position.argument]);
  return names;
}

}  // namespace

// A script or a write without keys, such as FLUSHALL, may change any key.
bool WritesAfterOom::Admits(const commands::CommandEntry& entry, Arguments args) {
  if (!MayWriteKeys(entry)) return true;
  if (has_failed_) [[unlikely]] {
    const std::vector<std::string_view> names = KeyNamesOf(entry, args);
    const auto is_kept = [this](std::string_view name) { return kept_keys_.contains(name); };
    if (writes_ == 0 || keeps_all_keys_ || names.empty() || NeedsScriptLock(entry) ||
        std::ranges::any_of(names, is_kept)) {
      for (const std::string_view name : names) kept_keys_.emplace(name);
      return false;
    }
  }
  ++writes_;
  return true;
}

void WritesAfterOom::NoteFailure(const commands::CommandEntry& entry, Arguments args) {
  has_failed_ = true;
  keeps_all_keys_ |=
      NeedsScriptLock(entry) || entry.LockingFor(args) == commands::Locking::kFindsKeys;
  if (MayWriteKeys(entry)) {
    HF_CHECK(writes_ > 0);
    --writes_;
  }
  for (const std::string_view name : KeyNamesOf(entry, args)) kept_keys_.emplace(name);
}

}  // namespace holdfast
