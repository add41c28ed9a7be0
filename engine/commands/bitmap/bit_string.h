// Changes the bits of a key's string, and parses the argument that gives their offset.
//
// The key counts as changed, for the log and for watchers, only once a bit gets a different value
// or the string grows. A BitString lives on the stack of one execution.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/commands/bitmap/bits.h"
#include "engine/commands/context.h"
#include "engine/commands/shared/argument_reader.h"
#include "memtable/entry.h"

namespace holdfast::commands {

class BitString {
 public:
  // `entry` is a string or null, and comes from ForWrite if anything is to be written.
  BitString(CommandContext& ctx, memtable::Entry* entry);
  BitString(const BitString&) = delete;
  BitString& operator=(const BitString&) = delete;

  uint64_t Read(uint64_t offset, int count) const {
    return paged_ ? ReadPages(offset, count) : ReadBits(bytes_, offset, count);
  }
  // Adds zeros until bit `offset` exists. It is called once, before any Write. Returns false after
  // replying that there is no memory.
  [[nodiscard]] bool GrowTo(uint64_t offset);
  // They are there.
  void Write(uint64_t offset, int count, uint64_t value);
  bool changed() const { return changed_; }

 private:
  void Resize(size_t size);
  uint64_t ReadPages(uint64_t offset, int count) const;
  void WritePages(uint64_t offset, int count, uint64_t value);

  CommandContext& ctx_;
  memtable::Entry* entry_;
  const bool paged_;
  bool changed_ = false;
  // These three are used only if the string is not in pages.
  memtable::Entry::Scratch scratch_;
  std::string_view bytes_;
  char* writable_ = nullptr;  // the same bytes, once something has changed
};

// args[index] as the offset of a bit that a string may have. In a command that knows how wide its
// fields are "#3" is the place of the fourth of them. nullopt after answering the error.
std::optional<uint64_t> BitOffsetArgument(const ArgumentReader& arguments, size_t index,
                                          int field_bits = 0);

// Wants the pages of `count` bits from `offset` on.
void WantBits(PlanContext& plan, uint64_t offset, int count, bool writes);

}  // namespace holdfast::commands
