#include "engine/keyspace/watch_table.h"

#include <algorithm>
#include <string>

namespace holdfast::keyspace {

void WatchTable::Watcher::Became(KeyLife now) {
  if (life == KeyLife::kPresent || now == KeyLife::kPresent)
    mark->changed.store(true, std::memory_order_relaxed);
  life = now;
}

bool WatchTable::Add(int database, std::string_view key, WatchMark* mark, KeyLife life) {
  std::vector<Watcher>& watchers = watched_[KeyName{database, std::string(key)}];
  const auto same = [mark](const Watcher& watcher) { return watcher.mark == mark; };
  if (std::ranges::any_of(watchers, same)) return false;
  watchers.push_back({mark, life});
  interest_.Set(Interest::kWatched, true);
  return true;
}

void WatchTable::Remove(int database, std::string_view key, WatchMark* mark) {
  const auto found = watched_.find(KeyName{database, std::string(key)});
  if (found == watched_.end()) return;
  std::erase_if(found->second, [mark](const Watcher& watcher) { return watcher.mark == mark; });
  if (found->second.empty()) watched_.erase(found);
  interest_.Set(Interest::kWatched, !watched_.empty());
}

void WatchTable::Replace(int database, std::string_view key, const WatchMark* mark, WatchMark* by) {
  const auto found = watched_.find(KeyName{database, std::string(key)});
  if (found == watched_.end()) return;
  for (Watcher& watcher : found->second) {
    if (watcher.mark == mark) watcher.mark = by;
  }
}

void WatchTable::Changed(int database, std::string_view key) {
  const auto found = watched_.find(KeyName{database, std::string(key)});
  if (found == watched_.end()) return;
  for (const Watcher& watcher : found->second)
    watcher.mark->changed.store(true, std::memory_order_relaxed);
}

void WatchTable::Deleted(int database, std::string_view key) {
  const auto found = watched_.find(KeyName{database, std::string(key)});
  if (found == watched_.end()) return;
  for (Watcher& watcher : found->second) watcher.Became(KeyLife::kAbsent);
}

bool WatchTable::KnownAsExpired(int database, std::string_view key, const WatchMark* mark) const {
  const auto found = watched_.find(KeyName{database, std::string(key)});
  return found != watched_.end() &&
         std::ranges::any_of(found->second, [mark](const Watcher& watcher) {
           return watcher.mark == mark && watcher.life == KeyLife::kExpired;
         });
}

}  // namespace holdfast::keyspace
