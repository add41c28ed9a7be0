// A disk of limited capacity. A file can grow only into the space that other files leave free, but
// existing bytes can always be overwritten. Any thread may use it.
#pragma once

#include <algorithm>
#include <atomic>
#include <string>

#include "tests/unit/aof/log_fixture.h"

namespace holdfast::aof {

class SmallDisk final : public DiskWrapper {
 public:
  SmallDisk(sim::SimulatedFileSystem& disk, uint64_t capacity)
      : DiskWrapper(disk), disk_(disk), capacity_(capacity) {}
  void set_capacity(uint64_t capacity) { capacity_ = capacity; }
  // Without this call the disk lacks File::Allocate.
  void SupportAllocation() { allocates_ = true; }
  uint64_t Used() const {
    uint64_t used = 0;
    for (const std::string& path : disk_.Paths())
      if (const auto contents = disk_.Contents(path)) used += contents->size();
    return used;
  }
  Result<uint64_t> FreeBytes(const std::string&) override {
    const uint64_t used = Used();
    return capacity_ - std::min<uint64_t>(used, capacity_);
  }

 protected:
  Status BeforeWrite(File& file, uint64_t end) override {
    const uint64_t size = HF_TRY(file.Size());
    if (end <= size || Used() + (end - size) <= capacity_) return {};
    return MakeError(ErrorCode::kNoSpace, "No space left on device");
  }
  // Like ext4, it keeps the part that fits when it fails.
  Status Allocate(File& file, uint64_t offset, uint64_t bytes) override {
    if (!allocates_) return DiskWrapper::Allocate(file, offset, bytes);
    const uint64_t size = HF_TRY(file.Size());
    const uint64_t end = std::min(offset + bytes, size + HF_TRY(FreeBytes({})));
    if (end > size) HF_TRY_STATUS(file.Truncate(end));
    return BeforeWrite(file, offset + bytes);
  }

 private:
  sim::SimulatedFileSystem& disk_;
  std::atomic<uint64_t> capacity_;
  std::atomic<bool> allocates_{false};
};

}  // namespace holdfast::aof
