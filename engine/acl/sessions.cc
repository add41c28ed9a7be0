#include "engine/acl/sessions.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>
#include <utility>

#include "engine/session/client_state.h"
#include "holdfast/check.h"

namespace holdfast::acl {
namespace {

using commands::Session;

void Take(Session& session, Users::UserRef user, uint64_t generation) {
  HF_CHECK(user != nullptr);
  session.free_as_of = session.authenticated && user->MayDoAll() ? generation : 0;
  if (session.user == nullptr || session.user->name() != user->name()) {
    const std::lock_guard lock(session.shared.mutex);
    session.shared.user = user->name();
  }
  session.user = std::move(user);
  session.user_as_of = generation;
}

template <typename Accepts>
bool LogInIf(Session& session, const Users& users, std::string_view name, const Accepts& accepts) {
  const uint64_t generation = users.generation();
  Users::UserRef user = users.Find(name);
  if (user == nullptr || !accepts(*user)) return false;
  session.authenticated = true;
  Take(session, std::move(user), generation);
  return true;
}

}  // namespace

void Begin(Session& session, const Users& users) {
  const uint64_t generation = users.generation();
  session.authenticated = !MustLogIn(session, users);
  Take(session, users.Default(), generation);
  if (!session.certificate_names) return;
  for (const std::string& name : *session.certificate_names) {
    if (LogInByCertificate(session, users, name)) return;
  }
}

bool AcceptsLogin(const Users& users, const User& user, std::string_view password,
                  const std::optional<std::vector<std::string>>& certificate_names) {
  const bool is_foreign =
      certificate_names && std::ranges::count(*certificate_names, user.name()) == 0;
  const bool checks_password =
      user.needs_password() || (user.name() == kDefaultUser && users.UsesOwnLogin());
  return users.Accepts(user, password) && (checks_password || !is_foreign);
}

bool LogIn(Session& session, const Users& users, std::string_view name, std::string_view password) {
  return LogInIf(session, users, name, [&](const User& user) {
    return AcceptsLogin(users, user, password, session.certificate_names);
  });
}

bool LogInByCertificate(Session& session, const Users& users, std::string_view name) {
  if (!LogInIf(session, users, name, [](const User& user) { return user.enabled(); })) return false;
  if (session.login == commands::Login::kUnused) session.login = commands::Login::kByCertificate;
  return true;
}

bool Refresh(Session& session, const Users& users) {
  const uint64_t generation = users.generation();
  if (session.user == nullptr) {
    session.free_as_of = generation;
    return true;
  }
  if (session.user_as_of == generation) return session.authenticated;
  Users::UserRef user = users.Find(session.user->name());
  if (user == nullptr || user->id() != session.user->id()) {
    session.authenticated = false;
    session.close_after_reply = true;
    Take(session, users.Default(), generation);
    return false;
  }
  // A script or a closing session is without a login only because its user was deleted.
  if (!session.authenticated && !session.in_script && !session.close_after_reply)
    session.authenticated = !MustLogIn(session, users);
  Take(session, std::move(user), generation);
  return session.authenticated;
}

Verdict Check(const Session& session, const commands::CommandEntry& entry,
              std::span<const std::string_view> args) {
  return session.user == nullptr ? Verdict{} : session.user->Check(entry, args);
}

bool StillMay(Session& session, const Users& users, const commands::CommandEntry& entry,
              std::span<const std::string_view> args) {
  return IsFree(session, users) ||
         (Refresh(session, users) && Check(session, entry, args).allowed());
}

bool MayReadAnyKey(const Session& session, const commands::CommandEntry& entry,
                   std::span<const std::string_view> args) {
  return session.user == nullptr || session.user->MayReadAnyKey(entry, args);
}

void NoteDenial(Session& session, Users& users, const config::Config& config, Clock& clock,
                Denial denial) {
  denial.client = commands::ClientLine(session, clock.MonotonicMs());
  users.denials().Add(std::move(denial), clock.NowMs(),
                      static_cast<size_t>(config.Integer("acllog-max-len")));
}

std::string RefusalText(const Verdict& verdict, std::string_view user,
                        const commands::CommandEntry& entry, std::span<const std::string_view> args,
                        bool names_it) {
  if (verdict.denied == Denied::kCommand) {
    return fmt::format("User {} has no permissions to run the '{}' command", user,
                       entry.spec->name);
  }
  const std::string_view kind = verdict.denied == Denied::kKey ? "key" : "channel";
  if (!names_it) return fmt::format("No permissions to access a {}", kind);
  return fmt::format("User {} has no permissions to access the '{}' {}", user,
                     args[verdict.argument], kind);
}

}  // namespace holdfast::acl
