#include "memtable/tree/discards.h"

#include <utility>

#include "holdfast/check.h"
#include "memtable/tree/collection.h"

namespace holdfast::memtable {
namespace {

constexpr uint64_t kMostPagesAtOnce = 64;  // freed where they stand: some microseconds

}  // namespace

Discards::Discards(std::function<void(int64_t)> count) : count_(std::move(count)) {
  HF_CHECK(count_ != nullptr);
}

Discards::~Discards() {
  Free([] {});
}

bool Discards::Wants(const Collection& object) {
  return object.pages.pages() + object.second.pages() > kMostPagesAtOnce;
}

void Discards::Take(std::unique_ptr<Collection> object) {
  count_(static_cast<int64_t>(object->AllocatedBytes()));
  const std::lock_guard lock(mutex_);
  objects_.push_back(std::move(object));
}

void Discards::LetGo(std::unique_ptr<Collection> share) {
  if (Wants(*share) && !share->pages.ForgetShared()) Take(std::move(share));
}

void Discards::Free(const std::function<void()>& breathe) {
  std::vector<std::unique_ptr<Collection>> objects;
  {
    const std::lock_guard lock(mutex_);
    objects.swap(objects_);
  }
  for (std::unique_ptr<Collection>& object : objects) {
    for (PageTree* tree : {&object->pages, &object->second}) {
      while (!tree->empty()) {
        const auto before = static_cast<int64_t>(tree->allocated_bytes());
        if (!tree->ForgetShared()) tree->RemoveSome();
        count_(static_cast<int64_t>(tree->allocated_bytes()) - before);
        breathe();
      }
    }
    const auto rest = static_cast<int64_t>(object->AllocatedBytes());
    object.reset();
    count_(-rest);
  }
}

}  // namespace holdfast::memtable
