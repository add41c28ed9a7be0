#include "server/monitor/access.h"

#include <fmt/core.h>

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "engine/acl/sessions.h"
#include "engine/acl/users.h"
#include "engine/store.h"
#include "holdfast/text.h"
#include "server/net/protected_mode.h"

namespace holdfast::monitor {
namespace {

using UserRef = acl::Users::UserRef;

std::unexpected<Response> Refusal(HttpStatus status, std::string text) {
  return std::unexpected(Response{status, std::move(text)});
}

std::unexpected<Response> LoginRequired() {
  return Refusal(HttpStatus::kUnauthorized, "Log in as a user who may run INFO.\n");
}

std::expected<void, Response> CheckProtectedMode(Store& store, const Request& request,
                                                 const Peer& peer) {
  if (peer.has_certificate) return {};
  if (server::IsProtectedFrom({.peer = peer.address, .local = peer.local_address}, store)) {
    return Refusal(HttpStatus::kForbidden,
                   "Holdfast is running in protected mode, because the default user has no "
                   "password. Connect from the loopback interface, set a password with "
                   "'requirepass', or set 'protected-mode no'.\n");
  }
  // A web site can point its own name at 127.0.0.1, and then read this port through the browser
  // of someone on this machine. With TLS, the browser would reject the certificate.
  if (!peer.uses_tls && !IsLiteralHost(request.host) && store.config().Bool("protected-mode") &&
      !store.core().users().LoginNeeded()) {
    return Refusal(HttpStatus::kForbidden,
                   "Holdfast is running in protected mode, because the default user has no "
                   "password. Use 'localhost' or an IP address in the URL, set a password with "
                   "'requirepass', or set 'protected-mode no'.\n");
  }
  return {};
}

void LogDenial(Store& store, const Peer& peer, acl::Denial denial) {
  denial.client = fmt::format("addr={} laddr={} cmd=http", peer.address, peer.local_address);
  store.core().users().denials().Add(std::move(denial), store.clock().NowMs(),
                                     static_cast<size_t>(store.config().Integer("acllog-max-len")));
}

// Returns null if the login has failed.
UserRef LogInWithPassword(Store& store, const Peer& peer, std::string_view authorization) {
  std::optional<Credentials> credentials = ParseBasicCredentials(authorization);
  if (!credentials) return nullptr;
  if (credentials->user.empty()) credentials->user = acl::kDefaultUser;
  UserRef user = store.core().users().Find(credentials->user);
  if (user != nullptr &&
      acl::AcceptsLogin(store.core().users(), *user, credentials->password, peer.certificate_users))
    return user;
  LogDenial(store, peer,
            {.reason = acl::Denied::kAuthentication, .object = "AUTH", .user = credentials->user});
  return nullptr;
}

UserRef UserOfCertificate(const acl::Users& users, const Peer& peer) {
  if (!peer.certificate_users) return nullptr;
  for (const std::string& name : *peer.certificate_users) {
    if (UserRef user = users.Find(name); user != nullptr && user->enabled()) return user;
  }
  return nullptr;
}

// An operator who has renamed or removed a command does not want every client to see its reply.
bool MayRun(const acl::User& user, const commands::CommandTable& table, std::string_view name,
            std::initializer_list<std::string_view> args) {
  const commands::CommandEntry* command = table.FindOriginal(name);
  return command != nullptr && table.FindFull(name) == command &&
         user.Check(*command, std::span(args)).allowed();
}

}  // namespace

bool IsLiteralHost(std::string_view host) {
  if (host.starts_with('[')) return true;
  host = host.substr(0, host.find(':'));
  return EqualIgnoringCase(host, "localhost") ||
         std::ranges::all_of(host, [](char c) { return c == '.' || (c >= '0' && c <= '9'); });
}

std::expected<Permissions, Response> Authorize(Store& store, const Request& request,
                                               const Peer& peer) {
  if (auto admitted = CheckProtectedMode(store, request, peer); !admitted)
    return std::unexpected(std::move(admitted).error());
  const acl::Users& users = store.core().users();
  const bool has_password = !request.authorization.empty();
  UserRef user = has_password ? LogInWithPassword(store, peer, request.authorization)
                              : UserOfCertificate(users, peer);
  const bool is_anonymous = !has_password && !peer.certificate_users;
  if (is_anonymous) {
    user = users.Default();
    if (users.LoginNeeded()) return LoginRequired();
  }
  if (user == nullptr) return LoginRequired();
  const commands::CommandTable& table = users.table();
  if (!MayRun(*user, table, "info", {"info", "everything"})) {
    // A browser asks for a password only after the status 401.
    if (is_anonymous) return LoginRequired();
    LogDenial(store, peer,
              {.reason = acl::Denied::kCommand, .object = "info", .user = user->name()});
    return Refusal(HttpStatus::kForbidden, "This user has no permission to run INFO.\n");
  }
  return Permissions{
      .slow_log = MayRun(*user, table, "slowlog|get", {"slowlog", "get"}),
      .cluster_members = MayRun(*user, table, "cluster|status", {"cluster", "status"})};
}

}  // namespace holdfast::monitor
