#include "engine/commands/json/edit_log.h"

#include <algorithm>
#include <utility>

#include "holdfast/number.h"
#include "memtable/json/rebuilder.h"

namespace holdfast::commands::documents {
namespace {

const Node* ParentOrRoot(const Matches& matches, const Node* node) {
  const Node* parent = matches.ParentOf(*node);
  return parent != nullptr ? parent : node;
}

// All other matches lie between the first and the last one.
const Node& CommonAncestor(const Matches& matches) {
  const Node* low = &matches[0];
  const Node* high = low;
  for (size_t i = 1; i < matches.size(); ++i) {
    if (matches[i].position.rank < low->position.rank) low = &matches[i];
    if (matches[i].position.rank > high->position.rank) high = &matches[i];
  }
  low = ParentOrRoot(matches, low);
  high = ParentOrRoot(matches, high);
  while (low->position.rank != high->position.rank) {
    const Node*& later = low->position.rank > high->position.rank ? low : high;
    later = matches.ParentOf(*later);
  }
  return *low;
}

// Returns how many siblings a replay would pass on its way to all matches.
uint64_t SiblingsToPass(const Matches& matches) {
  uint64_t siblings = 0;
  for (size_t i = 0; i < matches.size(); ++i) {
    for (const Node* node = &matches[i]; node != nullptr; node = matches.ParentOf(*node))
      siblings += node->index;
  }
  return siblings;
}

}  // namespace

Result<std::string> PlainPath(Editor& editor, const Matches& matches, const Node& node) {
  if (node.depth == 0) return "$";  // The document may not exist yet, and then has no reader.
  return matches.PlainPath(editor.reader(), node, editor.changed());
}

EditLog::EditLog(Change& change, Editor& editor, const Matches& matches)
    : change_(change),
      editor_(editor),
      matches_(matches),
      start_(change.effects.mark()),
      added_before_(editor.added_bytes()) {}

Status EditLog::Decide() {
  constexpr uint64_t kFewSiblings = 100'000;
  constexpr uint64_t kSiblingsPerRecord = 64;  // Logging and parsing a record takes about as long.
  mode_ = change_.effects.wanted() ? Mode::kEachEdit : Mode::kNothing;
  if (mode_ == Mode::kNothing || matches_.size() < 2) return {};
  const uint64_t siblings = SiblingsToPass(matches_) + further_siblings_;
  if (siblings <= kFewSiblings) return {};
  const Node& ancestor = CommonAncestor(matches_);
  if (siblings / kSiblingsPerRecord <= HF_TRY(editor_.Read(ancestor)).descendants) return {};
  ancestor_rank_ = ancestor.position.rank;
  ancestor_path_ = HF_TRY(PlainPath(editor_, matches_, ancestor));
  mode_ = Mode::kAncestor;
  return {};
}

uint64_t EditLog::ChangedBytes() const {
  return std::max(editor_.added_bytes() - added_before_, logged_bytes_);
}

// One match takes no more than the arguments do, and its edit must not fail afterwards.
Status EditLog::CheckChanges() const {
  if (matches_.size() < 2) return {};
  return change_.limits.CheckChanges(editor_.allowance().changed_bytes + ChangedBytes());
}

Status EditLog::Begin(std::string_view command, const Node& node,
                      std::optional<std::string_view> member) {
  if (mode_ == Mode::kUndecided) HF_TRY_STATUS(Decide());
  HF_TRY_STATUS(CheckChanges());
  if (mode_ != Mode::kEachEdit) return {};
  std::string path = HF_TRY(PlainPath(editor_, matches_, node));
  if (member) json::AppendNameStep(path, *member);
  // A small document is logged as a whole if Redis could not read the path.
  if (json::IsBeyondRedis(path) && editor_.IsSmall()) [[unlikely]] {
    ancestor_path_ = "$";
    mode_ = Mode::kAncestor;
    return {};
  }
  change_.effects.Begin(command);
  AddArgument(editor_.key_argument());
  Add(path);
  return {};
}

void EditLog::Add(std::string_view word) {
  if (mode_ != Mode::kEachEdit) return;
  logged_bytes_ += word.size();
  change_.effects.Add(word);
}

void EditLog::AddNumber(uint64_t number) { Add(IntegerText(static_cast<int64_t>(number)).view()); }

void EditLog::AddArgument(size_t index) {
  if (mode_ != Mode::kEachEdit) return;
  logged_bytes_ += change_.args[index].size();
  change_.effects.AddArgument(index);
}

Status EditLog::LogAncestor() {
  Effects& effects = change_.effects;
  effects.RollBack(start_);
  logged_bytes_ = 0;
  json::Rebuilder rebuilder({}, std::move(ancestor_path_), [&](Arguments command) {
    effects.Begin(command[0]);
    effects.AddArgument(editor_.key_argument());
    for (const std::string_view word : command.subspan(2)) {
      effects.Add(word);
      logged_bytes_ += word.size();
    }
    return CheckChanges();
  });
  for (uint64_t rank = ancestor_rank_; !rebuilder.IsComplete(); ++rank)
    HF_TRY_STATUS(rebuilder.Add(HF_TRY(editor_.Read(rank))));
  return {};
}

Status EditLog::Finish() {
  if (mode_ == Mode::kAncestor) HF_TRY_STATUS(LogAncestor());
  if (matches_.size() > 1) editor_.allowance().changed_bytes += ChangedBytes();
  return {};
}

void EditLog::FinishWithDeletion() {
  Effects& effects = change_.effects;
  if (!effects.wanted()) return;
  effects.RollBack(start_);
  effects.Begin("JSON.DEL");
  effects.AddArgument(editor_.key_argument());
  effects.Add("$");
}

}  // namespace holdfast::commands::documents
