#include "memtable/tree/stored_value.h"

#include <utility>

#include "holdfast/check.h"

namespace holdfast::memtable {

std::vector<HeldPieces> StoredValue::Holds() const {
  const MutexLock lock(mutex_);
  return {holds_.begin(), holds_.end()};
}

TreeHold::TreeHold(std::shared_ptr<StoredValue> value, const HeldPieces& held)
    : value_(std::move(value)) {
  HF_CHECK(value_ != nullptr && (held.base.number == 0 || held.base.height > 0));
  const MutexLock lock(value_->mutex_);
  held_ = value_->holds_.insert(value_->holds_.end(), held);
}

TreeHold::~TreeHold() {
  const MutexLock lock(value_->mutex_);
  value_->holds_.erase(held_);
}

std::shared_ptr<const TreeHold> TreeHold::WithFloor() const {
  HF_CHECK(!has_floor());
  return std::make_shared<const TreeHold>(
      value_, HeldPieces{.kind = kind(), .base = base(), .floor = source().NextNumber()});
}

}  // namespace holdfast::memtable
