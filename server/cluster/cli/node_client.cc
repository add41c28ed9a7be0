#include "server/cluster/cli/node_client.h"

#include <fmt/core.h>

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <charconv>
#include <cstddef>
#include <optional>
#include <utility>

#include "server/cluster/cli/terminal_text.h"
#include "server/cluster/peers/hello_check.h"
#include "server/net/forward/peer_stream.h"

namespace holdfast::cluster {
namespace {

constexpr size_t kLongestNodeReply = size_t{1} << 20;

std::string EncodeNodeCommand(std::initializer_list<std::string_view> command) {
  std::string bytes = fmt::format("*{}\r\n", command.size());
  for (const std::string_view word : command)
    bytes += fmt::format("${}\r\n{}\r\n", word.size(), word);
  return bytes;
}

// Returns nothing while the reply is incomplete.
std::optional<Result<std::string>> DecodeNodeReply(std::string_view input) {
  const auto invalid = [] {
    return Result<std::string>(MakeError(ErrorCode::kCorruption, "the node's reply is not valid"));
  };
  if (input.size() > kLongestNodeReply) return invalid();
  const size_t line_end = input.find("\r\n");
  if (line_end == input.npos) return std::nullopt;
  if (line_end == 0) return invalid();
  const std::string_view line = input.substr(1, line_end - 1);
  if (input[0] == '+') return Result<std::string>(line);
  if (input[0] == '-') return Result<std::string>(MakeError(ErrorCode::kDenied, std::string(line)));
  size_t length = 0;
  const auto [end, error] = std::from_chars(line.begin(), line.end(), length);
  if (input[0] != '$' || error != std::errc{} || end != line.end() || length > kLongestNodeReply)
    return invalid();
  const std::string_view body = input.substr(line_end + 2);
  if (body.size() < length + 2) return std::nullopt;
  return Result<std::string>(body.substr(0, length));
}

}  // namespace

Result<std::string> AskNode(const std::shared_ptr<const server::tls::Context>& tls,
                            const NodeAddress& node,
                            std::initializer_list<std::string_view> command,
                            std::chrono::milliseconds timeout) {
  asio::io_context context;
  const auto keep_running = asio::make_work_guard(context);
  std::string input;
  std::string failure = "it did not answer in time";
  std::optional<Result<std::string>> reply;
  std::unique_ptr<server::PeerStream> stream;
  server::PeerStream::Callbacks callbacks{.on_open =
                                              [&] {
                                                stream->Write(EncodeNodeCommand(command));
                                                stream->Flush();
                                              },
                                          .on_data =
                                              [&](std::string_view bytes) {
                                                if (reply) return;
                                                reply = DecodeNodeReply(input += bytes);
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
