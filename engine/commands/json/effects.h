// Collects the commands that a JSON command logs, until it is known to have succeeded.
//
// One thread uses it at a time. An argument of the running command is kept as its index, so a long
// value is not copied.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/commands/context.h"
#include "memtable/json/inline_vector.h"

namespace holdfast::commands::documents {

class Effects {
 public:
  struct Mark {
    size_t words;
    size_t text_bytes;
  };

  // The store has no log if `wanted` is false. Its user then adds nothing.
  explicit Effects(bool wanted) : wanted_(wanted) {}
  bool wanted() const { return wanted_; }

  void Begin(std::string_view command) { AddText(Role::kCommand, command); }
  void Add(std::string_view word) { AddText(Role::kWord, word); }
  void AddArgument(size_t index) { words_.push_back({index, Role::kArgument}); }

  Mark mark() const { return {words_.size(), text_.size()}; }
  void RollBack(Mark mark);
  void Log(const CommandContext& ctx) const;

 private:
  enum class Role : uint8_t { kCommand, kWord, kArgument };
  struct Word {
    size_t number;  // This is the index of an argument, or else the length of the text.
    Role role;
  };

  void AddText(Role role, std::string_view text) {
    words_.push_back({text.size(), role});
    text_.Append(text.data(), text.size());
  }

  const bool wanted_;
  memtable::json::InlineVector<Word, 8> words_;
  memtable::json::InlineVector<char, 256> text_;
};

}  // namespace holdfast::commands::documents
