#include "snapshot/env/background_errors.h"

#include <utility>
#include <vector>

#include "snapshot/format/rocks_conversions.h"

namespace holdfast::snapshot {

void BackgroundErrors::OnBackgroundError(rocksdb::BackgroundErrorReason reason,
                                         rocksdb::Status* error) {
  if (reason != rocksdb::BackgroundErrorReason::kCompaction) return;
  if (const Status failed = FromRocks(*error, "compacting cold rows"); !failed)
    Note(failed.error());
  *error = rocksdb::Status::OK();
}

// Damage that RocksDB has found is in some table even if the message names none. Other damage, such
// as a missing piece, is no reason to read all tables.
void BackgroundErrors::Note(const Error& error) {
  const bool is_damage = error.code == ErrorCode::kCorruption;
  if (!is_damage && error.code != ErrorCode::kIoError) return;
  if (!TablesNamedIn(error.message).empty() || (is_damage && error.message.contains("Corruption:")))
    Suspect(error);
  const std::lock_guard lock(mutex_);
  if (is_damage && !damage_) damage_ = error;
}

std::optional<Error> BackgroundErrors::Damage() const {
  const std::lock_guard lock(mutex_);
  return damage_;
}

bool BackgroundErrors::ForgetDamage() {
  const std::lock_guard lock(mutex_);
  if (suspects_.empty()) damage_.reset();
  return suspects_.empty();
}

void BackgroundErrors::Suspect(const Error& error) {
  std::vector<std::string> names = TablesNamedIn(error.message);
  if (names.empty()) names.emplace_back(kAllTables);
  for (const std::string& name : names) SuspectTable(name, /*checks_disk=*/false);
}

void BackgroundErrors::SuspectTable(const std::string& name, bool checks_disk) {
  const std::lock_guard lock(mutex_);
  bool& known = suspects_[name];
  known = known || checks_disk;
}

bool BackgroundErrors::HasSuspects() const {
  const std::lock_guard lock(mutex_);
  return !suspects_.empty();
}

std::map<std::string, bool> BackgroundErrors::TakeSuspects() {
  const std::lock_guard lock(mutex_);
  return std::exchange(suspects_, {});
}

void BackgroundErrors::SuspectValue(uint64_t value_id) {
  const std::lock_guard lock(mutex_);
  suspect_values_.insert(value_id);
}

std::set<uint64_t> BackgroundErrors::TakeSuspectValues() {
  const std::lock_guard lock(mutex_);
  return std::exchange(suspect_values_, {});
}

}  // namespace holdfast::snapshot
