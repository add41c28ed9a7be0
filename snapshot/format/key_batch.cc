#include "snapshot/format/key_batch.h"

#include <algorithm>

#include "holdfast/check.h"

namespace holdfast::snapshot {

void KeyBatch::Reserve(size_t bytes, size_t changes) {
  bytes_.reserve(bytes);
  changes_.reserve(changes);
}

KeyBatch::Change& KeyBatch::Add(std::string_view key) {
  return Add([&](std::string& bytes) { bytes += key; }, [](std::string&) {});
}

void KeyBatch::NoteKey(Change& change) const {
  const std::string_view key = std::string_view(bytes_).substr(change.at);
  HF_CHECK(!key.empty() && key.size() <= UINT32_MAX);
  change.key_bytes = static_cast<uint32_t>(key.size());
  for (size_t i = 0; i < sizeof(change.prefix); ++i)
    change.prefix = change.prefix << 8 | (i < key.size() ? static_cast<uint8_t>(key[i]) : 0);
}

void KeyBatch::Sort() {
  std::ranges::sort(changes_, [this](const Change& first, const Change& second) {
    if (first.prefix != second.prefix) return first.prefix < second.prefix;
    const int order = Key(first).compare(Key(second));
    return order != 0 ? order < 0 : first.at < second.at;
  });
  size_t kept = 0;
  for (Change& change : changes_) {
    const bool replaces = kept > 0 && changes_[kept - 1].prefix == change.prefix &&
                          Key(changes_[kept - 1]) == Key(change);
    if (replaces && changes_[--kept].probe_tag) {
      // A key stays in memory until its write has landed, so no second blind write comes between.
      HF_CHECK(!change.probe_tag);
      change.probe_tag = changes_[kept].probe_tag;
    }
    changes_[kept++] = change;
  }
  changes_.resize(kept);
}

}  // namespace holdfast::snapshot
