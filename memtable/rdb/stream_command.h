// Collects the arguments of one stream command, and owns the texts of its numbers and IDs.
//
// It is a plain value that one thread uses at a time. Nothing here can fail.
#pragma once

#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/number.h"
#include "memtable/stream/stream_block.h"

namespace holdfast::memtable {

class StreamCommand {
 public:
  // The text is not copied.
  StreamCommand& Add(std::string_view text) {
    args_.push_back(text);
    return *this;
  }
  StreamCommand& AddNumber(int64_t number) { return Keep(IntegerText(number).view()); }
  StreamCommand& AddId(const StreamId& id) { return Keep(StreamIdText(id).view()); }
  // Adds the ID and the fields, as XADD takes them.
  StreamCommand& AddEntry(const StreamEntry& entry) {
    AddId(entry.id);
    ForEachField(
        entry, [this](const char* name, const char* value) { AddElement(name).AddElement(value); });
    return *this;
  }
  // Adds the ID and the fields of an entry that exists only until it has been claimed.
  StreamCommand& AddPlaceholder(const StreamId& id) { return AddId(id).Add("x").Add("y"); }

  std::span<const std::string_view> args() const { return args_; }
  void Clear() {
    args_.clear();
    texts_.clear();
  }
  template <typename Take>
  void Use(const Take& take) {
    take(args());
    Clear();
  }

 private:
  StreamCommand& AddElement(const char* code) {
    const Element element = ReadElement(code);
    return element.is_integer ? AddNumber(element.integer) : Add(element.bytes);
  }
  StreamCommand& Keep(std::string_view text) { return Add(texts_.emplace_back(text)); }

  std::vector<std::string_view> args_;
  std::deque<std::string> texts_;  // A deque does not move its elements when it grows.
};

}  // namespace holdfast::memtable
