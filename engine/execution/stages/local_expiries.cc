#include "engine/execution/stages/local_expiries.h"

#include <utility>

#include "holdfast/check.h"

namespace holdfast {

void LocalExpiries::NoteChange() {
  HF_DCHECK(by_name_.size() == by_time_.size());
  size_.store(by_name_.size(), std::memory_order_relaxed);
  version_.store(version() + 1, std::memory_order_relaxed);
}

LocalExpiries::ByName::iterator LocalExpiries::Erase(ByName::iterator record) {
  const size_t erased = by_time_.erase(record->second);
  HF_CHECK(erased == 1);
  const auto next = by_name_.erase(record);
  NoteChange();
  return next;
}

void LocalExpiries::Set(Name name, UnixMs expiry_ms) {
  const MutexLock lock(mutex_);
  const auto [record, is_new] = by_name_.try_emplace(std::move(name));
  if (!is_new) by_time_.erase(record->second);
  record->second = {.expiry_ms = expiry_ms, .sequence = version() + 1};
  by_time_.emplace(record->second, &record->first);
  NoteChange();
}

void LocalExpiries::Forget(const Name& name) {
  const MutexLock lock(mutex_);
  if (const auto record = by_name_.find(name); record != by_name_.end()) Erase(record);
}

void LocalExpiries::ForgetKey(int database, std::string_view key) {
  const MutexLock lock(mutex_);
  auto record = by_name_.lower_bound({.database = database, .key = std::string(key)});
  while (record != by_name_.end() && record->first.database == database && record->first.key == key)
    record = Erase(record);
}

void LocalExpiries::ForgetDatabase(int database) {
  const MutexLock lock(mutex_);
  auto record = by_name_.lower_bound({.database = database});
  while (record != by_name_.end() && record->first.database == database) record = Erase(record);
}

void LocalExpiries::Clear() {
  const MutexLock lock(mutex_);
  if (by_name_.empty()) return;
  by_time_.clear();
  by_name_.clear();
  NoteChange();
}

// The nodes keep their addresses when they are moved, so `by_time_` stays valid.
void LocalExpiries::SwapDatabases(int first, int second) {
  const MutexLock lock(mutex_);
  std::vector<ByName::node_type> moved;
  for (const int database : {first, second}) {
    auto record = by_name_.lower_bound({.database = database});
    while (record != by_name_.end() && record->first.database == database)
      moved.push_back(by_name_.extract(record++));
  }
  for (ByName::node_type& node : moved) {
    node.key().database = node.key().database == first ? second : first;
    const bool inserted = by_name_.insert(std::move(node)).inserted;
    HF_CHECK(inserted);
  }
  NoteChange();
}

bool LocalExpiries::Take(const Record& record) {
  const MutexLock lock(mutex_);
  const auto found = by_name_.find(record.name);
  if (found == by_name_.end() || found->second != record.deadline) return false;
  Erase(found);
  return true;
}

std::vector<LocalExpiries::Record> LocalExpiries::List(Deadline after, UnixMs until_ms,
                                                       size_t most) const {
  const MutexLock lock(mutex_);
  std::vector<Record> records;
  for (auto at = by_time_.upper_bound(after);
       at != by_time_.end() && at->first.expiry_ms <= until_ms && records.size() < most; ++at)
    records.push_back({.name = *at->second, .deadline = at->first});
  return records;
}

}  // namespace holdfast
