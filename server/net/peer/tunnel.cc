#include "server/net/peer/tunnel.h"

#include <algorithm>
#include <array>
#include <asio/post.hpp>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::server {
namespace {

// No frame of a twin is added while the connection has this much to send. A short reply therefore
// does not wait behind all the long ones of other twins.
constexpr uint64_t kMostTunnelQueueBytes = 256 << 10;
constexpr uint64_t kLeastTunnelCreditBytes = kTunnelWindowBytes / 4;

}  // namespace

// The stream makes no callback after it has been destroyed, so its callbacks may use `this`.
Tunnel::Tunnel(asio::io_context& context, const Connect& connect, Callbacks callbacks)
    : context_(context), callbacks_(std::move(callbacks)) {
  stream_ = connect({.on_open =
                         [this] {
                           has_opened_ = true;
                           Flush();
                         },
                     .on_data = [this](std::string_view bytes) { OnData(bytes); },
                     .on_drained = [this] { Flush(); },
                     .on_closed = [this](const std::string& reason) { Fail(reason); }});
}

bool Tunnel::HasOutput() const {
  return stream_ != nullptr && (!senders_.empty() || stream_->QueuedBytes() > 0);
}

Tunnel::TwinState* Tunnel::Find(uint64_t twin) {
  const auto found = twins_.find(twin);
  return found == twins_.end() ? nullptr : &found->second;
}

uint64_t Tunnel::Open(TunnelListener& listener) {
  HF_CHECK(dials() && stream_ != nullptr);
  TwinState& state = twins_[++newest_twin_];
  state.listener = &listener;
  Schedule(newest_twin_, state);
  return newest_twin_;
}

void Tunnel::Accept(uint64_t twin, TunnelListener& listener) {
  HF_CHECK(!dials() && twin == newest_twin_ && !twins_.contains(twin));
  TwinState& state = twins_[twin];
  state.listener = &listener;
  state.known_to_peer = true;
}

void Tunnel::Close(uint64_t twin) {
  TwinState* state = Find(twin);
  if (state == nullptr) return;
  if (!state->known_to_peer) {
    twins_.erase(twin);
    return;
  }
  state->listener = nullptr;
  if (dials()) state->output.Drop(state->output.size());
  Schedule(twin, *state);
}

void Tunnel::Write(uint64_t twin, std::string_view bytes) {
  TwinState* state = Find(twin);
  if (state == nullptr) return;
  state->output.Append(bytes);
  Schedule(twin, *state);
}

void Tunnel::WriteShared(uint64_t twin, std::string_view bytes, std::shared_ptr<const void> owner) {
  TwinState* state = Find(twin);
  if (state == nullptr) return;
  state->output.AppendShared(bytes, std::move(owner));
  Schedule(twin, *state);
}

uint64_t Tunnel::QueuedBytes(uint64_t twin) const {
  const auto found = twins_.find(twin);
  return found == twins_.end() ? 0 : found->second.output.size();
}

uint64_t Tunnel::Room(uint64_t twin) const {
  const auto found = twins_.find(twin);
  if (found == twins_.end()) return 0;
  const TwinState& state = found->second;
  return state.credit - std::min(state.credit, state.output.size());
}

void Tunnel::Consume(uint64_t twin, size_t bytes) {
  TwinState* state = Find(twin);
  if (state == nullptr || stream_ == nullptr) return;
  state->consumed += bytes;
  HF_DCHECK(state->consumed + state->peer_credit <= kTunnelWindowBytes);
  if (state->consumed < kLeastTunnelCreditBytes) return;
  const auto credit = static_cast<uint32_t>(std::exchange(state->consumed, 0));
  state->peer_credit += credit;
  Send({.twin = twin, .kind = TunnelFrame::Kind::kCredit, .credit = credit});
  FlushSoon();
}

void Tunnel::Schedule(uint64_t twin, TwinState& state) {
  if (std::exchange(state.scheduled, true)) return;
  senders_.push_back(twin);
  FlushSoon();
}

