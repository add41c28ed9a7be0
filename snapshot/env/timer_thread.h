// Makes fork() safe for the timer thread that RocksDB shares among all databases of the process. A
// forked child lacks that thread, so it could hang in two ways. If the thread held its lock at the
// moment of the fork, opening a database would wait for that lock. And at exit(), RocksDB's exit
// handler would wait for the thread to end.
//
// So a fork waits until the thread sleeps, which takes microseconds. If a database was open at the
// fork, a child that calls exit() flushes its streams and ends before RocksDB's handler runs. This
// also skips the handlers that were registered before the first database was opened, because they
// would run even later.
//
// Each open database owns one object. Any thread may use it. It is private to snapshot/.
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
