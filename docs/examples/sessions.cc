// Login sessions that a web application shares with a second process. The application embeds the
// store and listens on a port. The second process is redis-cli here, but it can be any Redis
// client.
//
// Output:
//   the application sees: ada
//   the second process sees: ada
//   sessions that the second process ended: 1
//   the application sees: nobody

#include <array>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <iostream>
#include <optional>
#include <random>
#include <string>

#include "holdfast/commands.h"
#include "holdfast/db.h"
#include "holdfast/listen.h"
#include "holdfast/result.h"

namespace {

namespace cmd = holdfast::cmd;
using holdfast::DbSession, holdfast::ErrorCode, holdfast::MakeError, holdfast::Result,
    holdfast::Status;

constexpr std::chrono::minutes kIdleTimeout(30);

std::string KeyOf(const std::string& token) { return "session:" + token; }

// Returns the token for the user's cookie. It consists of 128 random bits, so nobody can guess it.
Result<std::string> LogIn(DbSession& store, const std::string& user) {
  std::random_device random("/dev/urandom");
  std::string token(32, '0');
  for (char& digit : token) digit = "0123456789abcdef"[random() % 16];
  HF_TRY(store.Run(cmd::Set(KeyOf(token), user, {.ttl = kIdleTimeout})));
  return token;
}

// Returns the user who is logged in with this token, if any, and restarts the idle timeout.
Result<std::optional<std::string>> UserOf(DbSession& store, const std::string& token) {
  return store.Run(cmd::GetEx(KeyOf(token), {.ttl = kIdleTimeout}));
}

// Runs redis-cli and returns the line that it prints. The command passes through a shell, so it
// must not contain input from users.
Result<std::string> InSecondProcess(uint16_t port, const std::string& command) {
  const std::string shell = "redis-cli -h 127.0.0.1 -p " + std::to_string(port) + " " + command;
  // NOLINTNEXTLINE(bugprone-command-processor): no command contains input from users.
  FILE* output = popen(shell.c_str(), "r");
  if (output == nullptr) return MakeError(ErrorCode::kIoError, "cannot start redis-cli");
  std::array<char, 256> line = {};
  const bool printed = std::fgets(line.data(), line.size(), output) != nullptr;
  if (pclose(output) != 0 || !printed) return MakeError(ErrorCode::kIoError, "redis-cli failed");
  return line.data();
}

Status Demonstrate() {
  const auto db = HF_TRY(holdfast::Db::Open({.directory = "sessions-data"}));
  const auto store = db->NewSession();
  // This listens on a free port of 127.0.0.1. Every local user can connect to it, so a real
  // application also sets `requirepass`.
  auto listening = HF_TRY(holdfast::Listen(*db, {.port = 0}));

  const std::string token = HF_TRY(LogIn(*store, "ada"));
  std::optional<std::string> user = HF_TRY(UserOf(*store, token));
  std::cout << "the application sees: " << user.value_or("nobody") << '\n';

  const std::string seen = HF_TRY(InSecondProcess(listening->port(), "GET " + KeyOf(token)));
  std::cout << "the second process sees: " << seen;
  const std::string ended = HF_TRY(InSecondProcess(listening->port(), "DEL " + KeyOf(token)));
  std::cout << "sessions that the second process ended: " << ended;

  user = HF_TRY(UserOf(*store, token));
  std::cout << "the application sees: " << user.value_or("nobody") << '\n';

  listening.reset();  // A store cannot be closed while it listens.
  return db->Close();
}

}  // namespace

int main() {
  const Status status = Demonstrate();
  if (!status) std::cerr << status.error().message << '\n';
  return status ? 0 : 1;
}
