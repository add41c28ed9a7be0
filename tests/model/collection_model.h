// Large collections in and out of the cold tier, in random steps: the keyspace, its collections and
// the walk of a snapshot are the product's own, what lies behind them is taken step by step
// (stepped_tier.h). Keys of all types are changed by single items and by many, renamed, copied,
// given an expiry, erased, overwritten blindly; they are spilled, loaded and dropped; databases are
// flushed and swapped; writes find no room, fail, land late; snapshots are made and given up; and
// any step may be a crash, in recovery too, which begins again with any checkpoint that is kept and
// the log since.
//
// After each step what a command sees is what a plain reference says; from time to time all there
// is, in memory and in the tier; at a checkpoint what there was at its cut; after a crash what
// there was before it.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/keyspace/cut_walk.h"
#include "engine/keyspace/key_access.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/load.h"
#include "engine/keyspace/shard_residency.h"
#include "holdfast/random.h"
#include "tests/model/model_rows.h"
#include "tests/model/plain_value.h"
#include "tests/model/stepped_tier.h"

namespace holdfast::model {

std::string_view NameOf(Fault fault);

class CollectionModel final : public keyspace::CutSink, public keyspace::ChangeLog {
 public:
  CollectionModel(uint64_t seed, Fault fault, ModelRows& rows);
  ~CollectionModel() override;
  // Takes steps until something is wrong, `most` at most, then crashes a last time. How many it
  // took.
  int Run(int most);
  const std::string& violation() const { return violation_; }
  using Events = std::map<std::string, uint64_t, std::less<>>;
  const Events& events() const { return events_; }

 private:
  static constexpr int kDatabases = 2;
  static constexpr size_t kNames = 4;
  static constexpr size_t kClients = 6;
  static constexpr size_t kKeptCheckpoints = 2;

  using Contents = std::array<std::map<std::string, PlainValue>, kDatabases>;
  enum class Kind : uint8_t {
    kRead,
    kLook,
    kEdit,
    kFill,   // in the place of whatever was there
    kBlind,  // a string, whatever was there
    kExpire,
    kErase,
    kRename,
    kCopy,
    kFlush,
    kSwap,
  };
  struct Operation {
    Kind kind = Kind::kErase;
    int database = 0;
    std::string name = {};
    int other_database = 0;  // kRename, kCopy
    std::string other = {};
    uint64_t seed = 0;  // what is random in it
    UnixMs expiry_ms = memtable::kNoExpiry;
  };
  // Runs one operation at a time, as a connection does.
  struct Client final : keyspace::LoadListener {
    void OnLoaded() override { told = true; }
    std::optional<Operation> under_way;
    std::vector<std::shared_ptr<keyspace::LoadSet>> sets;
    bool told = true;
  };
  struct Checkpoint {
    int saved = 0;
    std::array<keyspace::SpaceId, kDatabases> spaces = {0, 1};
    keyspace::SpaceId next_space = kDatabases;
    std::array<std::vector<keyspace::ColdCount>, kDatabases> counts = {};  // for each shard
    Contents contents = {};
    size_t log = 0;  // what comes behind is replayed
  };

  // ---- small questions
  size_t Below(size_t bound) { return random_.Below(bound); }
  int Database() { return static_cast<int>(Below(kDatabases)); }
  std::string Name() { return std::string(1, static_cast<char>('a' + Below(kNames))); }
  keyspace::KeyHandle SomeKey();
  std::map<std::string, PlainValue>& In(int database) {
    return truth_[static_cast<size_t>(database)];
  }
  memtable::Entry* Find(const keyspace::KeyHandle& key);
  void Saw(std::string_view event) { ++events_[std::string(event)]; }
  void Violate(std::string text);

  // ---- commands
  Operation Random();
  void Step();
  void Residency();
  void Serve(Client& client);
  void Leave(Client& client);
  // False: a key has to be read first.
  bool Try(const Operation& op, keyspace::LoadSet& loads);
  void Now(const Operation& op);  // waits for what it needs
  void RunWithGate(const Operation& op);
  void Execute(const Operation& op, std::span<const keyspace::KeyHandle> keys);
  void ChangeItems(const Operation& op, keyspace::KeyAccess& access,
                   const keyspace::KeyHandle& key);
  void Transfer(const Operation& op, keyspace::KeyAccess& access,
                std::span<const keyspace::KeyHandle> keys);
  PlainValue* Known(int database, const std::string& name);
  PlainValue* Expect(const memtable::Entry* entry, int database, const std::string& name);
  std::string Differs(const memtable::Entry& entry, const PlainValue& value);
  void Record(int database, std::span<const std::string_view> command) override;
  void RecordBefore(int database, std::span<const std::string_view> command) override;

  // ---- residency
  void Spill(bool evict);
  void QueuePostponed();
  void CheckKey(int database, const std::string& name);
  std::string Differs(Result<std::optional<snapshot::ColdValue>> row, const PlainValue* value);
  void CheckAll();

  // ---- snapshots and crashes
  void SnapshotStep();
  void TakeCut();
  void Image(const keyspace::CutImage& image) override;
  void CorrectCounts();
  void CheckCut();
  void Publish();
  void EndSnapshot();
  void Open(const Checkpoint& from);
  void Close();
  void Crash();
  bool Replay(const Checkpoint& from);

  SeededRandom random_;
  const Fault fault_;
  ModelRows& rows_;
  std::string violation_;
  Events events_;
  // For a while:
  size_t calm_ = 1;          // so rare are commands
  bool slow_reads_ = false;  // none ends
  bool sweeps_ = true;
  bool evicts_ = true;     // else what is written stays in memory
  int busy_database_ = 0;  // half of all is about one key
  std::string busy_name_ = "a";
  UnixMs now_ms_ = 1000;
  bool replaying_ = false;
  Contents truth_;
  std::vector<Operation> log_;
  std::vector<Checkpoint> kept_;

  std::unique_ptr<keyspace::Keyspace> keyspace_;
  std::unique_ptr<SteppedTier> tier_;
  std::array<Client, kClients> clients_;
  std::unique_ptr<keyspace::CutWalk> walk_;
  Checkpoint cut_;
};

}  // namespace holdfast::model
