#include "engine/commands/json/selection.h"

#include <algorithm>
#include <charconv>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/check.h"

namespace holdfast::commands::documents {
namespace {

std::optional<uint64_t> NumberInName(std::string_view name) {
  if (name.starts_with('+')) name.remove_prefix(1);
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), number);
  if (error != std::errc() || end != name.data() + name.size()) return std::nullopt;
  return number;
}

using StepNames = std::vector<std::string>;

Result<StepNames> StepsTo(Editor& editor, const Matches& matches, const Node& last) {
  StepNames steps(last.depth);
  for (const Node* node = &last; node->depth > 0; node = matches.ParentOf(*node)) {
    const Record record = HF_TRY(editor.Read(*node));
    steps[node->depth - 1] = record.named ? std::string(record.name) : std::to_string(node->index);
  }
  return steps;
}

// A value is edited before its ancestors.
bool RedisEditsPathBefore(const StepNames& one, const StepNames& other) {
  for (size_t i = 0; i < std::min(one.size(), other.size()); ++i) {
    if (RedisEditsBefore(one[i], other[i])) return true;
    if (RedisEditsBefore(other[i], one[i])) return false;
  }
  return one.size() > other.size();
}

bool IsOfKind(Kind kind, Kind wanted) {
  return wanted == Kind::kInteger ? Record{.kind = kind}.IsNumber() : kind == wanted;
}

}  // namespace

bool RedisEditsBefore(std::string_view one, std::string_view other) {
  const std::optional<uint64_t> first = NumberInName(one);
  const std::optional<uint64_t> second = NumberInName(other);
  if (first && second) return *first > *second;
  return first || second ? second.has_value() : one < other;
}

Status Selection::FindAll(const PathArgument& path) {
  HF_TRY_STATUS(path.Find(editor_.reader(), editor_.allowance(), matches_));
  chosen_.clear();
  for (size_t i = 0; i < matches_.size(); ++i) chosen_.push_back(static_cast<uint32_t>(i));
  return {};
}

Status Selection::FindKind(const PathArgument& path, Kind kind, std::string_view complaint) {
  HF_TRY_STATUS(editor_.RequireDocument());
  HF_TRY_STATUS(FindAll(path));
  HF_TRY_STATUS(
      KeepIf([kind](const Node& node) -> Result<bool> { return IsOfKind(node.kind, kind); }));
  if (empty() && !complaint.empty()) return NoPathOr(complaint);
  return {};
}

void Selection::SortFromLast() {
  if (size() < 2) return;
  std::ranges::sort(std::span(&chosen_[0], size()), [this](uint32_t one, uint32_t other) {
    return std::pair(matches_[other].position.rank, one) <
           std::pair(matches_[one].position.rank, other);
  });
}

Status Selection::KeepOutermost() {
  if (size() < 2) return {};
  SortFromLast();
  std::ranges::reverse(std::span(&chosen_[0], size()));
  uint64_t outer = 0;
  uint64_t outer_end = 0;
  HF_TRY_STATUS(KeepIf([&](const Node& node) -> Result<bool> {
    if (node.position.rank < outer_end) return node.position.rank == outer;
    outer = node.position.rank;
    outer_end = outer + 1 + HF_TRY(editor_.Read(node)).descendants;
    return true;
  }));
  std::ranges::reverse(std::span(&chosen_[0], size()));
  return {};
}

Result<uint32_t> Selection::LastForRedis() const {
  HF_CHECK(!empty());
  uint32_t last = chosen_[0];
  if (size() == 1) return last;
  StepNames last_steps = HF_TRY(StepsTo(editor_, matches_, matches_[last]));
  for (size_t i = 1; i < size(); ++i) {
    StepNames steps = HF_TRY(StepsTo(editor_, matches_, (*this)[i]));
    if (RedisEditsPathBefore(steps, last_steps)) continue;
    last = chosen_[i];
    last_steps = std::move(steps);
  }
  return last;
}

MatchResults::MatchResults(const Selection& selection) {
  const size_t count = selection.matches().size();
  std::fill_n(results_.Extend(count), count, kNoResult);
}

void MatchResults::ReplyAll(ReplySink& reply) const {
  reply.Array(results_.size());
  for (size_t i = 0; i < results_.size(); ++i) {
    if (results_[i] == kNoResult) {
      reply.Null();
    } else {
      reply.Integer(results_[i]);
    }
  }
}

}  // namespace holdfast::commands::documents
