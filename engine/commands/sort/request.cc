#include "engine/commands/sort/request.h"

#include <fmt/core.h>

#include <algorithm>

#include "engine/acl/sessions.h"
#include "engine/commands/arguments.h"
#include "engine/commands/sharded_view.h"
#include "engine/commands/shared/windows.h"
#include "engine/commands/sort/handlers.h"
#include "memtable/tree/stored_value.h"
#include "memtable/types/field_plans.h"

namespace holdfast::commands {
namespace {

// How many arguments the option at args[index] has; it may lack some of them.
size_t ArgumentsOf(std::string_view option) {
  if (IsToken(option, "limit")) return 2;
  return IsToken(option, "by") || IsToken(option, "get") || IsToken(option, "store") ? 1 : 0;
}

// A replay repeats what was allowed when it was logged.
bool MustKeepToSlot(const CommandContext& ctx) {
  if (ctx.access.replaying() || ctx.session.is_applier || ctx.services.cluster == nullptr)
    return false;
  return RefusesCrossSlot(*ctx.services.config, ShardedPlacement(ctx.services).get());
}

// False after the error: nobody can tell beforehand which keys a pattern stands for, so who uses
// one must have a right to read all. As in Redis, GET # needs it, too.
bool TakePattern(CommandContext& ctx, SortRequest& request, bool by, std::string_view text) {
  const KeyPattern pattern(text);
  if (by && !pattern.NamesKeys()) {
    request.keeps_order = true;
    return true;
  }
  if (!pattern.KeepsToSlotOf(ctx.args[1]) && MustKeepToSlot(ctx)) {
    ctx.reply.Error(
        fmt::format("ERR {} option of SORT denied in Cluster mode when keys formed by the "
                    "pattern may be in different slots.",
                    by ? "BY" : "GET"));
    return false;
  }
  if (!acl::MayReadAnyKey(ctx.session, ctx.entry, ctx.args)) {
    ctx.reply.Error(fmt::format("ERR {} option of SORT denied due to insufficient ACL permissions.",
                                by ? "BY" : "GET"));
    return false;
  }
  if (by) {
    request.by = pattern;
  } else {
    request.get.push_back(pattern);
  }
  return true;
}

// Options that are invalid are ignored, because the handler refuses them before it reads a page.
SortRequest PlannedSort(std::span<const std::string_view> args) {
  SortRequest request;
  for (size_t i = 2; i < args.size(); i += 1 + ArgumentsOf(args[i])) {
    if (i + ArgumentsOf(args[i]) >= args.size()) break;
    if (IsToken(args[i], "asc") || IsToken(args[i], "desc")) {
      request.descending = IsToken(args[i], "desc");
    } else if (IsToken(args[i], "limit")) {
      request.offset = ParseInteger(args[i + 1]).value_or(0);
      request.count = ParseInteger(args[i + 2]).value_or(0);
    } else if (IsToken(args[i], "by") && KeyPattern(args[i + 1]).NamesKeys()) {
      request.by.emplace(args[i + 1]);
    } else if (IsToken(args[i], "by")) {
      request.keeps_order = true;
    }
  }
  return request;
}

// A window holds all elements up to the end of the LIMIT, so it helps only if those are few.
void PlanSortedKey(PlanContext& plan) {
  using memtable::ValueType;
  const ValueType type = plan.type;
  if (!IsSortable(type)) return;
  const SortRequest request = PlannedSort(plan.args);
  const uint64_t size = plan.view.size();
  const auto [first, count] = request.RangeIn(size);
  // The members of a set may be sorted all the same, in a script or for STORE.
  if (request.keeps_order && type != ValueType::kSet) {
    const uint64_t from = request.descending ? size - first - count : first;
    plan.wants.Ranks(memtable::WhichTree::kFirst, from, from + count);
  } else if (request.keeps_order ? count <= size / 2 : !request.by && first + count <= size / 2) {
    // A window holds the elements up to the end of the LIMIT.
    WantOrUseWindow(plan, {.end = plan.wants.is_measuring() ? first + count : size});
  } else {
    plan.wants.Ranks(memtable::WhichTree::kFirst, 0, size);
  }
}

}  // namespace

KeyPattern::KeyPattern(std::string_view text) {
  const std::string_view searched = UntilNul(text);
  is_element_ = searched == "#";
  const size_t star = searched.find('*');
  names_keys_ = star != std::string_view::npos;
  if (!names_keys_) return;
  prefix_ = text.substr(0, star);
  suffix_ = text.substr(star + 1);
  const size_t arrow = searched.find("->", star + 1);
  if (arrow == std::string_view::npos || arrow + 2 == searched.size()) return;
  suffix_ = text.substr(star + 1, arrow - star - 1);
  field_ = text.substr(arrow + 2);
}

// A hash tag after the '*' does not count, because an element may contain braces.
bool KeyPattern::KeepsToSlotOf(std::string_view key) const {
  if (!names_keys_) return true;
  const size_t open = prefix_.find('{');
  const size_t close = prefix_.find('}', open);
  return close != std::string_view::npos && close > open + 1 &&
         memtable::SlotOf(prefix_) == memtable::SlotOf(key);
}

void KeyPattern::PutName(std::string_view element, std::string& name) const {
  name.assign(prefix_).append(element).append(suffix_);
}

std::pair<uint64_t, uint64_t> SortRequest::RangeIn(uint64_t size) const {
  const uint64_t first = std::min(static_cast<uint64_t>(std::max<int64_t>(offset, 0)), size);
  if (count < 0) return {first, size - first};
  return {first, std::min(static_cast<uint64_t>(count), size - first)};
}

bool SortRequest::FindsKeys() const {
  return (by && !keeps_order) || std::ranges::any_of(get, &KeyPattern::NamesKeys);
}

std::optional<SortRequest> ParseSort(CommandContext& ctx, bool may_store) {
  SortRequest request;
  for (size_t i = 2; i < ctx.args.size(); ++i) {
    const std::string_view option = ctx.args[i];
    const size_t arguments = ArgumentsOf(option);
    const bool complete = i + arguments < ctx.args.size();
    if (IsToken(option, "asc") || IsToken(option, "desc")) {
      request.descending = IsToken(option, "desc");
    } else if (IsToken(option, "alpha")) {
      request.alphabetic = true;
    } else if (complete && IsToken(option, "limit")) {
      const auto offset = IntegerArgument(ctx, i + 1);
      const auto count = offset ? IntegerArgument(ctx, i + 2) : std::nullopt;
      if (!count) return std::nullopt;
      request.offset = *offset;
      request.count = *count;
    } else if (complete && may_store && IsToken(option, "store")) {
      request.stores = true;
    } else if (complete && (IsToken(option, "by") || IsToken(option, "get"))) {
      if (!TakePattern(ctx, request, IsToken(option, "by"), ctx.args[i + 1])) return std::nullopt;
    } else {
      ctx.reply.Error(errors::kSyntax);
      return std::nullopt;
    }
    i += arguments;
  }
  return request;
}

Locking LockingOfSort(std::span<const std::string_view> args) {
  for (size_t i = 2; i + 1 < args.size(); i += 1 + ArgumentsOf(args[i])) {
    const bool pattern = IsToken(args[i], "by") || IsToken(args[i], "get");
    if (pattern && KeyPattern(args[i + 1]).NamesKeys()) return Locking::kFindsKeys;
  }
  return Locking::kKeys;
}

bool SortMayLeaveSlot(std::span<const std::string_view> args) {
  for (size_t i = 2; i + 1 < args.size(); i += 1 + ArgumentsOf(args[i])) {
    const bool pattern = IsToken(args[i], "by") || IsToken(args[i], "get");
    if (pattern && !KeyPattern(args[i + 1]).KeepsToSlotOf(args[1])) return true;
  }
  return false;
}

void PlanSort(PlanContext& plan) {
  const bool is_hash = plan.order.kind.expires;
  if (plan.key_argument != 0) return PlanSortedKey(plan);
  if (!is_hash) {
    plan.wants.All();
    return;
  }
  const std::span<const std::string_view> args = plan.args;
  for (size_t i = 2; i + 1 < args.size(); i += 1 + ArgumentsOf(args[i])) {
    if (!IsToken(args[i], "by") && !IsToken(args[i], "get")) continue;
    const KeyPattern pattern(args[i + 1]);
    if (pattern.field()) memtable::WantNames(plan.wants, plan.order.seed, {&*pattern.field(), 1});
  }
}

size_t TargetOfSort(std::span<const std::string_view> args) {
  size_t target = 0;
  for (size_t i = 2; i + 1 < args.size(); i += 1 + ArgumentsOf(args[i])) {
    if (IsToken(args[i], "store")) target = i + 1;  // the last one counts
  }
  return target;
}

}  // namespace holdfast::commands
