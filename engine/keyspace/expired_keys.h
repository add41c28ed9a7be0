// The expired keys that the reads of one command have found. Its thread deletes them after the
// command. The list is bounded, and the expire cycle deletes the keys that do not fit.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/keyspace/key_name.h"

namespace holdfast::keyspace {

class ExpiredKeys {
 public:
  static constexpr size_t kMostKeys = 128;

  void Add(int database, std::string_view name) {
    if (keys_.size() < kMostKeys) keys_.push_back({database, std::string(name)});
  }
  bool Empty() const { return keys_.empty(); }
  void Clear() { keys_.clear(); }
  std::vector<KeyName> Take() { return std::exchange(keys_, {}); }

 private:
  std::vector<KeyName> keys_;
};

}  // namespace holdfast::keyspace
