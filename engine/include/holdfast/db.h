// A store that runs inside your program.
//
//   auto db = holdfast::Db::Open({.directory = "/var/lib/app"});
//   if (!db) return Fail(db.error().message);
//   auto session = (*db)->NewSession();
//   session->Execute({"SET", "greeting", "hello"});
//   Reply reply = session->Execute({"GET", "greeting"});   // reply.text == "hello"
//
// The commands, replies and errors are the same as over TCP. A reply is returned once the changes
// that it depends on are written to the log (appendfsync everysec or no) or synced (always).
#pragma once

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "holdfast/added_command.h"
#include "holdfast/options.h"
#include "holdfast/reply.h"
#include "holdfast/result.h"

namespace holdfast {

class Store;
class Subscription;
struct SubscribeOptions;

namespace cmd {
template <typename T>
struct Command;
}  // namespace cmd

// The state of one client: its selected database, its transaction and its watched keys. One thread
// at a time may use a session. Different sessions run in parallel, and they are cheap. A session
// may outlive its Db. Once the store is closed, every command returns the error CLOSED.
//
// After fork(), the store belongs to the parent. In the child, every command returns the error
// FORKED, and destroying a session or the Db does not touch the store. If the child calls exit(),
// the exit handlers and static destructors from before the first Open may be skipped.
class DbSession {
 public:
  virtual ~DbSession() = default;
  // Runs one command, and copies the arguments that it has to keep. The error of a command is a
  // reply. The error code IOERR means that the log could not save what the command did.
  virtual Reply Execute(std::span<const std::string_view> args) = 0;
  Reply Execute(std::initializer_list<std::string_view> args) {
    return Execute(std::span<const std::string_view>(args.begin(), args.size()));
  }
  // Selects the reply types of RESP2 (2) or RESP3 (3, the default). In RESP2, maps, sets and pushes
  // are arrays, booleans are integers, and doubles and verbatim strings are bulk strings.
  virtual void SetProtocol(int version) = 0;
  // Returns the next message of the session's subscriptions, such as "message", the channel and the
  // payload, or nothing after the timeout. A negative timeout waits indefinitely. If more than
  // 32 MB of messages pile up, the subscriptions end, and an error follows the last message.
  // SUBSCRIBE itself has one reply, however many channels it names.
  virtual std::optional<Reply> NextMessage(int64_t timeout_ms) = 0;
  // Ends a blocking command (BLPOP and similar commands, and WAITAOF) as if it had timed out. This
  // is the only function that another thread may call while a command runs.
  virtual void Interrupt() = 0;
  // Runs the commands in order, as a pipeline does, and returns one reply for each. This is faster
  // than single calls, but it is not atomic: commands of other sessions may run in between. A
  // blocking command delays the commands after it. If the log fails or the store is closed, only
  // the commands that this affects return an error.
  virtual std::vector<Reply> ExecuteAll(
      std::span<const std::span<const std::string_view>> commands) {
    std::vector<Reply> replies;
    replies.reserve(commands.size());
    for (const auto args : commands) replies.push_back(Execute(args));
    return replies;
  }

  // These run typed commands. Include holdfast/commands.h to use them.
  template <typename T>
  Result<T> Run(const cmd::Command<T>& command);
  // Runs the commands as ExecuteAll does.
  template <typename... T>
  std::tuple<Result<T>...> RunAll(const cmd::Command<T>&... commands);
  template <typename T>
  std::vector<Result<T>> RunAll(const std::vector<cmd::Command<T>>& commands);
  // Runs the commands as one transaction. The result is empty if a watched key has changed.
  template <typename... T>
  Result<std::optional<std::tuple<Result<T>...>>> Atomically(const cmd::Command<T>&... commands);
};

// A store. Any thread may call NewSession. It may be a global or thread-local object, and exit()
// closes a store that is still open after the program's destructors and exit handlers have run.
class Db {
 public:
  // Recovers what the directory holds. kBusy if another process has it, kCorruption with file and
  // offset if the log is damaged.
  static Result<std::unique_ptr<Db>> Open(const Options& options);
  virtual ~Db() = default;
  virtual std::unique_ptr<DbSession> NewSession() = 0;
  // Subscribes to pub/sub messages. Include holdfast/subscription.h to use it.
  inline Result<std::unique_ptr<Subscription>> Subscribe(const SubscribeOptions& options);
  // Waits for running commands, and then writes and syncs the log. Commands that are blocked or
  // paused return the error CLOSED. The destructor also closes the store, but reports no error.
  // Close fails with kBusy while the store has a listener (holdfast/listen.h).
  virtual Status Close() = 0;
  // A command of your own: see added_command.h. An error: the name is taken, or the declaration
  // makes no sense. The handler lives until the command is removed, or the Db is gone.
  virtual Status AddCommand(CommandDeclaration declaration, CommandHandler handler) = 0;
  // Waits for calls under way. Afterwards nobody knows the command, whoever queued it in MULTI
  // either. Added again it has the rights and the statistics of before.
  virtual Status RemoveCommand(std::string_view name) = 0;
  // A shared object whose commands the store gets: see module.h. `path` is as dlopen takes it.
  virtual Status LoadModule(const std::string& path, std::span<const std::string> args) = 0;
  Status LoadModule(const std::string& path) { return LoadModule(path, {}); }
  // By the name that it has given itself.
  virtual Status UnloadModule(std::string_view name) = 0;
  // The engine behind it, for the server and for tests of this library.
  virtual Store& store() = 0;
};

}  // namespace holdfast
