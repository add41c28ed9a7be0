#include "server/cluster/bootstrap/peer_survey.h"

#include <fmt/core.h>

#include <algorithm>
#include <asio/executor_work_guard.hpp>
#include <chrono>
#include <cstdint>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>

#include "aof/format/request_parser.h"
#include "engine/support/parse_text.h"
#include "engine/support/printable.h"
#include "server/cluster/peers/hello_check.h"
#include "server/net/peer/peer_stream.h"

namespace holdfast::cluster {
namespace {

constexpr std::chrono::seconds kSurveyTimeout{6};
constexpr std::chrono::milliseconds kSurveyStopInterval{50};
constexpr size_t kMostSurveyReplyBytes = 64 << 10;
constexpr size_t kMostPeerReplyBytes = size_t{64} << 20;  // The longest reply has all users.

// The names from another node end up in this node's log. They are also compared with the configured
// ones, which need not be ASCII, so they cannot be escaped.
std::string WithoutControlCharacters(std::string_view text) {
  std::string shown(text.substr(0, 1200));
  std::ranges::replace_if(shown, [](char c) { return static_cast<unsigned char>(c) < ' '; }, '?');
  return shown;
}

// Sends one command, whose reply is a bulk string.
class ClusterQuestion {
 public:
  ClusterQuestion(asio::io_context& context, std::shared_ptr<const server::tls::Context> tls,
                  const NodeAddress& node, std::initializer_list<std::string_view> command,
                  size_t most_bytes)
      : most_bytes_(most_bytes) {
    aof::AppendRequest(request_, command);
    server::PeerStream::Callbacks callbacks;
    callbacks.on_data = [this](std::string_view bytes) { OnData(bytes); };
    callbacks.on_closed = [this](const std::string& reason) { Fail(reason); };
    callbacks.on_open = [this] {
      certificate_name_ = stream_->PeerName();
      stream_->Write(request_);
      stream_->Flush();
    };
    stream_ = server::PeerStream::Dial(context, std::move(tls), node.host, node.peer_port,
                                       server::kTwinMark, std::move(callbacks));
  }
  ClusterQuestion(const ClusterQuestion&) = delete;
  ClusterQuestion& operator=(const ClusterQuestion&) = delete;

  bool done() const { return stream_ == nullptr; }
  const Result<std::string>& reply() const { return reply_; }
  const std::string& certificate_name() const { return certificate_name_; }

 private:
  void OnData(std::string_view bytes) {
    received_ += bytes;
    if (received_.size() > most_bytes_) return Fail("its reply is too long");
    // The reply to CONFIG GET has three lines before the value.
    std::string_view rest = received_;
    std::string_view line;
    for (int lines = rest.starts_with("*2\r\n") ? 4 : 1; lines > 0; --lines) {
      const size_t line_end = rest.find("\r\n");
      if (line_end == std::string_view::npos) return;
      line = rest.substr(0, line_end);
      rest.remove_prefix(line_end + 2);
    }
    const auto size = line.starts_with('$') ? ParseNumber<uint64_t>(line.substr(1)) : std::nullopt;
    if (!size) return Fail("it has replied " + PrintableExcerpt(line));
    if (rest.size() < *size) return;
    reply_ = std::string(rest.substr(0, *size));
    stream_.reset();
  }

  void Fail(const std::string& reason) {
    reply_ = MakeError(ErrorCode::kUnavailable, reason);
    stream_.reset();
  }

