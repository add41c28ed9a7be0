#include "server/cluster/bootstrap/empty_node_port.h"

#include <fmt/core.h>
#include <unistd.h>

#include <chrono>
#include <cstddef>
#include <utility>

#include "aof/format/request_parser.h"
#include "holdfast/text.h"
#include "server/cluster/peers/alarm.h"
#include "server/cluster/peers/wire.h"
#include "server/net/peer/peer_stream.h"

namespace holdfast::cluster {
namespace {

constexpr size_t kMostCallers = 64;
constexpr size_t kMostCallerBytes = 4 << 10;
constexpr std::chrono::seconds kCallerLifetime{10};

std::string AsBulkString(std::string_view text) {
  return fmt::format("${}\r\n{}\r\n", text.size(), text);
}

}  // namespace

struct EmptyNodePort::Caller {
  explicit Caller(asio::io_context& context) : deadline(context) {}

  std::unique_ptr<server::PeerStream> stream;
  Alarm deadline;
  WireDecoder decoder;
  aof::RequestParser parser;
  std::string received;
  size_t parsed_bytes = 0;
};

EmptyNodePort::EmptyNodePort(asio::io_context& context, Logger& logger, PeerTls tls,
                             const EmptyNodeState& state)
    : context_(context),
      tls_(std::move(tls)),
      state_(state),
      acceptor_(context, logger,
                [this](char mark, int fd, const std::string& /*address*/) { OnSocket(mark, fd); }) {
}

EmptyNodePort::~EmptyNodePort() = default;

Status EmptyNodePort::Listen(const std::vector<std::string>& bind, uint16_t port) {
  return acceptor_.Listen(bind, port);
}

void EmptyNodePort::OnSocket(char mark, int fd) {
  if (mark != server::kRaftMark && mark != server::kTwinMark) {
    ::close(fd);
    return;
  }
  // The oldest connection makes room, so that idle ones cannot keep peers out.
  if (callers_.size() >= kMostCallers) callers_.erase(callers_.begin());
  const uint64_t number = next_number_++;
  Caller& caller = *callers_.emplace(number, std::make_unique<Caller>(context_)).first->second;
  server::PeerStream::Callbacks callbacks;
  callbacks.on_data = [this, number, mark, &caller](std::string_view bytes) {
    const bool stays =
        mark == server::kRaftMark ? AnswerGreeting(caller, bytes) : AnswerCommands(caller, bytes);
    caller.stream->Flush();
    if (!stays) callers_.erase(number);
  };
  callbacks.on_closed = [this, number](const std::string& /*reason*/) { callers_.erase(number); };
  caller.stream = server::PeerStream::Accept(context_, tls_(), fd, std::move(callbacks));
  caller.deadline.Set(kCallerLifetime, [this, number] { callers_.erase(number); });
}

// A member without a leader shows this refusal as its own problem.
bool EmptyNodePort::AnswerGreeting(Caller& caller, std::string_view bytes) const {
  const auto greeting = caller.decoder.Next(bytes);
  if (greeting && !greeting->has_value()) return true;
  caller.stream->Write(EncodeGreeting(
      {.hello = state_.hello, .refusal = "that node's directory is empty. " + state_.reason}));
  return false;
}

bool EmptyNodePort::AnswerCommands(Caller& caller, std::string_view bytes) const {
  if (caller.received.size() + bytes.size() > kMostCallerBytes) return false;
  caller.received += bytes;
  while (true) {
    aof::Request request;
    const auto outcome =
        caller.parser.Parse(std::string_view(caller.received).substr(caller.parsed_bytes), request);
    caller.parsed_bytes += caller.parser.consumed();
    if (outcome != aof::RequestParser::Outcome::kComplete)
      return outcome == aof::RequestParser::Outcome::kIncomplete;
    caller.stream->Write(ReplyTo(request.args));
  }
}

std::string EmptyNodePort::ReplyTo(std::span<const std::string_view> command) const {
  const auto is = [command](std::string_view subcommand) {
    return command.size() == 2 && EqualIgnoringCase(command[0], "cluster") &&
           EqualIgnoringCase(command[1], subcommand);
  };
  if (is("info")) {
    return AsBulkString(
        fmt::format("cluster_state:fail\r\nbootstrap_incarnation:{:016x}\r\nbootstrap_group:{}\r\n",
                    state_.incarnation, state_.group_names));
  }
  if (is("status")) {
    return AsBulkString(
        fmt::format("This node's directory is empty, and it waits to found or join a cluster.\n"
                    "{}.\n\n{}",
                    state_.reason, state_.peers));
  }
  return "-CLUSTERDOWN This node's directory is empty, and it is not a member yet\r\n";
}

}  // namespace holdfast::cluster
