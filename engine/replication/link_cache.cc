#include "engine/replication/link_cache.h"

#include <algorithm>
#include <array>
#include <utility>

namespace holdfast {

std::unique_ptr<commands::Link> LinkCache::Take(const commands::Endpoint& endpoint) {
  const MutexLock lock(mutex_);
  const auto found = std::ranges::find(kept_, endpoint, &Kept::endpoint);
  if (found == kept_.end()) return nullptr;
  std::unique_ptr<commands::Link> link = std::move(found->link);
  kept_.erase(found);
  // An idle connection has nothing to read, unless the other side has closed it.
  std::array<char, 1> byte{};
  const Result<size_t> read = link->Read(byte, {});
  return read && *read == 0 ? std::move(link) : nullptr;
}

void LinkCache::Keep(const commands::Endpoint& endpoint, std::unique_ptr<commands::Link> link,
                     int64_t now_ms) {
  constexpr size_t kMostLinks = 64;
  const MutexLock lock(mutex_);
  if (kept_.size() == kMostLinks) kept_.pop_front();
  kept_.push_back({endpoint, std::move(link), now_ms});
}

void LinkCache::CloseIdle(int64_t now_ms) {
  constexpr int64_t kIdleMs = 10'000;
  const MutexLock lock(mutex_);
  while (!kept_.empty() && now_ms - kept_.front().since_ms > kIdleMs) kept_.pop_front();
}

size_t LinkCache::size() const {
  const MutexLock lock(mutex_);
  return kept_.size();
}

}  // namespace holdfast
