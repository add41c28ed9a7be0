// One thread's share of LogHandle::running_writers. A thread counts from the moment at which it
// finds that it may write, until it has appended and flushed its changes. One thread uses it.
#pragma once

#include <utility>

#include "engine/core/core.h"

namespace holdfast {

class WriterCount {
 public:
  explicit WriterCount(Core& core) : core_(core) {}
  ~WriterCount() { End(); }
  WriterCount(const WriterCount&) = delete;
  WriterCount& operator=(const WriterCount&) = delete;

  // Returns true if the thread has just been counted. It must then check again that it may write,
  // because whoever has stopped the writes may have seen the count without it.
  bool Begin() {
    if (!core_.log().feeds_replicas()) [[likely]]
      return false;
    if (counted_ || core_.write_verdict().HasPrimary()) return false;
    counted_ = true;
    core_.log().running_writers().fetch_add(1);
    return true;
  }
  void End() {
    if (std::exchange(counted_, false)) core_.log().running_writers().fetch_sub(1);
  }

 private:
  Core& core_;
  bool counted_ = false;
};

}  // namespace holdfast
