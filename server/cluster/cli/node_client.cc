#include "server/cluster/cli/node_client.h"

#include <fmt/core.h>

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <cstddef>
#include <optional>
#include <utility>

#include "aof/format/request_parser.h"
#include "server/cluster/cli/terminal_text.h"
#include "server/cluster/embed/reply_reader.h"
#include "server/cluster/peers/hello_check.h"
#include "server/net/peer/peer_stream.h"

namespace holdfast::cluster {
namespace {

// The longest reply has all users.
constexpr size_t kLongestNodeReply = size_t{64} << 20;

// Reads one reply, which must be a string or an error.
class StringReplyReader {
 public:
  // Returns nothing while the reply is incomplete.
  std::optional<Result<std::string>> Read(std::string_view bytes) {
    // Other types are refused at once, so that deeply nested arrays are never built.
    if (received_bytes_ == 0 && bytes.find_first_not_of("+-$") == 0) return Invalid();
    received_bytes_ += bytes.size();
    if (received_bytes_ > kLongestNodeReply) return Invalid();
    reader_.Append(bytes);
    Result<std::optional<Reply>> next = reader_.Next();
    if (next && !*next) return std::nullopt;
    if (!next || (*next)->type == Reply::Type::kNull) return Invalid();
    Reply& reply = **next;
    if (reply.type == Reply::Type::kError)
      return MakeError(ErrorCode::kDenied, std::move(reply.text));
    return std::move(reply.text);
  }

 private:
  static Result<std::string> Invalid() {
    return MakeError(ErrorCode::kCorruption, "the node's reply is not valid");
  }

  ReplyReader reader_;
  size_t received_bytes_ = 0;
};

}  // namespace

Result<std::string> AskNode(const std::shared_ptr<const server::tls::Context>& tls,
                            const NodeAddress& node,
                            std::initializer_list<std::string_view> command,
                            std::chrono::milliseconds timeout) {
  return SendToNode(tls, node, command, timeout);
}

Result<std::string> SendToNode(const std::shared_ptr<const server::tls::Context>& tls,
                               const NodeAddress& node, std::span<const std::string_view> command,
                               std::chrono::milliseconds timeout) {
  asio::io_context context;
  const auto keep_running = asio::make_work_guard(context);
  std::string request;
  aof::AppendRequest(request, command);
  StringReplyReader reader;
  std::string failure = "it did not answer in time";
  std::optional<Result<std::string>> reply;
  std::unique_ptr<server::PeerStream> stream;
  server::PeerStream::Callbacks callbacks{.on_open =
                                              [&] {
                                                stream->Write(request);
                                                stream->Flush();
                                              },
                                          .on_data =
                                              [&](std::string_view bytes) {
                                                if (reply) return;
                                                reply = reader.Read(bytes);
                                                if (reply) context.stop();
                                              },
                                          .on_drained = [] {},
                                          .on_closed =
                                              [&](const std::string& reason) {
                                                failure = reason;
                                                context.stop();
                                              }};
  stream = server::PeerStream::Dial(context, tls, node.host, node.peer_port, server::kTwinMark,
                                    std::move(callbacks));
  context.run_for(timeout);
  if (reply) return std::move(*reply);
  return MakeError(ErrorCode::kUnavailable, fmt::format("no reply from the node at {}: {}",
                                                        PeerEndpointText(node), failure));
}

}  // namespace holdfast::cluster
