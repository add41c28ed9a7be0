// Turns the rows of a scan into values as memory holds them. What a row only names is read later,
// together with that of the following rows, so the values come in any order.
//
// One thread uses an object for one scan, under no lock. Errors are those of LiveTier.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "engine/keyspace/cold_store.h"
#include "holdfast/result.h"
#include "snapshot/rocks/live_tier.h"

namespace holdfast {

class OrderedValues {
 public:
  // It returns false if it wants no more.
  using Take = std::function<bool(const keyspace::ColdAddress& key, keyspace::ColdValue value)>;

  // Values of more than `longest` bytes are left out.
  OrderedValues(snapshot::LiveTier& tier, const memtable::HashSeed& seed, uint64_t longest,
                const Take& take)
      : tier_(tier), seed_(seed), longest_(longest), take_(take) {}

  // Returns false if the scan should end.
  bool Add(const snapshot::ColdKey& key, const snapshot::ColdRow& row);
  // Shows the remaining values, and returns the first error.
  Status Finish();

 private:
  struct Pending {
    snapshot::SpaceId space;
    memtable::KeyOrder order;
    std::string name;
    snapshot::ColdHeader header;

    snapshot::ColdKey key() const { return {space, order, name}; }
  };

  bool GoesOn() const { return wants_more_ && status_.has_value(); }
  Status Show(const snapshot::ColdKey& key, snapshot::ColdValue& row);
  Status ShowPending();
  Status ShowTrees(std::span<const snapshot::ColdKey> keys);

  snapshot::LiveTier& tier_;
  const memtable::HashSeed seed_;
  const uint64_t longest_;
  const Take& take_;
  std::vector<Pending> pending_;
  uint64_t pending_bytes_ = 0;
  bool wants_more_ = true;
  Status status_;
};

}  // namespace holdfast
