#include "server/net/forward/twin.h"

#include <optional>
#include <utility>

#include "engine/support/printable.h"
#include "holdfast/check.h"
#include "server/net/peer/tunnel_client.h"

namespace holdfast::server {

void Twin::Dial(asio::io_context& context, std::shared_ptr<const tls::Context> tls,
                const TwinOpening& opening) {
  HF_CHECK(stream_ == nullptr);
  stream_ = PeerStream::Dial(context, std::move(tls), leader_.address.host,
                             leader_.address.peer_port, kTwinMark, StreamCallbacks());
  SendOpening(opening);
}

void Twin::OpenIn(std::shared_ptr<Tunnel> tunnel, const TwinOpening& opening) {
  HF_CHECK(stream_ == nullptr);
  stream_ = OpenTunnelledStream(std::move(tunnel), StreamCallbacks());
  SendOpening(opening);
}

PeerStream::Callbacks Twin::StreamCallbacks() {
  return {.on_open = [this] { stream_->Flush(); },
          .on_data = [this](std::string_view bytes) { OnData(bytes); },
          .on_drained = [] {},
          .on_closed = [this](const std::string& reason) { listener_.OnBroken(reason); }};
}

void Twin::SendOpening(const TwinOpening& opening) {
  std::string request;
  AppendTwinOpening(request, opening);
  stream_->Write(request);
}

void Twin::SendSettings(const TwinPreamble& preamble) {
  HF_CHECK(open_);
  std::string request;
  AppendTwinPreamble(request, preamble);
  stream_->Write(request);
  stream_->Flush();
}

void Twin::SendBatch(const TwinPreamble& preamble, std::string requests) {
  constexpr size_t kMostCopiedBytes = 64 << 10;
  HF_CHECK(open_);
  std::string framing;
  AppendTwinPreamble(framing, preamble);
  stream_->Write(framing);
  if (requests.size() <= kMostCopiedBytes) {
    stream_->Write(requests);
  } else {
    const auto owner = std::make_shared<const std::string>(std::move(requests));
    stream_->WriteShared(*owner, owner);
  }
  framing.clear();
  AppendTwinEnd(framing);
  stream_->Write(framing);
  stream_->Flush();
}

void Twin::OnData(std::string_view bytes) {
  const std::shared_ptr<ReplyScanner> scanner = scanner_;
  scanner->Append(bytes);
  while (scanner.use_count() > 1) {
    std::string_view frame;
    const ReplyScanner::Found found = scanner->Next(frame);
    if (found == ReplyScanner::Found::kNothing)
      return listener_.OnInputHandled(scanner->pending_bytes());
    if (found == ReplyScanner::Found::kMalformed)
      return listener_.OnBroken("the leader has sent a malformed reply");
    Dispatch(found, frame);
  }
}

void Twin::Dispatch(ReplyScanner::Found found, std::string_view frame) {
  if (found != ReplyScanner::Found::kNotice) {
    // Before the greeting, a reply can only be the refusal of the opening.
    if (!open_)
      return listener_.OnBroken("the connection was refused: " +
                                PrintableExcerpt(frame.substr(0, frame.find('\r'))));
    return listener_.OnFrame(frame, found == ReplyScanner::Found::kPush);
  }
  const std::optional<TwinNotice> notice = DecodeTwinNotice(frame);
  if (!notice || (notice->kind == TwinNotice::Kind::kGreeting) == open_)
    return listener_.OnBroken("the leader has sent an unexpected notice");
  open_ = true;
  listener_.OnNotice(*notice);
}

}  // namespace holdfast::server
