// Applies a primary's commands to a store that is serving, and logs their effects.
//
// It writes like any other writer, so the log, the cold tier, a cluster, keyspace events and the
// store's own replicas need no special code for it. But its commands run as in a replay: no key
// expires, and they are not refused for permissions or memory. A slice of whole groups runs
// atomically like a script, and is logged as one record that ends with the position after it. The
// data and the position therefore agree after any crash. As in Redis, the commands of the stream
// count in the statistics and are shown by MONITOR, but those that load an RDB file are not.
//
// The link's thread owns it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "aof/read/log_batch.h"
#include "engine/core/primary_position.h"
#include "engine/execution/slice_writer.h"
#include "engine/execution/state/prepared_command.h"
#include "engine/persistence/replay/unsupported_types.h"
#include "engine/session/session.h"
#include "holdfast/reply.h"
#include "holdfast/result.h"

namespace holdfast {

class PrimaryWriter {
 public:
  // It is called about once a millisecond while the writer waits, and is told the reason if an
  // operator has to act. If it returns false, the call fails with kUnavailable.
  using Waiting = std::function<bool(std::string_view reason)>;
  // Returns the position after so many groups of the batch.
  using PositionAfter = std::function<PrimaryPosition(size_t groups)>;

  // CLIENT PAUSE holds the writer up, unless `is_awaited` says that a REPLICAOF waits for it.
  PrimaryWriter(Execution& execution, std::function<bool()> is_awaited);

  // Returns false on a node of a cluster that does not lead. Otherwise it takes over the store's
  // position, and the other methods fail once another leader has changed that.
  bool Begin();
  bool StillLeads();
  Execution& execution() { return thread_.execution; }
  const PrimaryPosition& position() const { return position_.position; }
  // The log must cover this before the position may be acknowledged.
  uint64_t log_position() const { return log_position_; }

  // Applies the groups in order. kUnsupported names a command that cannot be applied, and the
  // groups before it have been applied. If a transaction fails halfway, its position is void.
  Status Apply(const aof::LogBatch& batch, const PositionAfter& after, const Waiting& waiting);
  // Logs commands whose effects the keyspace has already, without running them.
  Status LogApplied(const aof::LogBatch& batch, const PrimaryPosition& position,
                    const Waiting& waiting);
  // Whether the last error came from a command that this store knows, but that does not fit its
  // data.
  bool TakeDataDiffers() { return std::exchange(data_differs_, false); }
  // Logs how many commands `skip-unsupported-types` has left out so far.
  void ReportSkipped() { skipped_.ReportTotal(); }
  // Logs a new position without a change of the data.
  Status Record(const PrimaryPosition& position, const Waiting& waiting);
  // Deletes all keys and functions, and logs `position`.
  Status Clear(const PrimaryPosition& position, const Waiting& waiting);

 private:
  struct Slice {
    size_t begin = 0;
    size_t end = 0;
    uint64_t bytes = 0;
  };

  Status Resolve(const aof::LogBatch& batch, size_t& groups);
  Status ResolveCommand(PreparedCommand& command, uint32_t database);
  Slice NextSlice(const aof::LogBatch& batch, size_t begin, size_t groups) const;
  Status ApplySlice(const aof::LogBatch& batch, Slice& slice, const PositionAfter& after,
                    const Waiting& waiting);
  Status Enter(uint64_t bytes, bool frees, const Waiting& waiting);
  bool IsAdmitted(uint64_t bytes, bool frees, std::string& reason);
  void LetReadersIn();
  Status RunGroup(const aof::LogBatch& batch, const aof::LogGroup& group);
  Status ApplyCommand(int database, const PreparedCommand& command, UnixMs now_ms);
  Status RunCommand(int database, const PreparedCommand& command, UnixMs now_ms);
  Status SkipCommand(int database, std::span<const std::string_view> args, UnixMs now_ms);
  bool IsCounted() const { return !position_.position.incomplete; }
  void CountCall(const PreparedCommand& command, const ReplySink& reply);
  void CountFraming(std::initializer_list<std::string_view> args);
  void Select(int database);
  void Commit(const PrimaryPosition& position);

  const std::function<bool()> is_awaited_;
  SliceWriter writer_;
  ThreadState& thread_ = writer_.thread;
  commands::Session& session_ = writer_.session;
  std::vector<PreparedCommand> commands_;
  SkippedCommands skipped_;
  bool skips_unsupported_types_ = false;  // It is read once for each batch.
  PositionKeeper::Versioned position_;
  PrimaryPosition noted_;  // This is the position that the log has.
  uint64_t log_position_ = 0;
  int64_t busy_since_ns_ = 0;  // Slices have followed each other closely since then.
  int64_t slice_ended_ns_ = 0;
  bool libraries_changed_ = false;
  bool data_differs_ = false;
  bool only_logs_ = false;
};

}  // namespace holdfast
