// Everything that the monitor shows of a store, as of one moment. A Reading is a plain value that
// does not refer to the store, so it stays valid when a cluster node replaces its store.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/stats/info_field.h"
#include "engine/stats/statistics.h"
#include "holdfast/clock.h"

namespace holdfast {
class Store;
}

namespace holdfast::monitor {

// Bucket b counts the durations below 2^b * 1024 ns that fit no lower bucket. The last one also
// counts all longer durations.
struct Histogram {
  using Buckets = std::array<uint64_t, commands::kLatencyBuckets>;
  static double BoundSeconds(size_t bucket) {
    return static_cast<double>(uint64_t{1024} << bucket) / 1e9;
  }

  Buckets buckets{};
  uint64_t total_ns = 0;
};

struct CommandLatency {
  std::string command;
  Histogram histogram;
};

struct Member {
  std::string id;
  std::string address;
  std::string_view role;
  bool is_self = false;
  bool connected = false;
  std::optional<uint64_t> lag_entries;  // Only the leader knows it.
};

// A server that follows this one by Redis's replication protocol.
struct Replica {
  std::string address;
  std::string_view state;
  std::optional<uint64_t> lag_bytes;  // It is unknown until the replica is online.
  int64_t silent_seconds = 0;         // The time since its last acknowledgement.
};

struct Reading {
  // Returns nothing if INFO has no such field, or if the field is text.
  std::optional<double> Number(std::string_view field_name) const {
    for (const commands::InfoSection& section : sections) {
      for (const commands::InfoField& field : section.fields) {
        if (field.name() == field_name && !field.is_text()) return field.number();
      }
    }
    return std::nullopt;
  }

  UnixMs unix_ms = 0;
  int64_t monotonic_ms = 0;
  std::string_view why_not_ready;
  bool script_busy = false;
  std::vector<commands::InfoSection> sections;
  std::vector<CommandLatency> command_latencies;
  Histogram log_syncs;
  double log_lag_seconds = 0;  // The age of the oldest write to the log that is not synced.
  double snapshot_age_seconds = 0;
  std::vector<commands::SlowlogEntry> slow_log;  // The newest entries, newest first.
  std::vector<Member> members;                   // It is empty outside a cluster.
  std::vector<Replica> replicas;
};

// Any thread may call it. Like INFO it locks each shard in turn, so it may block.
Reading TakeReading(Store& store);

}  // namespace holdfast::monitor
