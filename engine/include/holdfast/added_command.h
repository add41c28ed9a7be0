// Lets your program add custom commands to its store. Clients, sessions and scripts call them like
// any other command, including inside MULTI:
//
//   db->AddCommand(
//       {.name = "shop.reserve", .arity = 3, .flags = {"write"}, .keys = {{.first = 1}}},
//       [](CommandCall& call) {
//         const Reply left = call.Run({"DECRBY", call.args()[1], call.args()[2]});
//         call.Answer(left);
//       });
//
// A handler runs atomically, as a script does. Its changes are logged as one atomic record, which
// is replayed without the handler. It may run on any thread, but a store runs only one handler or
// script at a time. It must not use sessions or remove commands, because the threads that wait for
// it hold what those calls need. An exception that escapes from it becomes an error reply.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/clock.h"
#include "holdfast/reply.h"

namespace holdfast {

// Which arguments are keys: for the rights of users, and for clients that ask (COMMAND GETKEYS).
// The command's name is argument 0, a subcommand's argument 1.
struct KeyArguments {
  int first = 1;
  int last = 0;  // 0: there is only one; negative: counted from the end, -1 is the last argument
  int step = 1;
  bool only_read = false;  // by a command that writes others
};

struct CommandDeclaration {
  // "shop.reserve"; "shop|reserve" is a subcommand of `shop`, which comes with its first one.
  std::string name;
  int arity = -1;  // arguments with the name; negative: at least so many
  // In the words of COMMAND INFO: write, readonly, denyoom, admin, noscript, fast, skip_monitor,
  // skip_slowlog, no_multi. Only what has `write` may run commands that write.
  std::vector<std::string> flags = {};
  std::vector<std::string> categories = {};  // of ACL CAT, beside those that follow from the flags
  std::vector<KeyArguments> keys = {};
  std::string summary = {};
  std::string since = {};
  std::string complexity = {};
};

// One call of an added command: ends with its handler.
class CommandCall {
 public:
  virtual ~CommandCall() = default;
  virtual std::span<const std::string_view> args() const = 0;  // args()[0] is the name as sent
  // Runs a command in the name of the caller, with its rights and in its database. What fails is an
  // error reply.
  virtual Reply Run(std::span<const std::string_view> args) = 0;
  Reply Run(std::initializer_list<std::string_view> args) {
    return Run(std::span<const std::string_view>(args.begin(), args.size()));
  }
  // Takes one reply. What is missing of it is null, what is too much is left out.
  virtual ReplySink& reply() = 0;
  // The same, with what a command replied.
  virtual void Answer(const Reply& reply) = 0;
  // The call's own, for what is kept: times of other clocks may contradict the log.
  virtual UnixMs now_ms() const = 0;
  virtual uint64_t Random() = 0;
};

using CommandHandler = std::function<void(CommandCall&)>;

}  // namespace holdfast
