// The follower's end of the connection to one twin. It opens the twin, and sorts its output into
// frames for the client and notices. A LeaderLink or the LeaderProbe owns it, and one I/O thread
// uses it.
#pragma once

#include <asio/io_context.hpp>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "engine/commands/cluster_node.h"
#include "server/net/forward/reply_scanner.h"
#include "server/net/forward/twin_protocol.h"
#include "server/net/peer/peer_stream.h"

namespace holdfast::server {

class Tunnel;

inline constexpr std::string_view kTwinTimedOut = "the connection was not opened in time";

class Twin {
 public:
  // These methods are called from Asio handlers, never inside a call to the twin. Each of them may
  // destroy the twin.
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void OnFrame(std::string_view frame, bool is_push) = 0;
    virtual void OnNotice(const TwinNotice& notice) = 0;
    // All input has been handled, except for `pending_bytes` of an incomplete frame.
    virtual void OnInputHandled(size_t pending_bytes) = 0;
    // The connection could not be made, has ended, or has carried something malformed.
    virtual void OnBroken(std::string_view reason) = 0;
  };

  Twin(commands::LeaderView leader, Listener& listener)
      : listener_(listener), leader_(std::move(leader)) {}
  Twin(const Twin&) = delete;
  Twin& operator=(const Twin&) = delete;

  // One of these two is called once. The first makes a connection for this twin alone.
  void Dial(asio::io_context& context, std::shared_ptr<const tls::Context> tls,
            const TwinOpening& opening);
  void OpenIn(std::shared_ptr<Tunnel> tunnel, const TwinOpening& opening);
  // Whether the twin has sent its greeting. Nothing may be sent before that.
  bool open() const { return open_; }
  // Whether it was opened for this leader and term.
  bool IsOn(const commands::LeaderView& leader) const {
    return leader.id == leader_.id && leader.term == leader_.term;
  }
  void SendSettings(const TwinPreamble& preamble);
  void SendBatch(const TwinPreamble& preamble, std::string requests);
  // While reading is paused, the twin's output stays on the leader, except for what is under way.
  void SetReadingPaused(bool paused) { stream_->SetReadingPaused(paused); }
  // OnInputHandled may call this. OnFrame then gets only the rest of the reply.
  std::string_view TakePartOfReply() { return scanner_->TakePartOfReply(); }

 private:
  PeerStream::Callbacks StreamCallbacks();
  void SendOpening(const TwinOpening& opening);
  void OnData(std::string_view bytes);
  void Dispatch(ReplyScanner::Found found, std::string_view frame);

  Listener& listener_;
  const commands::LeaderView leader_;
  bool open_ = false;
  // OnData shares the scanner, and learns from its use count that the twin has been destroyed.
  const std::shared_ptr<ReplyScanner> scanner_ = std::make_shared<ReplyScanner>();
  std::unique_ptr<PeerStream> stream_;
};

}  // namespace holdfast::server
