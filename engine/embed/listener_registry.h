// The listeners of one embedded store. It keeps the store open while there are any, and gives the
// TCP addresses and the unix socket to one of them at a time. The Db and its listeners share it, so
// they can be destroyed in any order. Any thread may use it, but not in a forked child.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "engine/support/mutex.h"
#include "holdfast/result.h"

namespace holdfast {

class Db;

class ListenerRegistry {
 public:
  // Each I/O thread takes one of the log's slots, which sessions and background threads need too.
  static constexpr size_t kMaxThreads = 128;

  class Member {
   public:
    virtual ~Member() = default;
    // When this returns, the listener has removed itself and does not use the store any more.
    virtual void Stop() = 0;
  };
  struct Resources {
    bool tcp = false;
    bool unix_socket = false;
    size_t threads = 0;
  };

  // Returns what the listener may use: all that it wants, except a unix socket that another has.
  Result<Resources> Add(std::shared_ptr<Member> member, Resources wanted) HF_EXCLUDES(mutex_);
  void Remove(const Member& member) HF_EXCLUDES(mutex_);
  // After either of these has succeeded, Add fails. Close fails with kBusy if there is a listener.
  Status Close() HF_EXCLUDES(mutex_);
  void StopAllAndClose() HF_EXCLUDES(mutex_);

 private:
  struct Entry {
    std::shared_ptr<Member> member;
    Resources resources;
  };

  Mutex mutex_;
  std::vector<Entry> entries_ HF_GUARDED_BY(mutex_);
  bool closed_ HF_GUARDED_BY(mutex_) = false;
};

// Fails if `db` does not come from Db::Open, is closed, or belongs to the parent of this process.
Result<std::shared_ptr<ListenerRegistry>> ListenersOf(Db& db);

}  // namespace holdfast
