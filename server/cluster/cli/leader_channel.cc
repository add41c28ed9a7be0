#include "server/cluster/cli/leader_channel.h"

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "aof/format/request_parser.h"
#include "holdfast/check.h"
#include "server/cluster/groups/group_texts.h"
#include "server/net/peer/peer_stream.h"

namespace holdfast::cluster {

struct LeaderChannel::Connection {
  static constexpr uint64_t kLongestReply = uint64_t{4} << 20;

  template <typename Condition>
  void RunUntil(std::chrono::seconds timeout, Condition condition) {
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    while (!condition() && !failure) {
      if (context.run_one_until(deadline) == 0) failure = "it did not answer in time";
    }
  }

  asio::io_context context;
  asio::executor_work_guard<asio::io_context::executor_type> work = asio::make_work_guard(context);
  GroupReplyReader reader{kLongestReply};
  std::optional<Result<std::string>> reply;
  std::optional<std::string> failure;
  std::unique_ptr<server::PeerStream> stream;
};

LeaderChannel::LeaderChannel(RemoteGroups groups, std::string group, std::chrono::seconds timeout)
    : groups_(std::move(groups)), group_(std::move(group)), timeout_(timeout) {}

LeaderChannel::~LeaderChannel() = default;

Status LeaderChannel::Connect() {
  if (connection_ != nullptr) {
    connection_->context.poll();  // A request to a leader that has gone would be uncertain.
    if (!connection_->failure) return {};
    connection_.reset();
  }
  Result<RemoteLeader> found = groups_.FindLeader(group_, {});
  if (!found) return MakeError(ErrorCode::kBusy, "it has no leader that answers");
  leader_ = *std::move(found);
  auto opened = std::make_unique<Connection>();
  Connection& state = *opened;
  server::PeerStream::Callbacks callbacks{
      .on_open = [] {},
      .on_data =
          [&state](std::string_view bytes) {
            if (!state.reply) state.reply = state.reader.Read(bytes);
          },
      .on_drained = [] {},
      .on_closed = [&state](const std::string& reason) { state.failure = reason; }};
  state.stream =
      server::PeerStream::Dial(state.context, groups_.contact().tls(), leader_.address.host,
                               leader_.address.peer_port, server::kTwinMark, std::move(callbacks));
  state.RunUntil(timeout_, [&state] { return state.stream->open(); });
  if (state.failure) return MakeError(ErrorCode::kBusy, *state.failure);
  connection_ = std::move(opened);
  return {};
}

Result<std::string> LeaderChannel::Ask(std::span<const std::string_view> request) {
  constexpr std::string_view kTryAgain = "TRYAGAIN ";
  constexpr std::string_view kRefusal = "ERR ";
  HF_CHECK(connection_ != nullptr);
  Connection& state = *connection_;
  std::vector<std::string_view> words = {"CLUSTER", "GROUP"};
  words.insert(words.end(), request.begin(), request.end());
  std::string bytes;
  aof::AppendRequest(bytes, words);
  state.reader = GroupReplyReader(Connection::kLongestReply);
  state.reply.reset();
  state.stream->Write(bytes);
  state.stream->Flush();
  state.RunUntil(timeout_, [&state] { return state.reply.has_value(); });
  if (state.reply && *state.reply) return *std::move(state.reply);
  std::string text = state.reply ? state.reply->error().message : *state.failure;
  const bool is_reply = state.reply && state.reply->error().code == ErrorCode::kDenied;
  if (is_reply && text.starts_with(kTryAgain))
    return MakeError(ErrorCode::kBusy, text.substr(kTryAgain.size()));
  const bool is_refusal = is_reply && text.starts_with(kRefusal);
  if (is_refusal) text.erase(0, kRefusal.size());
  if (is_refusal && text != kNotLeaderSentence) return MakeError(ErrorCode::kDenied, text);
  connection_.reset();
  return MakeError(is_refusal ? ErrorCode::kBusy : ErrorCode::kUncertain, text);
}

}  // namespace holdfast::cluster
