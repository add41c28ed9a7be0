#include "server/net/peer/tunnel_socket.h"

#include <cerrno>

#include "server/net/peer/tunnel.h"

namespace holdfast::server {

TunnelSocket::TunnelSocket(std::shared_ptr<Tunnel> tunnel, uint64_t twin, int tunnel_fd)
    : tunnel_(std::move(tunnel)), twin_(twin), tunnel_fd_(tunnel_fd) {
  tunnel_->Accept(twin_, *this);
}

TunnelSocket::~TunnelSocket() { tunnel_->Close(twin_); }

std::ptrdiff_t TunnelSocket::Read(char* room, size_t size) {
  constexpr size_t kKeptBytes = 1 << 10;
  if (input_.empty()) {
    errno = EAGAIN;
    return -1;
  }
  const size_t taken = input_.copy(room, size, read_);
  read_ += taken;
  if (read_ == input_.size()) {
    input_.clear();
    read_ = 0;
    if (input_.capacity() > kKeptBytes) std::string().swap(input_);
  }
  tunnel_->Consume(twin_, taken);
  return static_cast<std::ptrdiff_t>(taken);
}

std::ptrdiff_t TunnelSocket::Write(std::span<const std::string_view> parts) {
  const uint64_t room = tunnel_->Room(twin_);
  if (room == 0) {
    errno = EAGAIN;
    return -1;
  }
  uint64_t written = 0;
  for (const std::string_view part : parts) {
    const std::string_view taken = part.substr(0, room - written);
    tunnel_->Write(twin_, taken);
    written += taken.size();
    if (written == room) break;
  }
  return static_cast<std::ptrdiff_t>(written);
}

void TunnelSocket::OnData(std::string_view bytes) {
  input_.erase(0, std::exchange(read_, 0));
  input_.append(bytes);
  handler_(Event::kReadable);
}

void TunnelSocket::OnEnded(const std::string& /*reason*/) {
  const Handler handler = std::move(handler_);
  handler(Event::kEnded);
}

}  // namespace holdfast::server
