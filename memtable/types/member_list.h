// A list of references to the members of other sets, from which a reply or a new set is built.
//
// It is a plain value, and becomes invalid when one of those sets changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "memtable/tree/collection.h"
#include "memtable/types/set_algebra.h"

namespace holdfast::memtable {

class MemberList {
 public:
  MemberList() = default;
  static MemberList Of(std::span<const CollectionView> sets, const PageOrder& order,
                       Combination combination);

  // In the order of hash and name, each once. `set` is the number of the one that it lies in.
  void Add(size_t set, const char* member);
  // After the last: as many as fit a pack stand as one that had got them one by one would show
  // them, integers ascending, others in the order of the sets and in that of each set. More stay in
  // their order.
  void Arrange(std::span<const CollectionView> sets);

  size_t size() const { return members_.size(); }
  size_t bytes() const { return run_bytes_; }
  bool all_integers() const { return all_integers_; }
  const char* operator[](size_t index) const { return members_[index].item; }

  // The value of a key; there is at least one member. `shape`: kAllIntegers, kLargeEncoding.
  CollectionValue MakeSet(const PageOrder& order, uint8_t shape) const;

 private:
  struct Member {
    const char* item;
    size_t set;
  };
  bool FitsPack() const;

  std::vector<Member> members_;
  size_t run_bytes_ = kRunHeaderBytes;  // as one run
  bool all_integers_ = true;
};

}  // namespace holdfast::memtable
