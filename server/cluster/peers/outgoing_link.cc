#include "server/cluster/peers/outgoing_link.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "server/cluster/peers/hello_check.h"

namespace holdfast::cluster {
namespace {

constexpr std::chrono::milliseconds kLongestRedialBackoff{250};
constexpr std::chrono::milliseconds kBackoffAfterRefusal{1000};
constexpr std::chrono::milliseconds kStuckDialAge{200};
constexpr std::chrono::seconds kHelloAnswerTimeout{5};
// The backoff keeps growing while links end sooner than this.
constexpr std::chrono::seconds kStableLinkAge{1};
constexpr uint64_t kMostEarlyMessageBytes = 64 << 10;

class StreamOutput final : public WireOutput {
 public:
  explicit StreamOutput(server::PeerStream& stream) : stream_(stream) {}
  void Write(std::string_view bytes) override { stream_.Write(bytes); }
  void WriteShared(std::string_view bytes, std::shared_ptr<const void> owner) override {
    stream_.WriteShared(bytes, std::move(owner));
  }

 private:
  server::PeerStream& stream_;
};

}  // namespace

OutgoingLink::OutgoingLink(asio::io_context& context, const MeshOptions& options, Owner& owner,
                           NodeAddress address, NodeId expected)
    : context_(context),
      options_(options),
      owner_(owner),
      address_(std::move(address)),
      expected_(expected),
      alarm_(context) {
  Dial();
}

void OutgoingLink::DialNow(const NodeAddress& address) {
  const bool moved = address.host != address_.host || address.peer_port != address_.peer_port;
  address_ = address;
  if (!connected()) backoff_ = kLeastBackoff;
  // The peer would take the end of an open link for the death of this node.
  if (stream_ != nullptr && stream_->open()) return;
  if (moved || state_ != State::kDialling ||
      std::chrono::steady_clock::now() - state_since_ > kStuckDialAge)
    Dial();
}

void OutgoingLink::InquireAgain() {
  if (state_ != State::kResting) return;
  state_ = State::kBackingOff;
  alarm_.Set(kLongestRedialBackoff, [this] { Dial(); });
}

void OutgoingLink::Send(const Message& message) {
  if (connected()) {
    StreamOutput output(*stream_);
    EncodeMessage(message, output);
  } else if (state_ == State::kDialling &&
             early_.size() + EncodedBytes(message) <= kMostEarlyMessageBytes) {
    early_ += EncodeMessage(message);
  }
}

void OutgoingLink::Flush() {
  if (connected()) stream_->Flush();
}

void OutgoingLink::Dial() {
  alarm_.Cancel();
  state_ = State::kDialling;
  state_since_ = std::chrono::steady_clock::now();
  decoder_ = {};
  stream_ = server::PeerStream::Dial(context_, options_.tls(), address_.host, address_.peer_port,
                                     server::kRaftMark,
                                     {.on_open = [this] { SendHello(); },
                                      .on_data = [this](std::string_view bytes) { OnData(bytes); },
                                      .on_drained =
                                          [this] {
                                            if (connected()) owner_.OnDrained(*this);
                                          },
                                      .on_closed =
                                          [this](const std::string& reason) {
                                            Fail(reason, reason.starts_with(server::kTlsFailure));
                                          }});
}

void OutgoingLink::SendHello() {
  Greeting greeting{.hello = options_.hello(), .receiver = expected_};
  if (expected_ == 0) greeting.hello.cluster_id = 0;
  stream_->Write(EncodeGreeting(greeting));
  stream_->Flush();
  alarm_.Set(kHelloAnswerTimeout, [this] { Fail("the hello was not answered in time", false); });
}

void OutgoingLink::OnData(std::string_view bytes) {
  constexpr char kTooMuch[] = "the peer has sent more than its hello";
  if (connected()) return Fail(kTooMuch, false);
  const auto next = decoder_.Next(bytes);
  if (!next) return Fail(next.error().message, true);
  if (!next->has_value()) return;
  const auto& answer = std::get<Greeting>(**next);
  if (const std::string reason = CheckAnswer(answer); !reason.empty()) return Fail(reason, true);
  if (!bytes.empty()) return Fail(kTooMuch, false);
  OnAccepted(answer.hello);
}

std::string OutgoingLink::CheckAnswer(const Greeting& answer) const {
  const Hello own = options_.hello();
  const Hello& peer = answer.hello;
  // A node may find itself among its seeds.
  if (expected_ == 0 && own.cluster_id != 0 && peer.id == own.id && peer.address == own.address)
    return {};
  if (!answer.refusal.empty()) return answer.refusal;
  if (peer.cluster_id == 0) return fmt::format("node {} is in no cluster", NodeIdText(peer.id));
  if (std::string reason = CheckHello(own, peer, stream_->PeerName()); !reason.empty())
    return reason;
  return CheckReceiver(expected_, peer.id);
}

void OutgoingLink::OnAccepted(const Hello& peer) {
  alarm_.Cancel();
  refusal_.clear();
  state_since_ = std::chrono::steady_clock::now();
  if (expected_ == 0) {
    state_ = State::kResting;
    stream_.reset();
  } else {
    state_ = State::kConnected;
    stream_->Write(std::exchange(early_, {}));
    stream_->Flush();
  }
  owner_.OnAnswered(*this, peer);
}

void OutgoingLink::Fail(const std::string& reason, bool refused) {
  if (connected() && std::chrono::steady_clock::now() - state_since_ >= kStableLinkAge)
    backoff_ = kLeastBackoff;
  state_ = State::kBackingOff;
  stream_.reset();
  early_.clear();
  refusal_ = refused ? reason : std::string();
  alarm_.Set(refused ? kBackoffAfterRefusal : backoff_, [this] { Dial(); });
  backoff_ = std::min(2 * backoff_, kLongestRedialBackoff);
  owner_.OnFailed(*this, reason);
}

}  // namespace holdfast::cluster
