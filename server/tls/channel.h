// The TLS layer of one connection. It decrypts the socket's input and encrypts its output.
//
// OpenSSL reads from the socket itself, a batch of records at a time. Its output is collected here
// and sent with one send(2). This was measured to cost less than letting OpenSSL write, or than
// passing it the input. The connection owns the channel, and its I/O thread uses it. The channel
// does not own the socket, and never blocks. A client's protocol error ends its connection.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/tls/context.h"

namespace holdfast::server::tls {

class Channel {
 public:
  Channel(std::shared_ptr<const Context> context, int fd) : context_(std::move(context)), fd_(fd) {}
  ~Channel();  // says goodbye, as far as the socket takes it
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;

  // Makes this the side that begins the handshake, after sending `preface` in plain text. It is
  // called before Handshake, and needs a context with Settings::dials.
  void BecomeDialler(std::string_view preface);

  enum class Progress { kWaits, kDone, kFailed };
  // When the socket has something, until kDone. Nothing is read or written before.
  Progress Handshake();
  bool open() const { return open_; }
  // Why it failed; empty if the client has gone.
  const std::string& failure() const { return failure_; }

  // As recv(2).
  ssize_t Read(char* room, size_t size);
  // There is more that the socket knows nothing of: it has been read, but did not fit.
  bool HasInput() const { return has_input_ || !early_.empty(); }
  // For a client whose command waits: takes what has come, up to a bound, and keeps it for Read.
  // False: the client has said goodbye, which no event of the socket would tell.
  bool LookAhead();
  bool MayLookAhead() const { return open_ && !ended_ && early_.size() < kMostEarlyBytes; }

  // As sendmsg(2): how many bytes it took. Flush sends them.
  ssize_t Write(std::span<const std::string_view> parts);
  // False: the peer is gone. What the socket does not take stays unsent.
  bool Flush();
  size_t UnsentBytes() const { return encrypted_.size() - sent_; }
  // Gives back what an idle connection does not need.
  void DropRoom() {
    if (UnsentBytes() == 0) std::string().swap(encrypted_);
  }
  // About what it holds in memory.
  size_t HeldBytes() const;

  // Shown and found good.
  bool HasPeerCertificate() const;
  // The common name of that certificate. It is empty if there is none.
  std::string PeerName() const;
  // Why the peer's certificate was rejected. It is empty if it was not.
  std::string CertificateProblem() const;
  // The names in the client's certificate that may be its user, in the order to be tried. The
  // result is null if the client has no certificate, or if certificates do not name users.
  std::optional<std::vector<std::string>> UserNames() const;

  // Somebody else keeps the socket open: no goodbye.
  void LeaveOpen() { says_goodbye_ = false; }

 private:
  static constexpr size_t kMostEarlyBytes = 64 << 10;

  void StartSession();
  ssize_t ReadOn(char* room, size_t size);
  bool Encrypt(std::string_view bytes);

  const std::shared_ptr<const Context> context_;
  const int fd_;
  ssl_st* session_ = nullptr;  // not before the client has sent something
  bool open_ = false;
  bool ended_ = false;  // the client has said goodbye, or something wrong
  bool has_input_ = false;
  bool says_goodbye_ = true;
  std::string failure_;
  std::string early_;  // read by LookAhead
  std::string encrypted_;
  size_t sent_ = 0;  // of these
};

}  // namespace holdfast::server::tls
