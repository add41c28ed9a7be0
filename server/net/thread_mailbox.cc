#include "server/net/thread_mailbox.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "holdfast/check.h"

namespace holdfast::server {

ThreadMailbox::ThreadMailbox() : fd_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  if (fd_ < 0) throw std::system_error(errno, std::generic_category(), "eventfd");
}

ThreadMailbox::~ThreadMailbox() { ::close(fd_); }

void ThreadMailbox::Wake() { HF_CHECK(::eventfd_write(fd_, 1) == 0); }

}  // namespace holdfast::server
