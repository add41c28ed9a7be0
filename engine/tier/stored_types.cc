#include "engine/tier/stored_types.h"

#include <algorithm>

namespace holdfast {
namespace {

bool HasExampleKey(keyspace::ColdStore& tier, const snapshot::CheckpointMetadata& metadata,
                   const snapshot::TypeExample& example) {
  const auto& databases = metadata.databases;
  if (std::ranges::count(databases, example.space, &snapshot::CheckpointDatabase::space) == 0)
    return false;
  bool found = false;
  const auto take = [&](const keyspace::ColdAddress&, const keyspace::ColdFacts& facts) {
    found |= facts.type == example.type;
  };
  return tier.List(example.space, example.order, example.order + 1, 1, take).has_value() && found;
}

}  // namespace

void StoredTypes::Begin(const std::vector<snapshot::TypeExample>& examples) {
  for (const snapshot::TypeExample& example : examples)
    known_[static_cast<size_t>(example.type)].example = example;
}

void StoredTypes::NoteFirst(const keyspace::ColdItem& item) {
  const auto type = static_cast<size_t>(item.facts.type);
  const MutexLock lock(mutex_);
  noted_[type] = snapshot::TypeExample{
      .type = item.facts.type, .space = item.key.space, .order = item.key.order};
  is_noted_[type].store(true, std::memory_order_relaxed);
}

// The older example is preferred, because a key that has lasted is likely to last.
void StoredTypes::CheckAtCut(keyspace::ColdStore& tier,
                             const snapshot::CheckpointMetadata& metadata) {
  ByType<std::optional<snapshot::TypeExample>> noted;
  {
    const MutexLock lock(mutex_);
    noted.swap(noted_);
    for (std::atomic<bool>& is_noted : is_noted_) is_noted.store(false, std::memory_order_relaxed);
  }
  for (size_t type = 0; type < known_.size(); ++type) {
    Known& known = known_[type];
    known.is_confirmed = known.example && HasExampleKey(tier, metadata, *known.example);
    if (known.is_confirmed || !noted[type]) continue;
    known.example = noted[type];
    known.is_confirmed = HasExampleKey(tier, metadata, *noted[type]);
  }
}

std::vector<snapshot::TypeExample> StoredTypes::Settle(const std::string& checkpoint,
                                                       const snapshot::CheckpointMetadata& metadata,
                                                       bool has_damage,
                                                       const std::function<Status()>& proceed) {
  constexpr uint32_t kCallsPerSnapshot = 16;  // The search calls back after every 4,096 rows.
  std::vector<snapshot::TypeExample> examples;
  for (Known& known : known_) {
    if (known.snapshots_without_search > 0) {
      --known.snapshots_without_search;
    } else if (known.example && !known.is_confirmed && !has_damage) {
      uint32_t calls = 0;
      const auto found = snapshot::FindKeyOfType(checkpoint, metadata, *known.example, [&] {
        ++calls;
        return proceed();
      });
      if (found) known.example = *found;
      known.snapshots_without_search = calls / kCallsPerSnapshot;
    }
    if (known.example) examples.push_back(*known.example);
  }
  return examples;
}

}  // namespace holdfast
