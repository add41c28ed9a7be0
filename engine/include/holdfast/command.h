// A typed command is a value that holds its words and knows the type of its result. A session runs
// it alone, in a batch or in a transaction:
//
//   using holdfast::cmd::Command, holdfast::cmd::Words;
//   Result<int64_t> left = session->Run(Command<int64_t>{Words("SHOP.RESERVE", key, 3)});
//
// holdfast/commands.h has a function for each data command. Running a command does not change it,
// so it can be run again, and by several threads at once. Errors are returned in the Result.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <iterator>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "holdfast/added_command.h"
#include "holdfast/command_answer.h"
#include "holdfast/command_words.h"
#include "holdfast/db.h"
#include "holdfast/reply.h"
#include "holdfast/result.h"

namespace holdfast::cmd {

template <typename T>
struct [[nodiscard]] Command {
  using Value = T;

  Words words;

  // The same command with another type of result: Get("visits").As<std::optional<int64_t>>().
  template <typename Other>
  Command<Other> As() const& {
    return {words};
  }
  template <typename Other>
  Command<Other> As() && {
    return {std::move(words)};
  }
};

namespace detail {

using Args = std::span<const std::string_view>;

// Inside MULTI these commands are not queued. Most of them end the transaction, so that the
// commands after them would run on their own.
inline bool ControlsTransaction(Args command) {
  if (command.empty()) return false;
  const auto same = [](char given, char lower) { return (given | 0x20) == lower; };
  for (const std::string_view name : {"multi", "exec", "discard", "watch", "reset", "quit"}) {
    if (std::equal(command[0].begin(), command[0].end(), name.begin(), name.end(), same))
      return true;
  }
  return false;
}

// Discards the session's transaction unless it is known to have ended, also after an exception.
class OpenTransaction {
 public:
  explicit OpenTransaction(DbSession& session) : session_(&session) {}
  ~OpenTransaction() {
    if (session_ != nullptr) session_->Execute({"DISCARD"});
  }
  OpenTransaction(const OpenTransaction&) = delete;
  OpenTransaction& operator=(const OpenTransaction&) = delete;

  void MarkEnded() { session_ = nullptr; }

 private:
  DbSession* session_;
};

// Returns the reply of EXEC: a null, or an array with one element for each command.
[[gnu::noinline]] inline Result<Reply> Transact(DbSession& session,
                                                std::span<const Args> commands) {
  static constexpr std::string_view kExec[] = {"EXEC"};
  for (const Args command : commands) {
    if (command.empty()) return MakeError(ErrorCode::kInvalidArgument, "ERR empty command");
    if (ControlsTransaction(command)) {
      return MakeError(ErrorCode::kInvalidArgument,
                       "ERR " + std::string(command[0]) + " cannot be part of a transaction");
    }
  }
  std::vector<Args> batch(commands.size() + 1, kExec);
  std::copy(commands.begin(), commands.end(), batch.begin());
  // MULTI is sent by itself. If it were refused within the batch, the commands would still run.
  if (const Reply begun = session.Execute({"MULTI"}); begun.IsError()) return FailureOf(begun);
  OpenTransaction transaction(session);
  std::vector<Reply> replies = session.ExecuteAll(batch);
  Reply& exec = replies.back();
  if (!exec.IsError() || exec.text.starts_with("EXECABORT")) transaction.MarkEnded();
  if (IsNull(exec) || (IsAggregate(exec) && exec.elements.size() == commands.size()))
    return std::move(exec);
  // The refusal of a command says more than the EXECABORT that follows from it.
  for (const Reply& reply : replies) {
    if (reply.IsError()) return FailureOf(reply);
  }
  return FailureOf(exec);
}

template <typename... T, size_t... kIndex>
std::tuple<Result<T>...> DecodeTuple([[maybe_unused]] std::vector<Reply>& replies,
                                     std::index_sequence<kIndex...>) {
  return std::tuple<Result<T>...>(Decode<T>(std::move(replies[kIndex]))...);
}

template <typename T>
std::vector<Result<T>> DecodeVector(std::vector<Reply>& replies) {
  std::vector<Result<T>> results;
  results.reserve(replies.size());
  for (Reply& reply : replies) results.push_back(Decode<T>(std::move(reply)));
  return results;
}

template <typename Commands>
std::vector<Args> ArgsOf(const Commands& commands) {
  std::vector<Args> args;
  args.reserve(std::size(commands));
  for (const auto& command : commands) args.push_back(command.words.view());
  return args;
}

}  // namespace detail

// Runs a span or a container of commands as a batch, like DbSession::RunAll.
template <typename Commands, typename T = typename Commands::value_type::Value>
std::vector<Result<T>> RunAll(DbSession& session, const Commands& commands) {
  std::vector<Reply> replies = session.ExecuteAll(detail::ArgsOf(commands));
  return detail::DecodeVector<T>(replies);
}

// Runs a span or a container of commands as one transaction, like DbSession::Atomically.
template <typename Commands, typename T = typename Commands::value_type::Value>
Result<std::optional<std::vector<Result<T>>>> Atomically(DbSession& session,
                                                         const Commands& commands) {
  Result<Reply> exec = detail::Transact(session, detail::ArgsOf(commands));
  if (!exec) return std::unexpected(std::move(exec).error());
  if (detail::IsNull(*exec)) return std::nullopt;
  return detail::DecodeVector<T>(exec->elements);
}

// Runs a command from the handler of a custom command (holdfast/added_command.h).
template <typename T>
Result<T> Run(CommandCall& call, const Command<T>& command) {
  return Decode<T>(call.Run(command.words.view()));
}

}  // namespace holdfast::cmd

namespace holdfast {

template <typename T>
Result<T> DbSession::Run(const cmd::Command<T>& command) {
  return cmd::Decode<T>(Execute(command.words.view()));
}

template <typename... T>
std::tuple<Result<T>...> DbSession::RunAll(const cmd::Command<T>&... commands) {
  const std::array<cmd::detail::Args, sizeof...(T)> args = {commands.words.view()...};
  std::vector<Reply> replies = ExecuteAll(args);
  return cmd::detail::DecodeTuple<T...>(replies, std::index_sequence_for<T...>());
}

template <typename T>
std::vector<Result<T>> DbSession::RunAll(const std::vector<cmd::Command<T>>& commands) {
  return cmd::RunAll(*this, commands);
}

template <typename... T>
Result<std::optional<std::tuple<Result<T>...>>> DbSession::Atomically(
    const cmd::Command<T>&... commands) {
  const std::array<cmd::detail::Args, sizeof...(T)> args = {commands.words.view()...};
  Result<Reply> exec = cmd::detail::Transact(*this, args);
  if (!exec) return std::unexpected(std::move(exec).error());
  if (cmd::detail::IsNull(*exec)) return std::nullopt;
  return std::optional(
      cmd::detail::DecodeTuple<T...>(exec->elements, std::index_sequence_for<T...>()));
}

}  // namespace holdfast
