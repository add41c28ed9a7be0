#include "server/cluster/move/incoming_commands.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/commands/network.h"
#include "engine/core/map_keeper.h"
#include "engine/execution/stages/invoke.h"
#include "engine/execution/stages/lock_loaded.h"
#include "engine/execution/stages/reply_sinks.h"
#include "engine/execution/state/command_traits.h"
#include "engine/keyspace/cold_key_flag.h"
#include "engine/persistence/replay/replay.h"
#include "engine/persistence/replay/replay_failures.h"
#include "holdfast/check.h"
#include "server/cluster/raft/store_role.h"

namespace holdfast::cluster {
namespace {

std::unexpected<Error> CannotRunMoved(std::span<const std::string_view> args,
                                      std::string_view reason) {
  return MakeError(ErrorCode::kUnsupported,
                   fmt::format("the target cannot apply {}: {}", DescribeLogged(args), reason));
}

std::unexpected<Error> TargetRefusesData(std::string_view reason) {
  return MakeError(ErrorCode::kNoSpace, fmt::format("the target takes no more data: {}", reason));
}

bool AdmitsIncoming(const commands::Placement& placement, const IncomingShards& incoming) {
  if (!placement.is_listed()) return false;
  if (incoming.is_import) {
    const commands::MapImport& open = placement.map().import;
    return open.is_open() && open.attempt == incoming.id &&
           open.phase != commands::ImportPhase::kChecking;
  }
  const commands::SlotMove* move = placement.map().FindMove(incoming.id);
  return move != nullptr && move->shards == incoming.shards && move->target == placement.name();
}

}  // namespace

IncomingCommands::IncomingCommands(Execution& execution, StoreRole& role, uint64_t term,
                                   const IncomingShards& incoming)
    : role_(role), term_(term), incoming_(incoming), writer_(execution) {
  session_.may_block = false;
  session_.is_applier = true;
  thread_.EndTurn();
}

Result<size_t> IncomingCommands::RunSome(std::span<const MovedCommand> moved) {
  HF_CHECK(!moved.empty());
  thread_.BeginTurn();
  Result<size_t> done = RunSlice(moved);
  thread_.loader.Release(session_);
  claim_.End();
  thread_.EndTurn();
  return done;
}

Result<size_t> IncomingCommands::RunSlice(std::span<const MovedCommand> moved) {
  // The permit is taken first, so the term cannot change after it has been checked.
  const bool may_write = thread_.role.TryLead();
  if (!role_.LeadsIn(term_))
    return MakeError(ErrorCode::kUnavailable, "the target has changed its leader");
  if (!may_write) return 0;
  const uint64_t bytes = HF_TRY(ResolveSlice(moved));
  if (!HF_TRY(Admit(bytes))) return 0;
  ReadAhead(moved);
  eviction::MemoryBudget& budget = thread_.batch.budget();
  const bool may_end_early = !budget.FarAboveLimit();
  size_t done = 0;
  while (done < slice_.size()) {
    const Result<bool> ran = Run(moved[done], slice_[done]);
    writer_.committer.Finish();
    if (!ran && ran.error().code == ErrorCode::kNoSpace)
      return MakeError(ErrorCode::kIoError, ran.error().message);
    if (!HF_TRY(ran)) break;
    ++done;
    if (may_end_early && budget.FarAboveLimit()) break;
  }
  return done;
}

bool IncomingCommands::IsImported(const PreparedCommand& command, std::string_view name) const {
  return incoming_.is_import && command.entry->spec->name == name;
}

// Returns the size of the slice's arguments.
Result<uint64_t> IncomingCommands::ResolveSlice(std::span<const MovedCommand> moved) {
  constexpr size_t kMostCommands = 128;
  constexpr uint64_t kMostBytes = uint64_t{64} << 10;
  slice_.clear();
  uint64_t bytes = 0;
  for (const MovedCommand& next : moved) {
    if (std::cmp_greater_equal(next.database, thread_.keyspace.databases())) {
      return CannotRunMoved(
          next.args, fmt::format("it is for database {}, so raise 'databases'", next.database));
    }
    PreparedCommand command{.args = next.args, .entry = nullptr, .key = {}};
    if (!ResolveLogged(thread_.core, command, static_cast<int>(next.database), {}, 0) ||
        (ChangesNoData(command) && !IsImported(command, "exists")) ||
        (!commands::NamesKeys(command.entry->spec->locking) && !IsImported(command, "flushall")))
      return CannotRunMoved(next.args, "it is not a command that changes keys");
    slice_.push_back(command);
    bytes += ArgumentBytes(next.args);
    if (slice_.size() == kMostCommands || bytes >= kMostBytes) break;
  }
  return bytes;
}

// A move waits where a client would wait. It usually fails where a client would get an error.
Result<bool> IncomingCommands::Admit(uint64_t bytes) {
  // The replies to the target's own clients wait until all of this has been committed.
  constexpr uint64_t kMostUncommittedBytes = uint64_t{1} << 20;
  // The flush of an import is what makes room on a full disk.
  const bool frees = slice_.size() == 1 && IsImported(slice_.front(), "flushall");
  LogHandle& log = thread_.core.log();
  const aof::AdmissionState state =
      log.AdmitsAll() ? aof::AdmissionState::kOpen : log.Admission(frees, 2 * bytes, claim_);
  if (state == aof::AdmissionState::kRefused) return TargetRefusesData(log.RefusalText());
  WriteVerdict& verdict = thread_.core.write_verdict();
  if (const std::string_view refusal = verdict.Refusal({.grows = !frees}); !refusal.empty())
    return TargetRefusesData(refusal);
  if (state != aof::AdmissionState::kOpen || thread_.batch.paused()) return false;
  const uint64_t covered = log.Covered();
  if (role_.log().tail() > covered + kMostUncommittedBytes) return false;
  if (frees) return true;
  return HF_TRY(AdmitToMemory()) && verdict.TryAdmit(bytes, /*adds_data=*/true);
}

Result<bool> IncomingCommands::AdmitToMemory() {
  const MemoryVerdict verdict = memory_.AdmitScript(session_, slice_.back().args);
  if (verdict == MemoryVerdict::kTierFails) return TargetRefusesData(memory_.RefusalText(verdict));
  // A slow disk can stall eviction for some seconds, which must not restart a move. An import shows
  // this error, and tries again.
  if (verdict == MemoryVerdict::kRefused && (incoming_.is_import || !thread_.batch.evicts()))
    return TargetRefusesData("it is at 'maxmemory', and eviction cannot make room");
  return verdict == MemoryVerdict::kGranted;
}

// The cold keys of a slice are read together.
void IncomingCommands::ReadAhead(std::span<const MovedCommand> moved) {
  if (!keyspace::ColdKeyFlag::AnyKeyIsCold(thread_.keyspace)) return;
  session_.loads = std::make_shared<keyspace::LoadSet>(nullptr);
  for (size_t i = 0; i < slice_.size(); ++i) {
    if (Overwrites(thread_.keyspace, slice_[i])) continue;
    session_.SetDatabase(static_cast<int>(moved[i].database));
    thread_.loader.LookAhead(session_, slice_[i]);
  }
  session_.loads->ReadInPlace(thread_.keyspace);
}

// Returns false if a script is using the shard.
Result<bool> IncomingCommands::Run(const MovedCommand& moved, const PreparedCommand& command) {
  session_.SetDatabase(static_cast<int>(moved.database));
  keyspace::LockedShards locks(thread_.keyspace);
  const auto keys = HF_TRY(LockLoaded(thread_, session_.database, command, locks));
  HF_TRY_STATUS(CheckOpen(keys));
  if (!thread_.script.MayUse(locks)) return false;
  keyspace::KeyAccess access(thread_.keyspace, {.now_ms = thread_.batch.now_ms(),
                                                .log = thread_.log.ChangeLog(),
                                                .replaying = true,
                                                .rule = &thread_.batch.access_rule(),
                                                .random = &thread_.batch.eviction_random()});
  HF_CHECK(access.log() != nullptr);
  if (IsImported(command, "exists")) {
    if (access.Peek(keys.front()) == nullptr) return true;
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("the key '{}' of database {} is in two sources",
                                 commands::Printable(command.args[1]), moved.database));
  }
  ErrorSink reply;
  commands::CommandContext context =
      MakeContext(thread_, session_, *command.entry, command.args, reply, keys, access, locks);
  if (moved.logged_ms != 0) context.now_ms = moved.logged_ms;
  Status read;
  context.window_status = &read;
  Invoke(thread_, context);
  writer_.committer.Commit(access, locks);
  HF_TRY_STATUS(read);
  if (context.must_wait || context.run_again || !context.unknown_keys.empty())
    return CannotRunMoved(command.args, "it does not belong in a log");
  if (reply.errors() != 0) return CannotRunMoved(command.args, reply.text());
  return true;
}

// The map changes only under the locks of all shards, so the answer holds until the commit (M4).
Status IncomingCommands::CheckOpen(std::span<const keyspace::KeyHandle> keys) {
  const auto is_moving = [this](const keyspace::KeyHandle& key) {
    return incoming_.shards[key.ref.slot / commands::kSlotsPerShard];
  };
  if ((keys.empty() && !incoming_.is_import) || !std::ranges::all_of(keys, is_moving))
    return MakeError(ErrorCode::kCorruption, "the source has sent a key outside the moving slots");
  const MapKeeper& map = thread_.core.map();
  if (map.version() == open_in_version_) return {};
  const auto placement = map.placement();
  if (placement == nullptr || !AdmitsIncoming(*placement, incoming_)) {
    return MakeError(ErrorCode::kUnavailable, incoming_.is_import ? "the import is no longer open"
                                                                  : "the move is no longer open");
  }
  open_in_version_ = placement->map().version;
  return {};
}

}  // namespace holdfast::cluster
