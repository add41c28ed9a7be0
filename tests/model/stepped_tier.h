// The cold tier of the model of collections. It takes in single steps what engine/tier does on its
// threads. Writes are queued, taken, numbered, landed (or not) and reported. Rows and pieces are
// read in one step and reported in another. Anything may happen between two steps.
//
// The model owns it, and uses it on one thread.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <vector>

#include "engine/keyspace/cold_store.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/load.h"
#include "engine/tier/cold_batch.h"
#include "holdfast/random.h"
#include "tests/model/model_rows.h"

namespace holdfast::model {

class SteppedTier final : public keyspace::ColdStore {
 public:
  static constexpr size_t kShards = 2;

  struct Parts {
    ModelRows* rows = nullptr;
    keyspace::Keyspace* keyspace = nullptr;
    SeededRandom* random = nullptr;
    Fault fault = Fault::kNone;
  };
  explicit SteppedTier(Parts parts) : parts_(parts) {}
  ~SteppedTier() override;

  // ---- steps
  void Land(bool may_fail);  // It takes one step of a landing.
  void LandAll();
  // R20: an answer may be reported long after its row has landed.
  void ReportProbe();
  void Read(bool may_fail);  // It takes one step of one read.
  void ReadAll();
  // R9: spaces that are forgotten from now on stay until LetSpacesGo.
  void KeepSpaces() { keeps_spaces_ = true; }
  void LetSpacesGo();
  bool Idle() const;
  void ReportAllProbes();

  bool has_room = true;

  // ---- ColdStore
  bool HasRoom(const keyspace::ColdItem& item) const override;
  void Queue(keyspace::ColdItem item) override;
  std::shared_ptr<memtable::StoredValue> NewValue() override { return parts_.rows->NewValue(); }
  // The model has no long strings.
  std::shared_ptr<memtable::Collection> OpenString(const CountedBlock&) override { return nullptr; }
  void Hurry() override {}
  Status WaitUntilLanded() override;
  Status WaitUntilProbed() override;
  void StartReads(std::vector<std::shared_ptr<keyspace::Load>> loads) override;
  void ReadInPlace(std::span<const std::shared_ptr<keyspace::Load>> loads) override;
  void ForgetSpace(keyspace::SpaceId space) override {
    (keeps_spaces_ ? held_ : forgotten_).push_back(space);
  }
  // Nobody asks for these here.
  Result<memtable::KeyOrder> List(keyspace::SpaceId, memtable::KeyOrder, memtable::KeyOrder, size_t,
                                  const TakeName&) override;
  Status ReadEach(std::span<const keyspace::ColdAddress>, const TakeValue&) override;
  Result<keyspace::ColdValue> ReadReferenced(const CountedBlock&) override;
  Result<std::vector<keyspace::ColdHint>> DueHints(UnixMs, size_t) override;
  Status ForgetHints(std::span<const keyspace::ColdHint>) override { return {}; }

 private:
  enum class Stage : uint8_t { kQueued, kTaken, kProbed, kNumbered, kLanded };
  struct Reading {
    std::shared_ptr<keyspace::Load> load;
    bool fetched = false;
    Result<std::optional<snapshot::ColdValue>> row = std::nullopt;
  };
  void Saw(const char* event) const { ++parts_.rows->events[event]; }
  void Take();
  void Probe();
  void Number();
  std::vector<snapshot::ColdWrite> WritesTaken() const;
  void Write(bool fails);
  void ReportLanded();
  void Fetch(Reading& reading) const;
  void Report(Reading& reading) const;

  Parts parts_;
  Stage stage_ = Stage::kQueued;
  std::array<ColdBatch, kShards> queues_;
  std::array<ColdBatch, kShards> taken_;
  // The pieces of these collections land ahead of their rows, beginning with the last.
  std::vector<const memtable::CollectionImage*> ahead_;
  size_t reported_shards_ = 0;
  std::vector<keyspace::ColdProbed> answers_;  // They have not been reported.
  std::vector<keyspace::SpaceId> forgotten_;
  std::vector<keyspace::SpaceId> held_;
  std::vector<keyspace::SpaceId> dropped_;  // They are dropped once what was taken has landed.
  bool keeps_spaces_ = false;
  bool failing_ = false;
  std::vector<Reading> reads_;
};

}  // namespace holdfast::model
