// The HyperLogLog handlers share these errors, and these functions that read and store a sketch.
#pragma once

#include <string_view>

#include "engine/commands/context.h"
#include "engine/commands/hyperloglog/sketch_editor.h"
#include "memtable/entry.h"

namespace holdfast::commands {

inline constexpr std::string_view kDamagedSketch = "INVALIDOBJ Corrupted HLL object detected";

// The value of an entry that is there; an empty view after answering that it is none. The bytes lie
// in the entry or in `scratch`.
std::string_view SketchOf(CommandContext& ctx, const memtable::Entry& entry,
                          memtable::Entry::Scratch& scratch);

// Each of `ranks` becomes at least what the keys have; an absent one has nothing. An expired one is
// deleted before if the command is a write. Nothing after answering an error; else whether one of
// them is dense.
std::optional<bool> RaiseRanksOfKeys(CommandContext& ctx, Ranks& ranks);

// hll-sparse-max-bytes. As in Redis it holds for the log's replay too: a sketch has the same
// elements in either form.
uint64_t SparseLimit(const CommandContext& ctx);

// `existing` is what ForWrite found; its expiration stays.
void StoreSketch(CommandContext& ctx, const keyspace::KeyHandle& key, memtable::Entry* existing,
                 std::string_view value);

}  // namespace holdfast::commands
