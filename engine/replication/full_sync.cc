#include "engine/replication/full_sync.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>
#include <utility>

#include "aof/read/preamble.h"
#include "engine/core/settings_keeper.h"
#include "engine/persistence/store_persistence.h"
#include "engine/replication/sync_load.h"
#include "engine/support/printable.h"
#include "holdfast/check.h"
#include "snapshot/rdb/rdb_preamble.h"

namespace holdfast {
namespace {

using commands::LinkFigures;
using commands::LinkState;

std::unexpected<Error> AboutRdb(std::string_view what, const Error& error) {
  return MakeError(error.code, fmt::format("the primary's RDB file {}: {}", what,
                                           PrintableExcerpt(error.message)));
}

std::unexpected<Error> SyncCancelled() { return MakeError(ErrorCode::kUnavailable, "cancelled"); }

}  // namespace

bool KeepWaiting(const LinkParts& parts, std::string_view reason) {
  if (!reason.empty()) {
    parts.control.UpdateFigures([reason](LinkFigures& figures) {
      figures.error = "the store takes no writes: " + PrintableExcerpt(reason);
    });
  }
  return reason.empty() ? !parts.control.closing() : parts.control.IsCurrent(parts.job);
}

Status FullSync::Run() {
  Core& core = parts_.core;
  const int64_t started_ms = core.clock().MonotonicMs();
  core.Report(LogLevel::kNotice, "Replication: a full synchronization has begun");
  keeps_file_ = persistence_.sync_file().IsWanted();
  Status replaced = Replace();
  if (keeps_file_) persistence_.sync_file().EndTransfer();
  HF_TRY_STATUS(std::move(replaced));
  core.Report(LogLevel::kNotice, fmt::format("Replication: the full synchronization took {} ms",
                                             core.clock().MonotonicMs() - started_ms));
  return {};
}

Status FullSync::Replace() {
  Core& core = parts_.core;
  Result<SpoolFile> file = CreateFile();
  if (!file) return AboutRdb("cannot be stored", file.error());
  const Result<uint64_t> bytes = Receive(*file);
  if (!bytes) return AboutRdb("was not received", bytes.error());
  if (const Status verified = Verify(*file, *bytes); !verified)
    return AboutRdb("was rejected, and the data is unchanged", verified.error());
  if (!parts_.control.BeginChanges(parts_.job)) return SyncCancelled();
  SyncLabel label{.rdb_bytes = *bytes, .id = offer_.id, .offset = offer_.offset};
  const Status kept = keeps_file_ ? persistence_.sync_file().Keep(file->file(), label) : Status();
  if (!kept) return AboutRdb("cannot be kept, and the data is unchanged", kept.error());
  core.Report(LogLevel::kNotice,
              fmt::format("Replication: replacing the data by an RDB file of {} bytes", *bytes));
  // The load goes on if the connection breaks or another request comes, because half of the data is
  // worth nothing.
  const auto waiting = [this](std::string_view reason) {
    KeepAlive();
    return KeepWaiting(parts_, reason);
  };
  SyncLoad load(core, persistence_, parts_.control, parts_.writer);
  if (const Status loaded = load.Run(file->file(), label, waiting); !loaded)
    return AboutRdb("was loaded only in part", loaded.error());
  return {};
}

Result<SpoolFile> FullSync::CreateFile() {
  Core& core = parts_.core;
  if (!keeps_file_) return SpoolFile::Create(core);
  return SpoolFile::Adopt(core, HF_TRY(persistence_.sync_file().BeginTransfer(offer_.rdb_bytes)),
                          core.config().Text("dir"));
}

// Returns the size of the file without its end mark. Nothing follows the mark until the replica has
// acknowledged it, so it is found at the end of what has arrived.
Result<uint64_t> FullSync::Receive(SpoolFile& file) {
  constexpr size_t kPieceBytes = 256 << 10;
  // A single sync at the end could take so long that the primary closes the connection.
  constexpr uint64_t kBytesPerSync = 32 << 20;
  const std::string& mark = offer_.end_mark;
  HF_CHECK(mark.empty() != (offer_.rdb_bytes == 0));
  HF_TRY_STATUS(file.CheckSize(offer_.rdb_bytes));
  const ProgressMeter::Task task(progress_, "Replication: receiving the RDB file",
                                 ProgressUnit::kBytes, offer_.rdb_bytes);
  std::string buffer(kPieceBytes, '\0');
  std::string head;
  std::string tail;
  while (mark.empty() ? file.size() < offer_.rdb_bytes : tail != mark) {
    if (!parts_.writer.StillLeads()) return SyncCancelled();
    const uint64_t most = mark.empty() ? offer_.rdb_bytes - file.size() : kPieceBytes;
    const size_t read = HF_TRY(parts_.connection.Read(
        std::span(buffer).first(std::min(kPieceBytes, most)), commands::IoTimeout::kCheckInterval));
    const std::string_view piece(buffer.data(), read);
    head += piece.substr(0, aof::kPreambleStartBytes - head.size());
    if (head.size() == aof::kPreambleStartBytes && !aof::BeginsPreamble(head))
      return MakeError(ErrorCode::kCorruption, "it does not begin like an RDB file");
    HF_TRY_STATUS(file.Append(piece));
    if (keeps_file_ && file.size() % kBytesPerSync < read) HF_TRY_STATUS(file.file().Sync());
    progress_.Update(file.size());
    tail += piece.substr(read - std::min(read, mark.size()));
    tail.erase(0, tail.size() - std::min(tail.size(), mark.size()));
    parts_.control.UpdateFigures([&](LinkFigures& figures) {
      figures.rdb_bytes = offer_.rdb_bytes;
      figures.rdb_received_bytes = file.size();
    });
  }
  return file.size() - mark.size();
}

// An acknowledgement of offset 0 makes the primary send its stream, and promises no data.
void FullSync::KeepAlive() {
  constexpr int64_t kIntervalMs = 1000;
  const int64_t now_ms = parts_.core.clock().MonotonicMs();
  if (now_ms >= next_ping_ms_) {
    next_ping_ms_ = now_ms + kIntervalMs;
    parts_.connection.Send({"REPLCONF", "ACK", "0"});
  }
  parts_.connection.Drain();
}

Status FullSync::Verify(SpoolFile& file, uint64_t bytes) {
  const ProgressMeter::Task task(progress_, "Replication: verifying the RDB file",
                                 ProgressUnit::kBytes, bytes);
  parts_.control.UpdateFigures([bytes](LinkFigures& figures) {
    figures.state = LinkState::kVerifying;
    figures.rdb_bytes = figures.rdb_received_bytes = bytes;
  });
  const auto rdb = HF_TRY(snapshot::RdbPreambles()(file.file(), bytes));
  for (aof::LogBatch batch; HF_TRY(rdb->Next(batch)); batch.Clear()) {
    if (!parts_.control.IsCurrent(parts_.job)) return SyncCancelled();
    for (const aof::LogCommand& command : batch.commands) {
      if (std::cmp_greater_equal(command.database, parts_.core.keyspace().databases())) {
        return MakeError(
            ErrorCode::kUnsupported,
            fmt::format("it has keys in database {}, so raise 'databases'", command.database));
      }
      std::string refusal = parts_.core.settings().RefusalOfLogged(batch.Args(command));
      if (refusal.empty()) refusal = HF_TRY(screen_(batch.Args(command), /*of_preamble=*/true));
      if (!refusal.empty()) return MakeError(ErrorCode::kUnsupported, refusal);
    }
    parts_.control.UpdateFigures(
        [&rdb](LinkFigures& figures) { figures.rdb_done_bytes = rdb->offset(); });
    progress_.Update(rdb->offset());
    KeepAlive();
  }
  if (rdb->offset() != bytes)
    return MakeError(ErrorCode::kCorruption, "other bytes follow its end");
  if (const std::string description = rdb->Describe(); description.contains("warning: "))
    parts_.core.Report(LogLevel::kWarning, "Replication: the primary's RDB file: " + description);
  return {};
}

}  // namespace holdfast
