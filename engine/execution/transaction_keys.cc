#include "engine/execution/transaction_keys.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/commands/shared/windows.h"
#include "engine/commands/spec/plan_context.h"
#include "engine/execution/state/command_traits.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "memtable/tree/stored_value.h"
#include "memtable/types/field_expiry.h"

namespace holdfast {

using keyspace::Need;

namespace {

// Returns nothing if there is no such database. The command is then going to fail.
std::optional<int> ParseDatabase(std::string_view text, int databases) {
  const auto number = ParseInteger(text);
  if (!number || *number < 0 || *number >= databases) return std::nullopt;
  return static_cast<int>(*number);
}

bool IsSwap(const commands::QueuedCommand& queued) { return queued.entry->spec->name == "swapdb"; }

// Follows SELECT and SWAPDB through a queue, to know what each command's database numbers mean.
class DatabaseTracker {
 public:
  DatabaseTracker(int selected, int databases)
      : selected_(selected), now_(static_cast<size_t>(databases)) {
    HF_DCHECK(selected >= 0 && selected < databases);
    std::iota(now_.begin(), now_.end(), 0);
  }
  int selected() const { return selected_; }
  // Returns the database that now has the contents which `database` is going to have.
  int Now(int database) const { return now_[static_cast<size_t>(database)]; }
  void Follow(const commands::QueuedCommand& queued) {
    const auto databases = static_cast<int>(now_.size());
    if (queued.entry->spec->name == "select") {
      selected_ = ParseDatabase(queued.args[1], databases).value_or(selected_);
    } else if (IsSwap(queued)) {
      const auto first = ParseDatabase(queued.args[1], databases);
      const auto second = ParseDatabase(queued.args[2], databases);
      if (first && second)
        std::swap(now_[static_cast<size_t>(*first)], now_[static_cast<size_t>(*second)]);
    }
  }

 private:
  int selected_;
  std::vector<int> now_;
};

// A script may do anything with its keys, and so may the commands after a RENAME or a COPY. Each of
// them reads what is still missing when it runs as a step.
void PlanUnknownUse(commands::PlanContext& plan) {
  if (commands::AllPagesFit(plan, plan.most_searched_bytes)) plan.wants.All();
}

// The pages of a moved collection stay where they are. Most commands use all of a string.
void PlanMovedValue(commands::PlanContext& plan) {
  if (IsPlainBytes(plan.type)) PlanUnknownUse(plan);
}

bool DrawsItems(const commands::QueuedCommand& queued) {
  constexpr std::string_view kNames[] = {"spop", "srandmember", "hrandfield", "zrandmember"};
  return std::ranges::find(kNames, queued.entry->spec->name) != std::end(kNames);
}

// Follows RENAME and COPY through a queue, so that a large result is measured before anything runs
// even if its value still has another name.
class NameTracker {
 public:
  void WantSources(ThreadState& thread, size_t first_wanted) const {
    if (sources_.empty()) return;
    for (size_t i = first_wanted, end = thread.loader.wanted().size(); i < end; ++i) {
      KeyLoader::WantedKey wanted = thread.loader.wanted()[i];
      const auto source = sources_.find(wanted.key.name());
      if (source == sources_.end() || (wanted.flags & commands::kLargeResult) == 0) continue;
      wanted.key = thread.keyspace.Handle(wanted.key.database, source->second);
      thread.loader.Want(wanted);
    }
  }
  void Follow(const commands::QueuedCommand& queued) {
    const std::string_view name = queued.entry->spec->name;
    if (name != "rename" && name != "renamenx" && (name != "copy" || queued.args.size() > 4))
      return;
    const auto earlier = sources_.find(queued.args[1]);
    sources_[queued.args[2]] =
        earlier != sources_.end() ? earlier->second : std::string_view(queued.args[1]);
  }

