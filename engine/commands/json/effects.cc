#include "engine/commands/json/effects.h"

#include <span>

#include "holdfast/check.h"

namespace holdfast::commands::documents {

void Effects::RollBack(Mark mark) {
  words_.Truncate(mark.words);
  text_.Truncate(mark.text_bytes);
}

void Effects::Log(const CommandContext& ctx) const {
  memtable::json::InlineVector<std::string_view, 8> command;
  const char* text = text_.data();
  for (size_t i = 0; i < words_.size(); ++i) {
    const Word& word = words_[i];
    HF_CHECK(command.empty() == (word.role == Role::kCommand));
    if (word.role == Role::kArgument) {
      command.push_back(ctx.args[word.number]);
    } else {
      command.push_back({text, word.number});
      text += word.number;
    }
    if (i + 1 < words_.size() && words_[i + 1].role != Role::kCommand) continue;
    ctx.LogEffect(std::span(command.data(), command.size()));
    command.clear();
  }
}

}  // namespace holdfast::commands::documents
