// Writes the records of a value while a parser reads it. It fills in the counts of each container
// at its end, rounds the numbers of an array that has a precision, and removes duplicate members.
//
// A builder belongs to one thread. Once a function has returned false, the value is unusable.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "memtable/json/inline_vector.h"
#include "memtable/json/record.h"

namespace holdfast::memtable::json {

class ValueBuilder {
 public:
  // It replaces `value`, which is complete after Finish.
  ValueBuilder(Value& value, size_t input_bytes);

  // Sets the name of the next member. It must stay valid until that member's Add or Begin.
  void SetName(std::string_view name) { name_ = name; }
  // Returns false if the scalar is a number that is too large for the precision of its array.
  [[nodiscard]] bool Add(const Record& scalar);
  // Returns false if the container is nested too deeply. An array keeps its precision only if all
  // of its elements are numbers.
  [[nodiscard]] bool Begin(Kind kind, Precision precision = Precision::kNone);
  void End();
  void Finish();

 private:
  struct Open {
    size_t at;  // This is the offset of the container's record.
    size_t children_at;
    uint64_t rank;
    uint64_t children;
    bool is_object;
    Precision precision;
  };
  struct Member {
    size_t at;
    size_t hash;
  };

  void Append(const Record& record);
  char* Extend(size_t bytes);
  std::string_view BytesFrom(size_t at) const { return {value_.items.data() + at, size_ - at}; }
  bool HasEqualHashes(size_t first_member) const;
  void RemoveDuplicates(Open& object, size_t first_member);
  void WriteCounts(const Open& container);

  Value& value_;
  size_t size_ = 0;  // Until Finish, the value's buffer is longer than this.
  bool removed_members_ = false;
  InlineVector<Open, 16> open_;
  InlineVector<Member, 64> members_;  // These are the members of all open objects.
  std::string_view name_;
};

}  // namespace holdfast::memtable::json
