#include "engine/commands/json/document.h"

#include <memory>
#include <string>
#include <utility>

#include "engine/commands/shared/window_size.h"
#include "engine/keyspace/cold_store.h"
#include "engine/keyspace/shard_residency.h"
#include "holdfast/check.h"
#include "memtable/json/stored_document.h"
#include "memtable/pack_limits.h"
#include "memtable/types/item_ranges.h"

namespace holdfast::commands::documents {
namespace {

constexpr memtable::ValueType kJsonType = memtable::ValueType::kJson;

memtable::Entry* StoreDocument(keyspace::KeyAccess& access, const keyspace::KeyHandle& key,
                               memtable::Entry* existing, memtable::CollectionValue value) {
  HF_CHECK(StateOf(existing) != KeyState::kOtherType);
  const UnixMs expiry_ms = existing != nullptr ? existing->expiry_ms() : memtable::kNoExpiry;
  return keyspace::CollectionChange::Replace(access, key, existing, kJsonType, std::move(value),
                                             expiry_ms);
}

}  // namespace

void KeyDocument::Replace(uint64_t first, uint64_t count, std::string_view codes) {
  HF_CHECK(state_ == KeyState::kDocument);
  if (!change_) change_.emplace(access_, key_, entry_, kJsonType);
  memtable::ReplaceItems(change_->Edit(), first, count, codes);
}

void KeyDocument::Reset(const memtable::json::Value& value) {
  Finish();
  entry_ = StoreDocument(access_, key_, entry_, memtable::json::StoredDocument(value));
  state_ = KeyState::kDocument;
}

void KeyDocument::Erase() {
  HF_CHECK(state_ == KeyState::kDocument);
  Finish();
  access_.Erase(key_, std::exchange(entry_, nullptr));
  state_ = KeyState::kAbsent;
}

void KeyDocument::Finish() {
  if (!change_) return;
  entry_ = change_->Finish();
  HF_CHECK(entry_ != nullptr);
  change_.reset();
}

Draft::Draft(keyspace::Keyspace& keyspace, const memtable::Entry* entry)
    : Document(StateOf(entry)),
      keyspace_(keyspace),
      order_(memtable::PageOrder::Of(kJsonType, keyspace.seed())),
      first_state_(state_),
      original_(state_ == KeyState::kDocument ? entry : nullptr, order_) {
  if (original_.object() == nullptr) return;
  own_.object = std::make_unique<memtable::Collection>(*entry->object());
  shares_pages_ = true;
}

Draft::~Draft() {
  DropOwn();
  if (auto object = original_.TakeObject()) keyspace_.LetGo(std::move(object));
}

void Draft::DropOwn() {
  CloseWindow();
  if (own_.object != nullptr) keyspace_.LetGo(std::move(own_.object));
  own_ = memtable::CollectionValue();
  shares_pages_ = false;
}

memtable::CollectionView Draft::View() {
  HF_CHECK(state_ == KeyState::kDocument);
  was_read_ |= !changed_;
  if (own_.object != nullptr) return memtable::CollectionView(*own_.object);
  return own_.block ? memtable::CollectionView(own_.block->view()) : original_.view();
}

// Only a tree can be edited outside an entry.
void Draft::Replace(uint64_t first, uint64_t count, std::string_view codes) {
  const memtable::CollectionView view = View();
  if (view.object() == nullptr)
    own_ = memtable::CollectionValue(memtable::Collection::Of(view.pack(), order_));
  changed_ = true;
  memtable::CollectionEditor editor(*own_.object, order_);
  memtable::ReplaceItems(editor, first, count, codes);
}

void Draft::Reset(const memtable::json::Value& value) {
  HF_CHECK(state_ != KeyState::kOtherType);
  DropOwn();
  own_ = memtable::json::StoredDocument(value);
  state_ = KeyState::kDocument;
  changed_ = true;
}

void Draft::Erase() {
  HF_CHECK(state_ == KeyState::kDocument);
  DropOwn();
  state_ = KeyState::kAbsent;
  changed_ = true;
}

void Draft::OpenWindow(const CommandContext& ctx) {
  if (!shares_pages_ || !own_.object->HasColdParts()) return;
  const auto land = [this](const memtable::CollectionImage& image) {
    return keyspace_.cold_store()->LandPieces(image);
  };
  window_.emplace(*own_.object, memtable::TreeWindow::Options{
                                    .changed_bytes = ChangedBytesOfWindow(ctx), .land = land});
}

void Draft::CloseWindow() {
  if (window_) read_bytes_ += window_->all_read_bytes();
  window_.reset();
}

bool Draft::StandsFor(const memtable::Entry* entry, bool is_step) const {
  if (StateOf(entry) != first_state_) return false;
  if (shares_pages_ && entry->object() == nullptr) return false;
  return !was_read_ || is_step || original_.StandsFor(entry);
}

void Draft::PackIfSmall() {
  constexpr uint64_t kMostTreeBytes = 8 * memtable::MostPackBytes(kJsonType);
  if (own_.object == nullptr || own_.object->TreeBytes() > kMostTreeBytes) return;
  const memtable::PageTree& pages = own_.object->pages;
  if (pages.items() > memtable::MostPackItems(kJsonType)) return;
  const std::string run = memtable::JoinedRun(pages, 0);
  if (memtable::FitsPack(kJsonType, pages.items(), run.size()))
    own_ = memtable::CollectionValue(BlockRef::Adopt(memtable::MakeBlock(run)));
}

void Draft::Commit(keyspace::KeyAccess& access, const keyspace::KeyHandle& key) {
  HF_CHECK(!window_);
  if (!changed_) return;
  memtable::Entry* entry = access.ForWrite(key);
  HF_CHECK(StateOf(entry) == first_state_);
  if (state_ == KeyState::kAbsent) return access.Erase(key, entry);
  if (shares_pages_) {
    keyspace::CollectionChange(access, key, entry, kJsonType).Edit().Swap(*own_.object);
  } else {
    PackIfSmall();
    StoreDocument(access, key, entry, std::move(own_));
  }
  // A replay has to read the same pages, so they count towards its duration.
  if (read_bytes_ > 0) key.shard->residency->NoteNeededBytes(read_bytes_);
}

}  // namespace holdfast::commands::documents
