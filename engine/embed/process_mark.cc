#include "engine/embed/process_mark.h"

#include <sys/mman.h>
#include <unistd.h>

#include <new>

namespace holdfast {
namespace {

// One page is the least that can be mapped, whatever its size.
constexpr size_t kMarkBytes = sizeof(std::atomic<uint32_t>);

}  // namespace

ProcessMark::ProcessMark() : process_id_(getpid()) {
  void* page =
      mmap(nullptr, kMarkBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (page == MAP_FAILED) return;
  if (madvise(page, kMarkBytes, MADV_WIPEONFORK) != 0) {
    munmap(page, kMarkBytes);
    return;
  }
  page_ = new (page) std::atomic<uint32_t>(1);
}

ProcessMark::~ProcessMark() {
  if (page_ != nullptr) munmap(page_, kMarkBytes);
}

bool ProcessMark::AnotherProcess() const { return getpid() != process_id_; }

}  // namespace holdfast
