// The bytes of a replication stream that have arrived and have not been routed yet. They are kept
// in a series of temporary files, so the disk space of routed bytes is freed. One thread pushes,
// and another one pops. Errors are those of the files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string_view>

#include "engine/support/mutex.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"
#include "server/cluster/import/scratch_space.h"

namespace holdfast::cluster {

class StreamQueue {
 public:
  explicit StreamQueue(const ScratchSpace& scratch) : scratch_(scratch) {}

  Status Push(std::string_view bytes) HF_EXCLUDES(mutex_);
  // Returns 0 if the queue is empty.
  Result<size_t> Pop(std::span<char> room) HF_EXCLUDES(mutex_);
  uint64_t size() const HF_EXCLUDES(mutex_);

 private:
  struct Segment {
    std::unique_ptr<File> file;
    uint64_t written = 0;
    uint64_t read = 0;
  };

  const ScratchSpace& scratch_;
  mutable Mutex mutex_;
  std::deque<Segment> segments_ HF_GUARDED_BY(mutex_);
  uint64_t size_ HF_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast::cluster
