#include "engine/tier/ordered_values.h"

#include <optional>
#include <utility>

#include "engine/tier/cold_reads.h"
#include "memtable/tree/tree_residency.h"
#include "snapshot/env/read_batch.h"

namespace holdfast {

bool OrderedValues::Add(const snapshot::ColdKey& key, const snapshot::ColdRow& row) {
  // The trees among these values are in memory together, before the budget counts them.
  constexpr uint64_t kMostPendingBytes = uint64_t{2} << 20;
  if (row.header.payload_bytes > longest_) return true;
  if (row.header.value_id == 0) {
    snapshot::ColdValue value{.header = row.header, .payload = std::string(row.payload)};
    status_ = Show(key, value);
    return GoesOn();
  }
  pending_.push_back({key.space, key.order, std::string(key.name), row.header});
  pending_bytes_ += row.header.payload_bytes;
  if (pending_.size() == snapshot::ReadBatch::kMostItems || pending_bytes_ >= kMostPendingBytes)
    status_ = ShowPending();
  return GoesOn();
}

Status OrderedValues::Finish() { return GoesOn() ? ShowPending() : status_; }

Status OrderedValues::Show(const snapshot::ColdKey& key, snapshot::ColdValue& row) {
  wants_more_ = take_({key.space, key.order, key.name}, HF_TRY(ValueOf(row, seed_)));
  return {};
}

Status OrderedValues::ShowPending() {
  const std::vector<Pending> pending = std::exchange(pending_, {});
  pending_bytes_ = 0;
  std::vector<snapshot::ColdHeader> headers;
  for (const Pending& row : pending) headers.push_back(row.header);
  if (headers.size() > 1) tier_.StartReading(headers);
  std::vector<snapshot::ColdKey> trees;
  for (const Pending& row : pending) {
    if (!wants_more_) return {};
    if (row.header.paged) {
      trees.push_back(row.key());
    } else if (auto value = HF_TRY(tier_.ReadLong(row.key(), row.header))) {
      if (value->collection != nullptr) HF_TRY_STATUS(memtable::ReadRest(*value->collection));
      HF_TRY_STATUS(Show(row.key(), *value));
    }
  }
  return trees.empty() || !wants_more_ ? Status() : ShowTrees(trees);
}

Status OrderedValues::ShowTrees(std::span<const snapshot::ColdKey> keys) {
  std::vector<std::optional<snapshot::ColdValue>> values =
      HF_TRY(tier_.Read(keys, snapshot::ReadDepth::kValue));
  Status read;
  snapshot::ReadTogether(
      values.size(),
      [&](size_t i) {
        return !values[i] || values[i]->collection == nullptr ||
               memtable::ReadRestIfCached(*values[i]->collection);
      },
      [&](size_t i) {
        if (read) read = memtable::ReadRest(*values[i]->collection);
      });
  HF_TRY_STATUS(read);
  for (size_t i = 0; i < values.size() && wants_more_; ++i) {
    if (values[i]) HF_TRY_STATUS(Show(keys[i], *values[i]));
  }
  return {};
}

}  // namespace holdfast
