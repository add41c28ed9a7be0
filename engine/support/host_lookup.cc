#include "engine/support/host_lookup.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <map>
#include <thread>
#include <utility>

#include "engine/support/mutex.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {

// What the look-ups of one name have found so far.
struct HostKnowledge {
  HostLookup::Addresses addresses;  // They come from the last look-up that succeeded.
  bool deleted = false;             // A name server has said since that the name does not exist.
};

// One call of getaddrinfo. Its thread and the callers that wait for it share the object.
struct HostQuery {
  const std::chrono::steady_clock::time_point started = std::chrono::steady_clock::now();
  Mutex mutex;
  CondVar changed;
  HostKnowledge known HF_GUARDED_BY(mutex);
  bool finished HF_GUARDED_BY(mutex) = false;
  std::string failure HF_GUARDED_BY(mutex);
  std::vector<const std::function<void()>*> listeners HF_GUARDED_BY(mutex);
};

namespace {

// Returns 0 or an error of getaddrinfo.
int AskSystemForHost(const std::string& host, HostLookup::Addresses& addresses) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(host.c_str(), nullptr, &hints, &found); error != 0)
    return error;
  for (const addrinfo* entry = found; entry != nullptr; entry = entry->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (::getnameinfo(entry->ai_addr, entry->ai_addrlen, text.data(), text.size(), nullptr, 0,
                      NI_NUMERICHOST) == 0)
      addresses.emplace_back(text.data());
  }
  ::freeaddrinfo(found);
  return addresses.empty() ? EAI_NODATA : 0;
}

void RunHostQuery(const std::string& host, HostQuery& query) {
  NameThisThread("resolver");
  HostLookup::Addresses addresses;
  const int error = AskSystemForHost(host, addresses);
  const MutexLock lock(query.mutex);
  if (error == 0) {
    query.known = {.addresses = std::move(addresses)};
  } else {
    query.failure = ::gai_strerror(error);
    query.known.deleted |= error == EAI_NONAME || error == EAI_NODATA;
  }
  query.finished = true;
  query.changed.NotifyAll();
  for (const std::function<void()>* listener : query.listeners) (*listener)();
}

// The newest query for each name. It is never destroyed, because a store may be used at exit.
class HostQueries {
 public:
  // A forked child starts afresh, because it has none of the threads, and their locks may be held.
  static HostQueries& OfProcess() {
    static std::atomic<HostQueries*> queries{nullptr};
    HostQueries* current = queries.load();
    if (current != nullptr && current->process_ == ::getpid()) return *current;
    auto fresh = std::make_unique<HostQueries>();
    return queries.compare_exchange_strong(current, fresh.get()) ? *fresh.release() : *current;
  }

  // Returns the running query for the name, or starts one.
  std::shared_ptr<HostQuery> Join(const std::string& host) {
    const MutexLock lock(mutex_);
    if (!newest_.contains(host)) MakeRoom();
    std::shared_ptr<HostQuery>& newest = newest_[host];
    HostKnowledge known;
    if (newest != nullptr) {
      const MutexLock query_lock(newest->mutex);
      if (!newest->finished) return newest;
      known = newest->known;
    }
    const auto query = std::make_shared<HostQuery>();
    newest = query;
    const MutexLock query_lock(query->mutex);
    query->known = std::move(known);
    std::thread thread;
    if (const Status started = StartThread(thread, [host, query] { RunHostQuery(host, *query); })) {
      thread.detach();
    } else {
      query->failure = started.error().message;
      query->finished = true;
    }
    return query;
  }

 private:
  // Clients can name any number of hosts in MIGRATE, so the name that was used longest ago goes.
  void MakeRoom() HF_REQUIRES(mutex_) {
    constexpr size_t kMostNames = 1024;
    if (newest_.size() < kMostNames) return;
    newest_.erase(std::ranges::min_element(
        newest_, {}, [](const auto& entry) { return entry.second->started; }));
  }

  const pid_t process_ = ::getpid();
  Mutex mutex_;
  std::map<std::string, std::shared_ptr<HostQuery>> newest_ HF_GUARDED_BY(mutex_);
};

}  // namespace

HostLookup::HostLookup(const std::string& host, Options options)
    : options_(std::move(options)), query_(HostQueries::OfProcess().Join(host)) {
  const MutexLock lock(query_->mutex);
  if (options_.on_finished) query_->listeners.push_back(&options_.on_finished);
}

HostLookup::~HostLookup() {
  const MutexLock lock(query_->mutex);
  std::erase(query_->listeners, &options_.on_finished);
}

std::chrono::steady_clock::time_point HostLookup::fallback_time() const {
  return query_->started + options_.fallback_after;
}

std::optional<Result<HostLookup::Addresses>> HostLookup::Await(
    std::chrono::milliseconds longest) const {
  const auto deadline = std::chrono::steady_clock::now() + longest;
  HostQuery& query = *query_;
  const MutexLock lock(query.mutex);
  while (true) {
    const auto now = std::chrono::steady_clock::now();
    const bool usable =
        !query.known.addresses.empty() && (!query.known.deleted || options_.accepts_deleted_name);
    if (usable && (query.finished || now >= fallback_time())) return query.known.addresses;
    if (query.finished) return MakeError(ErrorCode::kUnavailable, query.failure);
    if (now >= deadline) return std::nullopt;
    query.changed.WaitUntil(query.mutex, usable ? std::min(deadline, fallback_time()) : deadline);
  }
}

}  // namespace holdfast
