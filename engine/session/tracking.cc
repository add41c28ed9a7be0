#include "engine/session/tracking.h"

#include "engine/session/session.h"
#include "holdfast/check.h"

namespace holdfast::commands {

void BroadcastPrefixes::Add(std::string_view prefix, uint64_t client) {
  const std::lock_guard lock(mutex_);
  prefixes_[std::string(prefix)].push_back(client);
  count_.store(prefixes_.size(), std::memory_order_relaxed);
}

void BroadcastPrefixes::Remove(std::string_view prefix, uint64_t client) {
  const std::lock_guard lock(mutex_);
  const auto found = prefixes_.find(prefix);
  HF_CHECK(found != prefixes_.end());
  HF_CHECK(std::erase(found->second, client) == 1);
  if (found->second.empty()) prefixes_.erase(found);
  count_.store(prefixes_.size(), std::memory_order_relaxed);
}

uint8_t TrackingFlags(const Session& session) {
  return session.shared.tracking.load(std::memory_order_relaxed);
}

bool RemembersKeys(const Session& session) {
  const uint8_t flags = TrackingFlags(session);
  if ((flags & (kTracks | kBroadcast)) != kTracks) return false;
  if ((flags & kOptIn) != 0) return session.caching_given;
  return (flags & kOptOut) == 0 || !session.caching_given;
}

void EndCaching(Session& session, const CommandEntry* ran) {
  const bool of_client = ran != nullptr && ran->spec->name.starts_with("client|");
  if (!session.transaction.open && !of_client) session.caching_given = false;
}

}  // namespace holdfast::commands
