#include "engine/execution/stages/overdue_waiters.h"

namespace holdfast {

void OverdueWaiters::Add(uint64_t ticket, std::shared_ptr<DeferredCommand> waiter,
                         std::span<const keyspace::KeyHandle> keys) {
  const std::lock_guard lock(mutex_);
  const auto [place, added] = by_ticket_.try_emplace(ticket);
  if (!added) return;
  place->second.waiter = std::move(waiter);
  for (const keyspace::KeyHandle& key : keys) {
    place->second.hashes.push_back(key.ref.hash);
    hashes_and_tickets_.emplace(key.ref.hash, ticket);
    filter_[key.ref.hash % kFilterSize].fetch_add(1, std::memory_order_relaxed);
  }
  count_.store(by_ticket_.size(), std::memory_order_relaxed);
}

void OverdueWaiters::Remove(uint64_t ticket) {
  if (!Any()) [[likely]]
    return;
  const std::lock_guard lock(mutex_);
  const auto found = by_ticket_.find(ticket);
  if (found == by_ticket_.end()) return;
  for (const uint64_t hash : found->second.hashes) {
    hashes_and_tickets_.erase({hash, ticket});
    filter_[hash % kFilterSize].fetch_sub(1, std::memory_order_relaxed);
  }
  by_ticket_.erase(found);
  count_.store(by_ticket_.size(), std::memory_order_relaxed);
}

std::shared_ptr<DeferredCommand> OverdueWaiters::Using(
    std::span<const keyspace::KeyHandle> keys) const {
  for (const keyspace::KeyHandle& key : keys) {
    if (filter_[key.ref.hash % kFilterSize].load(std::memory_order_relaxed) == 0) continue;
    const std::lock_guard lock(mutex_);
    const auto first = hashes_and_tickets_.lower_bound({key.ref.hash, 0});
    if (first != hashes_and_tickets_.end() && first->first == key.ref.hash)
      return by_ticket_.at(first->second).waiter;
  }
  return nullptr;
}

std::vector<std::shared_ptr<DeferredCommand>> OverdueWaiters::All() const {
  std::vector<std::shared_ptr<DeferredCommand>> all;
  const std::lock_guard lock(mutex_);
  all.reserve(by_ticket_.size());
  for (const auto& [ticket, overdue] : by_ticket_) all.push_back(overdue.waiter);
  return all;
}

}  // namespace holdfast