  const size_t most_bytes_;
  std::string request_;
  std::unique_ptr<server::PeerStream> stream_;
  std::string received_;
  std::string certificate_name_;
  Result<std::string> reply_ = MakeError(ErrorCode::kUnavailable, "it did not answer in time");
};

template <typename Condition>
void RunSurveyUntil(asio::io_context& context, const Condition& is_over) {
  const auto keep_running = asio::make_work_guard(context);
  context.restart();
  const auto deadline = std::chrono::steady_clock::now() + kSurveyTimeout;
  while (!is_over() && std::chrono::steady_clock::now() < deadline)
    context.run_one_for(kSurveyStopInterval);
}

PeerAnswer ReadPeerAnswer(const ClusterQuestion& question) {
  if (!question.reply()) return {.problem = question.reply().error().message};
  const std::string_view info = *question.reply();
  PeerAnswer answer{.certificate_name = WithoutControlCharacters(question.certificate_name())};
  answer.cluster_id = ParseNumber<uint64_t>(FindInfoField(info, "cluster_id"), 16).value_or(0);
  const auto incarnation = ParseNumber<uint64_t>(FindInfoField(info, "bootstrap_incarnation"), 16);
  if (answer.cluster_id != 0) {
    answer.kind = PeerAnswer::Kind::kMember;
    answer.knows_leader = !FindInfoField(info, "raft_leader_id").empty();
    answer.voters = ParseNumber<uint64_t>(FindInfoField(info, "raft_voters")).value_or(0);
  } else if (incarnation) {
    answer.kind = PeerAnswer::Kind::kEmpty;
    answer.incarnation = *incarnation;
    answer.group_names = WithoutControlCharacters(FindInfoField(info, "bootstrap_group"));
  } else {
    answer.problem = "its reply to CLUSTER INFO is not valid";
  }
  return answer;
}

// A line of CLUSTER NODES begins with "ID HOST:PORT@PEER_PORT", and a space or a comma follows.
std::optional<Member> ReadListedMember(std::string_view line) {
  constexpr size_t kIdDigits = 16;
  const size_t space = line.find(' ');
  const size_t at = line.find('@');
  const size_t colon = line.rfind(':', at);
  if (at == line.npos || colon == line.npos || colon < space) return std::nullopt;
  const auto id = ParseNumber<uint64_t>(line.substr(0, kIdDigits), 16);
  auto address =
      ParsePeerAddress(fmt::format("{}:{}", line.substr(space + 1, colon - space - 1),
                                   line.substr(at + 1, line.find_first_of(" ,", at) - at - 1)));
  if (!id || !address) return std::nullopt;
  return Member{.id = *id, .address = *std::move(address)};
}

}  // namespace

// The digits 16 to 31 of a node's ID are the cluster ID of its group.
std::vector<std::string_view> LinesOfOwnGroup(std::string_view nodes) {
  const auto group_of = [](std::string_view line) {
    return line.substr(std::min<size_t>(16, line.size()), 16);
  };
  std::vector<std::string_view> lines;
  std::optional<std::string_view> own;
  for (const auto part : std::views::split(nodes, '\n')) {
    if (part.empty()) continue;
    const std::string_view line = lines.emplace_back(part.begin(), part.end());
    if (line.contains(" myself")) own = group_of(line);
  }
  if (own) std::erase_if(lines, [&](std::string_view line) { return group_of(line) != *own; });
  return lines;
}

Result<std::string> PeerCaller::Ask(const NodeAddress& node,
                                    std::initializer_list<std::string_view> command) const {
  ClusterQuestion question(context, tls, node, command, kMostPeerReplyBytes);
  RunSurveyUntil(context, [&] { return stop.load() || question.done(); });
  if (question.reply()) return question.reply();
  return MakeError(ErrorCode::kUnavailable,
                   fmt::format("a request to the node at {} has failed: {}", PeerEndpointText(node),
                               question.reply().error().message));
}

std::vector<PeerAnswer> SurveyGroup(asio::io_context& context,
                                    const std::shared_ptr<const server::tls::Context>& tls,
                                    const InitialGroup& group, size_t self,
                                    const std::atomic<bool>& stop) {
  const std::initializer_list<std::string_view> command = {"CLUSTER", "INFO"};
  std::vector<std::optional<ClusterQuestion>> questions(group.nodes.size());
  for (size_t i = 0; i < questions.size(); ++i) {
    if (i != self)
      questions[i].emplace(context, tls, group.nodes[i].address, command, kMostSurveyReplyBytes);
  }
  RunSurveyUntil(context, [&] {
    return stop.load() || std::ranges::all_of(questions, [](const auto& question) {
             return !question || question->done();
           });
  });
  std::vector<PeerAnswer> round;
  for (const auto& question : questions)
    round.push_back(question ? ReadPeerAnswer(*question) : PeerAnswer());
  return round;
}

Result<Members> AskForMembers(const std::shared_ptr<const server::tls::Context>& tls,
                              const NodeAddress& node) {
  asio::io_context context(1);
  const std::atomic<bool> stop{false};
  return AskForMembers(PeerCaller{context, tls, stop}, node);
}

Result<Members> AskForMembers(const PeerCaller& caller, const NodeAddress& node) {
  const std::string lines = HF_TRY(caller.Ask(node, {"CLUSTER", "NODES"}));
  Members members;
  for (const std::string_view line : LinesOfOwnGroup(lines)) {
    if (auto member = ReadListedMember(line)) members.Put(*std::move(member));
  }
  return members;
}

}  // namespace holdfast::cluster
