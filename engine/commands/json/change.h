// Runs a JSON command that changes documents, so that it has its whole effect or none.
//
// A command with one key, short arguments and a path with at most one match edits the key's value
// in place. Every other command edits drafts, which replace the values if it succeeds. It does so
// without its locks if it may take long or needs a window (engine/commands/prepared_work.h).
//
// An operation therefore sees nothing but its Change, and may run more than once. It must not fail
// after it has edited its only match. It replies last, and only if it succeeds.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "engine/commands/context.h"
#include "engine/commands/json/editor.h"
#include "engine/commands/json/effects.h"
#include "engine/commands/json/request.h"
#include "holdfast/result.h"

namespace holdfast::commands::documents {

// These are the indexes of the keys that get the command's keyspace event.
using NotifiedKeys = InlineVector<size_t, 4>;

struct Change {
  Arguments args;
  const Limits& limits;
  const PathArgument& path;
  std::span<Editor* const> editors;  // A key that is named twice has the same editor twice.
  ReplySink& reply;
  Effects& effects;
  NotifiedKeys& notified;

  Editor& editor() const { return *editors.front(); }
  void Notify(size_t key = 0) const { notified.push_back(key); }
};

using Operation = Status (*)(Change& change);
void RunChange(CommandContext& ctx, std::string_view event, std::string_view path,
               Operation operation);
// This is for JSON.MSET, which has a path after each key and leaves Change::path unused.
void RunChangeOfKeys(CommandContext& ctx, std::string_view event, Operation operation);

}  // namespace holdfast::commands::documents
