// Parses the arguments of XREAD and XREADGROUP: the streams, their start IDs and the count.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/commands/context.h"
#include "engine/commands/shared/argument_reader.h"
#include "memtable/stream/stream_id.h"

namespace holdfast::commands {

struct ReadArguments {
  std::optional<int64_t> block_ms;       // 0: for ever
  uint64_t count = 0;                    // 0: all
  bool acknowledged = false;             // NOACK
  std::optional<int64_t> claim_idle_ms;  // CLAIM
  std::string_view group;
  std::string_view consumer;
  size_t first_key = 0;
  size_t streams = 0;

  size_t IdOf(size_t stream) const { return first_key + streams + stream; }  // the argument
};

// All but the ids, which need the keys. Null: an error was answered.
std::optional<ReadArguments> ParseReadArguments(const ArgumentReader& reader, bool of_group);

// Whether the ID of a stream is "+".
bool AsksForLastEntry(std::string_view id);

// Where the first key stands, for the key specs: what follows STREAMS, unless that is the value of
// an option. 0: there is none.
size_t FirstStream(std::span<const std::string_view> args);

// Whether a client that waits in XREAD, or XREADGROUP, would get something of the key, be it an
// error.
bool HasForReader(std::span<const std::string_view> args, keyspace::KeyAccess& access,
                  const keyspace::KeyHandle& key);
bool HasForGroup(std::span<const std::string_view> args, keyspace::KeyAccess& access,
                 const keyspace::KeyHandle& key);
// XREADGROUP with CLAIM also waits for pending entries to become idle, which changes no key. For
// such a command, this returns the milliseconds after which HasForGroup should be asked again.
std::optional<int64_t> MsUntilClaimable(const CommandSpec& spec,
                                        std::span<const std::string_view> args,
                                        keyspace::KeyAccess& access,
                                        const keyspace::KeyHandle& key);

}  // namespace holdfast::commands