 private:
  std::map<std::string_view, std::string_view> sources_;
};

// Returns null unless the key is in memory with a collection that has cold parts.
const memtable::Entry* PartlyColdEntry(const KeyLoader::WantedKey& wanted) {
  const memtable::Table* table = wanted.key.shard->table(wanted.key.database);
  const memtable::Entry* entry = table != nullptr ? table->Find(wanted.key.ref) : nullptr;
  return entry != nullptr && entry->object() != nullptr && entry->IsPartial() ? entry : nullptr;
}

}  // namespace

bool SwapsDatabases(const commands::Transaction& transaction) {
  return std::ranges::any_of(transaction.queue, IsSwap);
}

void WantKeysOfTransaction(ThreadState& thread, const commands::Session& session) {
  using WantedKey = KeyLoader::WantedKey;
  HF_CHECK(session.transaction.open);
  KeyLoader& loader = thread.loader;
  loader.ClearWanted();
  bool transfers = false;
  DatabaseTracker databases(session.database, thread.keyspace.databases());
  NameTracker names;
  for (const commands::QueuedCommand& queued : session.transaction.queue) {
    const auto args = loader.Keep({queued.args.begin(), queued.args.end()});
    const size_t first = loader.wanted().size();
    if (NeedsScriptLock(*queued.entry)) {  // A script may do anything with its declared keys.
      std::vector<keyspace::KeyHandle> keys;
      thread.locker.Collect(databases.selected(), *queued.entry, args, keys);
      for (const keyspace::KeyHandle& key : keys) loader.Want(key, Need::kValue, PlanUnknownUse);
    } else {
      loader.WantKeysOf(databases.selected(), *queued.entry, args);
    }
    const std::span its = loader.wanted().subspan(first);
    transfers |=
        its.size() > 1 && std::ranges::find(its, Need::kRow, &WantedKey::need) != its.end();
    for (WantedKey& wanted : its) wanted.key.database = databases.Now(wanted.key.database);
    names.WantSources(thread, first);
    databases.Follow(queued);
    names.Follow(queued);
  }
  loader.WantWatched(session);
  // A long value may stay in the tier as a reference, but not if one command moves it to another
  // key and a second command may then want its bytes.
  const auto wants_value = [](const WantedKey& wanted) { return wanted.need == Need::kValue; };
  if (!transfers || std::ranges::none_of(loader.wanted(), wants_value)) return;
  for (WantedKey& wanted : loader.wanted()) {
    if (wanted.need != Need::kRow) continue;
    wanted.need = Need::kValue;
    wanted.plan = PlanMovedValue;
    wanted.may_move = true;
  }
}

// Which items a command draws depends on the random numbers that the commands before it have used.
// Even a command without a plan counts the due fields of a hash, whose pages may have changed.
bool PagesAreForeseeable(ThreadState& thread, const commands::Session& session) {
  if (!thread.loader.PlansAreExact()) return false;
  if (session.transaction.queue.size() == 1) return true;
  const bool draws = std::ranges::any_of(session.transaction.queue, DrawsItems);
  return std::ranges::none_of(thread.loader.wanted(), [&](const KeyLoader::WantedKey& wanted) {
    const memtable::Entry* entry = PartlyColdEntry(wanted);
    return entry != nullptr && (draws || memtable::HasDueFields(*entry, thread.batch.now_ms()));
  });
}

void WantKeysWatchedAcrossSwaps(ThreadState& thread, const commands::Session& session,
                                keyspace::LockedShards& gate) {
  HF_CHECK(gate.HoldsGate());
  std::vector<int> named;
  for (const commands::QueuedCommand& queued : session.transaction.queue) {
    if (!IsSwap(queued)) continue;
    for (const size_t argument : {1, 2}) {
      if (const auto number = ParseDatabase(queued.args[argument], thread.keyspace.databases()))
        named.push_back(*number);
    }
  }
  std::ranges::sort(named);
  named.erase(std::ranges::unique(named).begin(), named.end());
  std::vector<keyspace::KeyHandle> keys;
  for (size_t i = 0; i < named.size(); ++i) {
    for (size_t j = i + 1; j < named.size(); ++j)
      thread.keyspace.CollectColdForWatchers(gate, named[i], named[j], keys);
  }
  for (const keyspace::KeyHandle& key : keys) thread.loader.Want(key, Need::kExistence);
}

}  // namespace holdfast
