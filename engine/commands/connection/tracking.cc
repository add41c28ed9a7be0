// CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO: which changes a client that caches hears of,
// and where.
#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/connection/handlers.h"
#include "engine/session/client_state.h"
#include "engine/session/clients.h"
#include "engine/session/tracking.h"

namespace holdfast::commands {
namespace {

struct TrackingOptions {
  uint8_t flags = 0;
  int64_t redirect = 0;  // 0: to itself
  std::vector<std::string_view> prefixes;
};

constexpr std::pair<std::string_view, TrackingFlag> kFlagWords[] = {
    {"bcast", kBroadcast}, {"optin", kOptIn}, {"optout", kOptOut}, {"noloop", kNoLoop}};

bool ParseRedirect(CommandContext& ctx, size_t index, TrackingOptions& options) {
  if (options.redirect != 0) {
    ctx.reply.Error("ERR A client can only redirect to a single other client");
    return false;
  }
  const auto id = IntegerArgument(ctx, index);
  if (!id) return false;
  options.redirect = *id;
  if (ctx.services.clients->Visit(static_cast<uint64_t>(*id), [](Session&) {})) return true;
  ctx.reply.Error("ERR The client ID you want redirect to does not exist");
  return false;
}

std::optional<TrackingOptions> ParseTracking(CommandContext& ctx) {
  TrackingOptions options;
  for (size_t i = 3; i < ctx.args.size(); ++i) {
    const bool has_value = i + 1 < ctx.args.size();
    const auto word = std::ranges::find_if(
        kFlagWords, [&](const auto& known) { return IsToken(ctx.args[i], known.first); });
    if (word != std::end(kFlagWords)) {
      options.flags |= word->second;
    } else if (has_value && IsToken(ctx.args[i], "redirect")) {
      if (!ParseRedirect(ctx, ++i, options)) return std::nullopt;
    } else if (has_value && IsToken(ctx.args[i], "prefix")) {
      options.prefixes.push_back(ctx.args[++i]);
    } else {
      ctx.reply.Error(errors::kSyntax);
      return std::nullopt;
    }
  }
  return options;
}

// Why the options do not go together, or with what the client has asked for before; empty: they do.
std::string_view Conflict(uint8_t now, const TrackingOptions& options) {
  const uint8_t wanted = options.flags;
  const auto both = [](uint8_t one, uint8_t other) { return (one & kOptIn) && (other & kOptOut); };
  if (!(wanted & kBroadcast) && !options.prefixes.empty())
    return "ERR PREFIX option requires BCAST mode to be enabled";
  if ((now & kTracks) && (now & kBroadcast) != (wanted & kBroadcast))
    return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and "
           "then re-enabling it with a different mode.";
  if ((wanted & kBroadcast) && (wanted & (kOptIn | kOptOut)))
    return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  if (both(wanted, wanted)) return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  if (both(wanted, now) || both(now, wanted))
    return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and "
           "then re-enabling it with a different mode.";
  return {};
}

bool Overlap(std::string_view one, std::string_view other) {
  return one.starts_with(other) || other.starts_with(one);
}

// The first of those that the session has already. They do not overlap with each other, so only the
// neighbours in their order can.
const std::string* KnownOverlap(const Session& session, std::string_view prefix) {
  const auto next = session.prefixes.lower_bound(prefix);
  if (next != session.prefixes.begin() && Overlap(*std::prev(next), prefix))
    return &*std::prev(next);
  return next != session.prefixes.end() && Overlap(*next, prefix) ? &*next : nullptr;
}

// A client would hear twice of a key.
bool PrefixesOverlap(CommandContext& ctx, std::span<const std::string_view> prefixes) {
  const auto refuse = [&](std::string_view prefix, std::string_view kind, std::string_view other) {
    ctx.reply.Error(
        fmt::format("ERR Prefix '{}' overlaps with {} prefix '{}'. Prefixes for a single client "
                    "must not overlap.",
                    UntilNul(prefix), kind, UntilNul(other)));
    return true;
  };
  for (size_t i = 0; i < prefixes.size(); ++i) {
    if (const std::string* known = KnownOverlap(ctx.session, prefixes[i]); known != nullptr)
      return refuse(prefixes[i], "an existing", *known);
    for (size_t j = i + 1; j < prefixes.size(); ++j) {
      if (Overlap(prefixes[i], prefixes[j]))
        return refuse(prefixes[i], "another provided", prefixes[j]);
    }
  }
  return false;
}

void TurnOn(CommandContext& ctx, const TrackingOptions& options) {
  Session& session = ctx.session;
  session.shared.redirect.store(static_cast<uint64_t>(options.redirect), std::memory_order_relaxed);
  session.shared.tracking.store(options.flags | kTracks, std::memory_order_relaxed);
  ctx.services.clients->BeginTracking(session);
  if (!(options.flags & kBroadcast)) return;
  std::vector<std::string_view> prefixes = options.prefixes;
  if (prefixes.empty()) prefixes.emplace_back();
  constexpr uint64_t kRecordBytes = 150;  // here, and in the list of all clients'
  uint64_t bytes = session.shared.prefix_bytes.load(std::memory_order_relaxed);
  for (const std::string_view prefix : prefixes) {
    if (!session.prefixes.emplace(prefix).second) continue;
    ctx.services.clients->prefixes().Add(prefix, session.id);
    bytes += kRecordBytes + prefix.size();
  }
  session.shared.prefix_bytes.store(bytes, std::memory_order_relaxed);
}

}  // namespace

void ClientTracking(CommandContext& ctx) {
  const auto options = ParseTracking(ctx);
  if (!options) return;
  if (IsToken(ctx.args[2], "on")) {
    const std::string_view conflict = Conflict(TrackingFlags(ctx.session), *options);
    if (!conflict.empty()) return ctx.reply.Error(conflict);
    if (PrefixesOverlap(ctx, options->prefixes)) return;
    TurnOn(ctx, *options);
  } else if (IsToken(ctx.args[2], "off")) {
    ctx.services.clients->EndTracking(ctx.session);
  } else {
    return ctx.reply.Error(errors::kSyntax);
  }
  ctx.reply.Ok();
}

void ClientCaching(CommandContext& ctx) {
  const uint8_t flags = TrackingFlags(ctx.session);
  const bool yes = IsToken(ctx.args[2], "yes");
  if (!(flags & kTracks)) {
    return ctx.reply.Error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  }
  if (!yes && !IsToken(ctx.args[2], "no")) return ctx.reply.Error(errors::kSyntax);
  if (yes && !(flags & kOptIn)) {
    return ctx.reply.Error(
        "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
  }
  if (!yes && !(flags & kOptOut)) {
    return ctx.reply.Error(
        "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  }
  ctx.session.caching_given = true;
  ctx.reply.Ok();
}

void ClientGetRedir(CommandContext& ctx) { ctx.reply.Integer(RedirectOf(ctx.session)); }

void ClientTrackingInfo(CommandContext& ctx) {
  const uint8_t flags = TrackingFlags(ctx.session);
  std::vector<std::string_view> words = {flags & kTracks ? "on" : "off"};
  const auto add = [&](TrackingFlag flag, std::string_view word, std::string_view caching) {
    if (!(flags & flag)) return;
    words.push_back(word);
    if (!caching.empty() && ctx.session.caching_given) words.push_back(caching);
  };
  add(kBroadcast, "bcast", {});
  add(kOptIn, "optin", "caching-yes");
  add(kOptOut, "optout", "caching-no");
  add(kNoLoop, "noloop", {});
  add(kBrokenRedirect, "broken_redirect", {});
  ctx.reply.Map(3);
  ctx.reply.BulkString("flags");
  ctx.reply.Set(words.size());
  for (const std::string_view word : words) ctx.reply.BulkString(word);
  ctx.reply.BulkString("redirect");
  ctx.reply.Integer(RedirectOf(ctx.session));
  ctx.reply.BulkString("prefixes");
  ctx.reply.Array(ctx.session.prefixes.size());
  for (const std::string& prefix : ctx.session.prefixes) ctx.reply.BulkString(prefix);
}

}  // namespace holdfast::commands
