// REPLCONF, SYNC and PSYNC: the commands that a replica sends to its primary.
#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>

#include "engine/commands/arguments.h"
#include "engine/commands/replication.h"
#include "engine/commands/replication/handlers.h"
#include "engine/config/config.h"
#include "holdfast/bytes.h"
#include "holdfast/number.h"

namespace holdfast::commands {
namespace {

using Product = ReplicaOffer::Product;

bool HasSocket(const Session& session) {
  return session.connection != nullptr && session.connection->FileDescriptor() >= 0 &&
         session.mailbox != nullptr;
}

void TakeCapability(std::string_view name, ReplicaOffer& offer) {
  if (IsToken(name, "psync2")) offer.takes_new_id = true;
  if (IsToken(name, "holdfast")) offer.product = Product::kHoldfast;
  if (IsToken(name, "rdb-channel-repl")) offer.product = Product::kRedis8;
}

// Only Valkey and Holdfast announce a version.
void TakeVersion(std::string_view version, ReplicaOffer& offer) {
  constexpr int64_t kFirstWithFieldExpiry = 9;
  const int64_t major = ParseInteger(version.substr(0, version.find('.'))).value_or(0);
  if (offer.product == Product::kUnknown && major >= kFirstWithFieldExpiry)
    offer.product = Product::kValkey9;
}

// Returns false after it has replied with an error.
bool TakeOption(CommandContext& ctx, size_t index, ReplicaOffer& offer) {
  const std::string_view name = ctx.args[index];
  const std::string_view value = ctx.args[index + 1];
  std::string error;
  if (IsToken(name, "listening-port")) {
    const std::optional<int64_t> port = IntegerArgument(ctx, index + 1);
    offer.port = port.value_or(offer.port);
    return port.has_value();
  }
  if (IsToken(name, "rdb-only")) {
    const std::optional<int64_t> only = RangedIntegerArgument(ctx, index + 1, 0, 1);
    if (only) offer.only_rdb = *only == 1;
    return only.has_value();
  }
  if (IsToken(name, "capa")) {
    TakeCapability(value, offer);
  } else if (IsToken(name, "version")) {
    TakeVersion(value, offer);
  } else if (IsToken(name, "ip-address")) {
    if (IsHostName(value)) offer.address = value;
    if (!IsHostName(value)) error = "ERR REPLCONF ip-address is not a host name or an address";
  } else if (IsToken(name, "rdb-filter-only")) {
    // An empty list asks for a file without any data, and that of the functions serves for it too.
    if (value.empty() || IsToken(value, "functions")) {
      offer.only_functions = true;
    } else {
      error = fmt::format("ERR Unsupported rdb-filter-only option: {}", UntilNul(value));
    }
  } else {
    error = fmt::format("ERR Unrecognized REPLCONF option: {}", UntilNul(name));
  }
  if (!error.empty()) ctx.reply.Error(error);
  return error.empty();
}

// REPLCONF ACK offset [FACK offset]
void TakeAcknowledgement(CommandContext& ctx, size_t index) {
  const auto offset_at = [&ctx](size_t at) {
    return static_cast<uint64_t>(std::max<int64_t>(ParseInteger(ctx.args[at]).value_or(0), 0));
  };
  const bool has_synced = index + 3 < ctx.args.size() && IsToken(ctx.args[index + 2], "fack");
  ctx.services.replication->Acknowledge(ctx.session.id, offset_at(index + 1),
                                        has_synced ? offset_at(index + 3) : 0);
}

// A Redis primary sends this at the end of its FAILOVER, to make this store the primary. Returns
// false after it has replied with an error.
bool TakeOver(CommandContext& ctx) {
  const LinkFigures link = ctx.services.replication->Figures().link;
  std::string error;
  if (ctx.services.cluster != nullptr || !link.primary) {
    error = "ERR PSYNC FAILOVER can't be sent to a master.";
  } else if (!EqualIgnoringCase(link.id, ctx.args[1])) {
    error = "ERR PSYNC FAILOVER replid must match my replid.";
  } else {
    const config::Setting setting[] = {{"replicaof", "no one"}};
    if (const Status set = ctx.services.config->Set(setting, {.own_command = true}); !set)
      error = set.error().message;
  }
  if (!error.empty()) ctx.reply.Error(error);
  return error.empty();
}

// All replies come from the replica's sender.
void BeginReplication(CommandContext& ctx, const std::optional<ResumeRequest>& resume) {
  if (ctx.session.shared.IsReplica()) return;
  if (!HasSocket(ctx.session))
    return ctx.reply.Error("ERR a replica needs a connection to a listener of the store");
  if (ctx.session.shared.monitor.load(std::memory_order_relaxed) || ctx.session.subscribed)
    return ctx.reply.Error("ERR a monitor or a subscriber cannot become a replica");
  if (const Status served = ctx.services.replication->Serve(ctx.session, resume); !served)
    ctx.reply.Error(served.error().message);
}

}  // namespace

void ReplConf(CommandContext& ctx) {
  if (ctx.args.size() % 2 == 0) return ctx.reply.Error(errors::kSyntax);
  Session& session = ctx.session;
  if (session.replica_offer == nullptr) session.replica_offer = std::make_shared<ReplicaOffer>();
  for (size_t i = 1; i < ctx.args.size(); i += 2) {
    const bool acknowledges = IsToken(ctx.args[i], "ack");
    if (acknowledges && session.shared.IsReplica()) TakeAcknowledgement(ctx, i);
    if (acknowledges || IsToken(ctx.args[i], "getack")) {
      // These have no reply, unless its absence would break a transaction or an embedded call.
      if (ctx.InExec() || !HasSocket(session)) ctx.reply.Ok();
      return;
    }
    if (!TakeOption(ctx, i, *session.replica_offer)) return;
  }
  ctx.reply.Ok();
}

void Sync(CommandContext& ctx) { BeginReplication(ctx, std::nullopt); }

void PartialSync(CommandContext& ctx) {
  const std::optional<int64_t> offset = IntegerArgument(ctx, 2);
  if (!offset) return;
  if (ctx.args.size() > 3 && IsToken(ctx.args[3], "failover") && !TakeOver(ctx)) return;
  BeginReplication(ctx, ResumeRequest{.id = std::string(ctx.args[1]), .next_offset = *offset});
}

}  // namespace holdfast::commands
