#include "server/net/poller.h"

#include <sys/epoll.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "holdfast/check.h"

namespace holdfast::server {

Poller::Poller(asio::io_context& context, int wake_fd)
    : descriptor_(context), fd_(::epoll_create1(EPOLL_CLOEXEC)) {
  if (fd_ < 0) throw std::system_error(errno, std::generic_category(), "epoll_create1");
  asio::error_code error;
  descriptor_.assign(fd_, error);
  if (error) {
    ::close(fd_);
    throw std::system_error(error, "epoll_ctl");
  }
  epoll_event event{};
  event.events = EPOLLIN | EPOLLET;
  if (::epoll_ctl(fd_, EPOLL_CTL_ADD, wake_fd, &event) != 0)
    throw std::system_error(errno, std::generic_category(), "epoll_ctl");
}

int Poller::TakeEvents(epoll_event* events, int capacity) const {
  return ::epoll_wait(fd_, events, capacity, 0);
}

bool Poller::Add(Connection& connection) const {
  HF_DCHECK(connection.poll().interest() == PollInterest{});
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.ptr = &connection;
  return ::epoll_ctl(fd_, EPOLL_CTL_ADD, connection.fd(), &event) == 0;
}

void Poller::Remove(const Connection& connection) const {
  ::epoll_ctl(fd_, EPOLL_CTL_DEL, connection.fd(), nullptr);
}

void Poller::Modify(Connection& connection) const {
  const PollInterest& interest = connection.poll().interest();
  epoll_event event{};
  if (interest.requests || interest.tls_close || interest.buffering) event.events |= EPOLLIN;
  if (interest.writable) event.events |= EPOLLOUT;
  // The kernel always reports a hang-up. One report is enough until the parked command has run.
  if (event.events == 0) event.events |= EPOLLET;
  if (interest.disconnect) event.events |= EPOLLRDHUP;
  event.data.ptr = &connection;
  HF_CHECK(::epoll_ctl(fd_, EPOLL_CTL_MOD, connection.fd(), &event) == 0);
}

}  // namespace holdfast::server
