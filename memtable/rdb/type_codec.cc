#include "memtable/rdb/type_codec.h"

#include <algorithm>

#include "holdfast/text.h"
#include "memtable/rdb/payload.h"
#include "memtable/tree/tree_residency.h"

namespace holdfast::memtable {
namespace {

std::optional<ModuleId> RestoredModule(std::span<const std::string_view> args) {
  const bool restores =
      EqualIgnoringCase(args[0], "restore") || EqualIgnoringCase(args[0], "restore-asking");
  return restores && args.size() > 3 ? ModuleOfPayload(args[3]) : std::nullopt;
}

}  // namespace

std::optional<ValueType> TypeOfModule(std::string_view name) {
  for (const TypeRow& row : kValueTypes) {
    const TypeCodec* codec = CodecOf(row.type);
    if (codec != nullptr && std::ranges::count(codec->module_names, name) > 0) return row.type;
  }
  return std::nullopt;
}

std::optional<ValueType> ModuleTypeOfCommand(std::span<const std::string_view> args) {
  for (const TypeRow& row : kValueTypes) {
    const std::string_view prefix = row.module.command_prefix;
    if (!prefix.empty() && EqualIgnoringCase(args[0].substr(0, prefix.size()), prefix))
      return row.type;
  }
  const std::optional<ModuleId> id = RestoredModule(args);
  return id ? TypeOfModule(id->name) : std::nullopt;
}

bool NeedsHoldfast(ValueType type, std::span<const std::string_view> args) {
  const std::optional<ModuleId> id = RestoredModule(args);
  return id ? id->IsOwn() : RowOf(type).module.codec().needs_holdfast(args);
}

Status ForEachRunOf(const CollectionView& value, const TakePart& take) {
  if (value.object() != nullptr) return ForEachPage(value.object()->pages, take);
  return value.pack().empty() ? Status() : take(value.pack());
}

}  // namespace holdfast::memtable