void Tunnel::FlushSoon() {
  if (std::exchange(flush_posted_, true)) return;
  asio::post(context_, [weak = weak_from_this()] {
    const std::shared_ptr<Tunnel> self = weak.lock();
    if (self == nullptr) return;
    self->flush_posted_ = false;
    self->Flush();
  });
}

void Tunnel::Flush() {
  if (stream_ == nullptr || !has_opened_) return;
  while (!senders_.empty() && stream_->QueuedBytes() < kMostTunnelQueueBytes) {
    const uint64_t twin = senders_.front();
    senders_.pop_front();
    SendNextFrame(twin);
  }
  stream_->Flush();
  // If the socket is full, on_drained continues instead.
  if (!senders_.empty() && stream_->QueuedBytes() == 0) FlushSoon();
}

void Tunnel::SendNextFrame(uint64_t twin) {
  using Kind = TunnelFrame::Kind;
  TwinState* state = Find(twin);
  if (state == nullptr) return;
  state->scheduled = false;
  if (!std::exchange(state->known_to_peer, true)) Send({.twin = twin, .kind = Kind::kOpen});
  if (state->output.size() > 0 && state->credit > 0) {
    std::array<std::string_view, 1> piece;
    const std::string_view data = state->output.Front(piece).front().substr(
        0, std::min<uint64_t>(state->credit, kMostTunnelDataBytes));
    Send({.twin = twin, .kind = Kind::kData, .data = data});
    state->credit -= data.size();
    state->output.Drop(data.size());
  }
  if (state->output.size() > 0) {
    if (state->credit > 0) Schedule(twin, *state);
  } else if (state->listener == nullptr) {
    Send({.twin = twin, .kind = Kind::kClose});
    twins_.erase(twin);
  }
}

void Tunnel::Send(const TunnelFrame& frame) {
  stream_->Write(EncodeTunnelFrameStart(frame));
  stream_->Write(frame.data);
}

void Tunnel::OnData(std::string_view bytes) {
  const std::shared_ptr<Tunnel> self = shared_from_this();
  TunnelFrame frame;
  while (true) {
    const TunnelFrameParser::Found found = parser_.Next(bytes, frame);
    if (found == TunnelFrameParser::Found::kNothing) return;
    if (found == TunnelFrameParser::Found::kMalformed || !Handle(frame))
      return Fail(std::string(kInvalidTunnelFrame));
  }
}

// Returns false if the frame breaks the protocol.
bool Tunnel::Handle(const TunnelFrame& frame) {
  using Kind = TunnelFrame::Kind;
  if (frame.kind == Kind::kOpen) {
    if (dials() || frame.twin <= newest_twin_) return false;
    newest_twin_ = frame.twin;
    callbacks_.on_twin(*this, frame.twin);
    return true;
  }
  TwinState* state = Find(frame.twin);
  // The peer may have sent the frame before it learned that this end had closed the twin.
  if (state == nullptr) return frame.twin <= newest_twin_;
  if (!state->known_to_peer) return false;
  if (frame.kind == Kind::kData) {
    if (frame.data.size() > state->peer_credit) return false;
    state->peer_credit -= frame.data.size();
    if (state->listener != nullptr) state->listener->OnData(frame.data);
  } else if (frame.kind == Kind::kCredit) {
    state->credit += frame.credit;
    if (state->credit > kTunnelWindowBytes) return false;
    if (state->output.size() > 0) Schedule(frame.twin, *state);
    if (state->listener != nullptr) state->listener->OnCredit();
  } else {
    End(frame.twin, "the peer has closed the connection");
  }
  return true;
}

void Tunnel::End(uint64_t twin, const std::string& reason) {
  TunnelListener* listener = twins_.at(twin).listener;
  twins_.erase(twin);
  if (listener != nullptr) listener->OnEnded(reason);
}

void Tunnel::Fail(const std::string& reason) {
  const std::shared_ptr<Tunnel> self = shared_from_this();
  stream_.reset();
  while (!twins_.empty()) End(twins_.begin()->first, reason);
  senders_.clear();
  if (callbacks_.on_closed) callbacks_.on_closed(*this, reason);
}

}  // namespace holdfast::server
