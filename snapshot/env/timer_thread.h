// RocksDB keeps one thread for all databases of the process, its timer. fork() leaves it behind,
// and two things in the child would wait for ever: for its lock, if it had that at the moment of
// the fork, whoever opens a database; and for its end, at exit(), RocksDB's own exit handler. So a
// fork waits until the thread sleeps, which takes microseconds. And a child that ends by exit()
// while a database was open writes what its streams hold and is gone before that handler; those
// that were registered before the first database was opened would come later still.
//
// One for each open database, owned by it. Any thread. Private to snapshot/.
#pragma once

#include <rocksdb/status.h>

#include <functional>

namespace holdfast::snapshot {

class TimerThread {
 public:
  TimerThread() = default;
  ~TimerThread();
  TimerThread(const TimerThread&) = delete;
  TimerThread& operator=(const TimerThread&) = delete;

  // Once. `open` calls rocksdb::DB::Open.
  rocksdb::Status Open(const std::function<rocksdb::Status()>& open);

  // What the thread is called: "hf-" and this.
  static constexpr const char* kName = "cold-timer";

 private:
  bool open_ = false;
};

}  // namespace holdfast::snapshot
