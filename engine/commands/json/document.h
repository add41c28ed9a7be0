// The document that a JSON command changes: either the value of the key itself, or a draft that
// replaces that value once the whole command has succeeded.
//
// A KeyDocument lives under the lock of the key's shard. A Draft is made and committed under that
// lock, and any one thread may change it in between. A change cannot fail, except that a read in a
// draft's window throws (memtable/tree/tree_window.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/commands/context.h"
#include "engine/commands/shared/shared_items.h"
#include "engine/keyspace/collection_change.h"
#include "memtable/json/record.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::commands::documents {

enum class KeyState : uint8_t { kAbsent, kDocument, kOtherType };

inline KeyState StateOf(const memtable::Entry* entry) {
  if (entry == nullptr) return KeyState::kAbsent;
  return entry->type() == memtable::ValueType::kJson ? KeyState::kDocument : KeyState::kOtherType;
}

class Document {
 public:
  Document(const Document&) = delete;
  Document& operator=(const Document&) = delete;

  KeyState state() const { return state_; }
  // These two need a document. `codes` are elements that do not lie in it.
  virtual memtable::CollectionView View() = 0;
  virtual void Replace(uint64_t first, uint64_t count, std::string_view codes) = 0;
  // The key keeps its expiry.
  virtual void Reset(const memtable::json::Value& value) = 0;
  virtual void Erase() = 0;

 protected:
  explicit Document(KeyState state) : state_(state) {}
  ~Document() = default;

  KeyState state_;
};

class KeyDocument final : public Document {
 public:
  // `entry` is what ForWrite has returned.
  KeyDocument(keyspace::KeyAccess& access, const keyspace::KeyHandle& key, memtable::Entry* entry)
      : Document(StateOf(entry)), access_(access), key_(key), entry_(entry) {}

  memtable::CollectionView View() override {
    return change_ ? change_->view() : memtable::CollectionView(entry_);
  }
  void Replace(uint64_t first, uint64_t count, std::string_view codes) override;
  void Reset(const memtable::json::Value& value) override;
  void Erase() override;
  void Finish();

 private:
  keyspace::KeyAccess& access_;
  const keyspace::KeyHandle& key_;
  memtable::Entry* entry_;
  std::optional<keyspace::CollectionChange> change_;
};

class Draft final : public Document {
 public:
  Draft(keyspace::Keyspace& keyspace, const memtable::Entry* entry);
  ~Draft();

  memtable::CollectionView View() override;
  void Replace(uint64_t first, uint64_t count, std::string_view codes) override;
  void Reset(const memtable::json::Value& value) override;
  void Erase() override;

  // If the document has cold pages, the draft reads them itself until CloseWindow.
  void OpenWindow(const CommandContext& ctx);
  void CloseWindow();

  bool changed() const { return changed_; }
  // Whether the key still has all that the command has seen of it. If `is_step`, nobody else could
  // have changed it.
  bool StandsFor(const memtable::Entry* entry, bool is_step) const;
  void Commit(keyspace::KeyAccess& access, const keyspace::KeyHandle& key);

 private:
  void DropOwn();
  void PackIfSmall();

  keyspace::Keyspace& keyspace_;
  const memtable::PageOrder order_;
  const KeyState first_state_;
  SharedItems original_;
  memtable::CollectionValue own_;  // It is empty while the original pack is unchanged.
  bool shares_pages_ = false;      // `own_` descends from the key's tree.
  bool was_read_ = false;
  bool changed_ = false;
  std::optional<memtable::TreeWindow> window_;
  uint64_t read_bytes_ = 0;
};

}  // namespace holdfast::commands::documents
