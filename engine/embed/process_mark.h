// Tells whether this process created the mark or is a forked child. A child has a copy of the
// memory but not the threads, so any lock may stay locked forever. Any thread may call it.
#pragma once

#include <atomic>
#include <cstdint>

namespace holdfast {

class ProcessMark {
 public:
  ProcessMark();
  ~ProcessMark();
  ProcessMark(const ProcessMark&) = delete;
  ProcessMark& operator=(const ProcessMark&) = delete;

  // One load, where the kernel can empty a page for the child (Linux 4.14).
  bool InForkedChild() const {
    if (page_ == nullptr) [[unlikely]]
      return AnotherProcess();
    return page_->load(std::memory_order_relaxed) == 0;
  }

 private:
  bool AnotherProcess() const;

  std::atomic<uint32_t>* page_ = nullptr;
  const int64_t process_id_;
};

}  // namespace holdfast
