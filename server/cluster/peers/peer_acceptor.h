// Listens on the port for peers, and reads the byte that says what each new connection is for.
// Sockets that have not sent it are limited in number and time. The thread that runs the context
// uses this class, and the context may keep running after it is destroyed.
#pragma once

#include <asio/io_context.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "holdfast/logger.h"
#include "holdfast/result.h"

namespace holdfast::server {
class Listener;
}  // namespace holdfast::server

namespace holdfast::cluster {

class PeerAcceptor {
 public:
  // It takes ownership of the socket, which is nonblocking.
  using Marked = std::function<void(char mark, int fd, std::string peer_address)>;

  PeerAcceptor(asio::io_context& context, Logger& logger, Marked marked);
  ~PeerAcceptor();
  PeerAcceptor(const PeerAcceptor&) = delete;
  PeerAcceptor& operator=(const PeerAcceptor&) = delete;

  Status Listen(const std::vector<std::string>& bind, uint16_t port);

 private:
  struct Unmarked;

  void OnSocket(int fd, std::string peer_address);
  void AwaitMark(uint64_t number, const std::shared_ptr<Unmarked>& socket);
  void OnReadable(uint64_t number, const std::shared_ptr<Unmarked>& socket);

  asio::io_context& context_;
  const Marked marked_;
  std::shared_ptr<server::Listener> listener_;
  std::map<uint64_t, std::shared_ptr<Unmarked>> unmarked_;  // The oldest comes first.
  uint64_t next_number_ = 0;
};

}  // namespace holdfast::cluster
