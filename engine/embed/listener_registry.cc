#include "engine/embed/listener_registry.h"

#include <fmt/core.h>

#include <utility>

#include "holdfast/check.h"

namespace holdfast {

Result<ListenerRegistry::Resources> ListenerRegistry::Add(std::shared_ptr<Member> member,
                                                          Resources wanted) {
  HF_CHECK(member != nullptr && wanted.threads > 0);
  const MutexLock lock(mutex_);
  if (closed_) return MakeError(ErrorCode::kUnavailable, "the store was closed");
  size_t threads = wanted.threads;
  for (const Entry& entry : entries_) {
    if (wanted.tcp && entry.resources.tcp)
      return MakeError(ErrorCode::kBusy, "the store already has a listener with TCP addresses");
    if (entry.resources.unix_socket) wanted.unix_socket = false;
    threads += entry.resources.threads;
  }
  if (threads > kMaxThreads) {
    return MakeError(
        ErrorCode::kInvalidArgument,
        fmt::format("the listeners of a store can have at most {} threads in all", kMaxThreads));
  }
  entries_.push_back({.member = std::move(member), .resources = wanted});
  return wanted;
}

void ListenerRegistry::Remove(const Member& member) {
  const MutexLock lock(mutex_);
  const size_t removed =
      std::erase_if(entries_, [&](const Entry& entry) { return entry.member.get() == &member; });
  HF_CHECK(removed == 1);
}

Status ListenerRegistry::Close() {
  const MutexLock lock(mutex_);
  if (!entries_.empty())
    return MakeError(ErrorCode::kBusy, "the store is still listening; stop its listeners first");
  closed_ = true;
  return {};
}

void ListenerRegistry::StopAllAndClose() {
  std::vector<Entry> running;
  {
    const MutexLock lock(mutex_);
    closed_ = true;
    running = entries_;
  }
  for (const Entry& entry : running) entry.member->Stop();
}

}  // namespace holdfast
