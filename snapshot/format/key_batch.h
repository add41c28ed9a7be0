// A KeyBatch holds the changes that a cold tier write makes to one column family. They are added in
// any order, and sorted once. Of several changes of a key, the last one counts.
//
// One thread uses it. Nothing here fails. It is private to snapshot/.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::snapshot {

class KeyBatch {
 public:
  struct Change {
    uint64_t prefix = 0;  // The first 8 bytes of the key, as a number that sorts like them.
    uint64_t at = 0;      // The key and the value lie here. Later changes have higher offsets.
    uint64_t value_bytes = 0;
    uint32_t key_bytes = 0;
    bool erase = false;
    std::optional<uint32_t> probe_tag = std::nullopt;  // See ColdWrite.
    std::string_view rest = {};  // This end of the value was not copied, and outlives the batch.
  };

  void Reserve(size_t bytes, size_t changes);
  // The two functions append the key and the value to the string that they get.
  template <typename AppendKey, typename AppendValue>
  Change& Add(const AppendKey& append_key, const AppendValue& append_value) {
    Change& change = changes_.emplace_back(Change{.at = bytes_.size()});
    append_key(bytes_);
    NoteKey(change);
    append_value(bytes_);
    change.value_bytes = bytes_.size() - change.at - change.key_bytes;
    return change;
  }
  // Adds a change with an empty value. The key is copied.
  Change& Add(std::string_view key);
  // Sorts the changes by their keys, and keeps only the last one of each key. It inherits the
  // probe of an earlier one.
  void Sort();

  const std::vector<Change>& changes() const { return changes_; }
  std::string_view Key(const Change& change) const {
    return {bytes_.data() + change.at, change.key_bytes};
  }
  // The value consists of this part and the change's `rest`.
  std::string_view Copied(const Change& change) const {
    return {bytes_.data() + change.at + change.key_bytes, change.value_bytes};
  }

 private:
  void NoteKey(Change& change) const;

  std::string bytes_;
  std::vector<Change> changes_;
};

}  // namespace holdfast::snapshot
