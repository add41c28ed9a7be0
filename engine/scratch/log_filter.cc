#include "engine/scratch/log_filter.h"

#include <algorithm>
#include <utility>

#include "engine/execution/state/prepared_command.h"
#include "engine/persistence/replay/replay.h"

namespace holdfast {
namespace {

// A collision costs another pass at worst.
constexpr size_t kOutdatedKeyBits = size_t{1} << 26;
constexpr int kMostFilteredPasses = 3;
constexpr uint64_t kMostDependencyBytes = uint64_t{16} << 20;
constexpr uint64_t kDependencyOverheadBytes = 64;

size_t OutdatedBitOf(std::string_view name) {
  return std::hash<std::string_view>()(name) % kOutdatedKeyBits;
}

// Returns 0 unless the command treats each of its keys by itself.
size_t ArgumentsPerIndependentKey(std::string_view command) {
  if (command == "del" || command == "unlink") return 1;
  return command == "mset" ? 2 : 0;
}

}  // namespace

LogFilter::LogFilter(aof::KeySelection selection) : selection_(std::move(selection)) {}

void LogFilter::Restart() {
  if (needs_another_pass_ && ++failed_passes_ == kMostFilteredPasses) tracks_all_ = true;
  needs_another_pass_ = false;
  outdated_.clear();
}

const aof::LogBatch& LogFilter::Apply(const aof::LogBatch& batch) {
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): any result refers to `batch`.
  if (tracks_all_) return batch;
  kept_.Clear();
  kept_.source = batch.source;
  kept_.frames = batch.frames;
  for (const aof::LogGroup& group : batch.groups) {
    const auto first_command = static_cast<uint32_t>(kept_.commands.size());
    for (const aof::LogCommand& command : batch.Commands(group)) {
      const auto first_arg = static_cast<uint32_t>(kept_.args.size());
      AddCommand(batch.Args(command));
      if (const uint32_t args = static_cast<uint32_t>(kept_.args.size()) - first_arg; args > 0)
        kept_.commands.push_back({first_arg, args, command.database});
    }
    const uint32_t commands = static_cast<uint32_t>(kept_.commands.size()) - first_command;
    if (commands > 0) kept_.groups.push_back({group.offset, first_command, commands, group.frame});
  }
  return kept_;
}

// The replay reports a command that it cannot apply. One without keys, such as FLUSHALL, may affect
// any key, but does not make one depend on another.
void LogFilter::AddCommand(Args args) {
  const commands::CommandEntry* entry = table_.ResolveOriginal(args);
  const bool is_known = entry != nullptr && entry->ArityFits(args.size()) &&
                        entry->spec->locking != commands::Locking::kScript;
  if (is_known && ChangesNoData({.args = args, .entry = entry, .key = {}})) return;
  keys_.clear();
  if (!is_known || !commands::CommandTable::FindKeys(*entry, args, keys_) || keys_.empty()) {
    kept_.args.insert(kept_.args.end(), args.begin(), args.end());
    return;
  }
  const size_t step = ArgumentsPerIndependentKey(entry->spec->name);
  if (step != 0 && (args.size() - 1) % step == 0) return AddTrackedPart(args, step);
  AddIfTracked(*entry, args);
}

void LogFilter::AddTrackedPart(Args args, size_t arguments_per_key) {
  const size_t before = kept_.args.size();
  for (size_t at = 1; at < args.size(); at += arguments_per_key) {
    if (!IsTracked(args[at])) {
      NoteRemoved(args[at]);
      continue;
    }
    if (kept_.args.size() == before) kept_.args.push_back(args[0]);
    const Args part = args.subspan(at, arguments_per_key);
    kept_.args.insert(kept_.args.end(), part.begin(), part.end());
  }
}

void LogFilter::AddIfTracked(const commands::CommandEntry& entry, Args args) {
  const auto is_tracked = [&](const auto& key) { return IsTracked(args[key.argument]); };
  if (std::ranges::none_of(keys_, is_tracked)) {
    for (const commands::KeyPosition& key : keys_) NoteRemoved(args[key.argument]);
    return;
  }
  for (const commands::KeyPosition& key : keys_) {
    if (MayBeOutdated(args[key.argument]) && !is_tracked(key)) Track(args[key.argument]);
  }
  // SORT with BY or GET, which Redis logs as it is, reads keys that it does not name.
  if (entry.LockingFor(args) == commands::Locking::kFindsKeys && !outdated_.empty())
    needs_another_pass_ = tracks_all_ = true;
  kept_.args.insert(kept_.args.end(), args.begin(), args.end());
}

bool LogFilter::IsTracked(std::string_view name) const {
  return tracks_all_ || selection_.HasName(name) || dependencies_.contains(name);
}

void LogFilter::Track(std::string_view name) {
  needs_another_pass_ = true;
  dependencies_.emplace(name);
  dependency_bytes_ += name.size() + kDependencyOverheadBytes;
  if (dependency_bytes_ > kMostDependencyBytes) tracks_all_ = true;
}

void LogFilter::NoteRemoved(std::string_view name) {
  outdated_.resize(kOutdatedKeyBits);
  outdated_[OutdatedBitOf(name)] = true;
}

bool LogFilter::MayBeOutdated(std::string_view name) const {
  return !outdated_.empty() && outdated_[OutdatedBitOf(name)];
}

}  // namespace holdfast
