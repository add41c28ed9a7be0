// The arguments of XRANGE, XPENDING, XCLAIM, XAUTOCLAIM, XNACK, XDELEX, XACKDEL and XINFO STREAM,
// for their handlers and their plans. Any thread may call the parsers. They report an error to the
// reader and return nullopt.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/commands/shared/argument_reader.h"
#include "memtable/stream/stream_groups.h"
#include "memtable/stream/stream_parts.h"
#include "memtable/stream/stream_removal.h"

namespace holdfast::commands {

struct StreamRangeOptions {
  memtable::EntryRange range;
  bool none = false;  // COUNT was 0 or negative.
};
std::optional<StreamRangeOptions> ParseRange(const ArgumentReader& reader, bool backwards);

struct PendingRange {
  int64_t least_idle_ms = 0;
  memtable::StreamId first;
  memtable::StreamId last;
  uint64_t count = 0;
  std::optional<std::string_view> consumer;

  bool IsIdle(const memtable::PendingEntry& entry, UnixMs now_ms) const {
    return least_idle_ms == 0 || now_ms - entry.delivered_ms >= least_idle_ms;
  }
};
std::optional<PendingRange> ParsePendingRange(const ArgumentReader& reader);

struct ClaimOptions {
  int64_t least_idle_ms = 0;
  std::vector<memtable::StreamId> ids;
  std::optional<int64_t> delivered_ms;
  int64_t deliveries = -1;  // below 0: one more than before
  bool force = false;
  bool only_ids = false;  // JUSTID
  memtable::StreamId last_id;
};
std::optional<ClaimOptions> ParseClaim(const ArgumentReader& reader);

struct AutoClaimOptions {
  int64_t least_idle_ms = 0;
  memtable::StreamId first;
  uint64_t count = 100;
  bool only_ids = false;

  // How many pending entries the command looks at, at most.
  uint64_t MostLooks() const { return count * 10; }
  bool IsIdle(const memtable::PendingEntry& entry, UnixMs now_ms) const {
    return least_idle_ms == 0 || now_ms - entry.delivered_ms >= least_idle_ms;
  }
};
std::optional<AutoClaimOptions> ParseAutoClaim(const ArgumentReader& reader);

struct NackOptions {
  enum class Mode : uint8_t { kSilent, kFail, kFatal };
  Mode mode = Mode::kFail;
  std::vector<memtable::StreamId> ids;
  std::optional<int64_t> deliveries;  // RETRYCOUNT overrides the mode.
  bool force = false;

  // Returns the delivery count that an entry has once it is released.
  uint64_t DeliveriesAfter(uint64_t before) const;
};
std::optional<NackOptions> ParseNack(const ArgumentReader& reader);

// Recognizes KEEPREF, DELREF and ACKED.
std::optional<memtable::References> ReferencesOption(std::string_view word);

// The IDs of XDELEX and XACKDEL are parsed later, because they may be invalid if the key is
// missing.
struct DeleteOptions {
  memtable::References references = memtable::References::kKeep;
  size_t first_id = 0;  // This is a position among the arguments.
  size_t ids = 0;
};
std::optional<DeleteOptions> ParseDelete(const ArgumentReader& reader, size_t first_option);

// Returns the count of XINFO STREAM key FULL [COUNT count], where 0 means all.
std::optional<uint64_t> ParseFull(const ArgumentReader& reader);

}  // namespace holdfast::commands
