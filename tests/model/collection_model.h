// Tests the rules N0 to N10 of residency.md on the real code, in random steps. The keyspace,
// its collections, their paging and the walk of a snapshot are the product's. The tier behind them
// advances step by step (stepped_tier.h).
//
// Keys of four collection types are read and changed with and without plans, shared, copied,
// renamed, given an expiry, erased and overwritten. Their pages are evicted and read back, late or
// in vain. Writes run out of space, fail or reach the tier in parts. The sweep runs beside all
// that, databases are flushed and swapped, and snapshots are made or given up. Any step may be a
// crash, even during recovery, which starts from a checkpoint and replays the log.
//
// Every read must give what a plain reference says. From time to time the model compares all data
// in memory and in the tier, and checks the accounts and that no needed piece is missing. Once
// everything has been written and swept, no garbage may be left.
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

class CollectionModel final : public keyspace::CutSink, public keyspace::ChangeLog {
 public:
  CollectionModel(uint64_t seed, Fault fault, ModelRows& rows);
  ~CollectionModel() override;
  // Takes up to `most` steps, or fewer if something goes wrong, and then crashes a last time.
  // Returns the number of steps.
  int Run(int most);
  const std::string& violation() const { return violation_; }

 private:
  static constexpr int kDatabases = 2;
  static constexpr size_t kNames = 4;
  static constexpr size_t kClients = 6;
  static constexpr size_t kMostShares = 3;
  static constexpr size_t kKeptCheckpoints = 2;

  using Contents = std::array<std::map<std::string, PlainValue>, kDatabases>;
  enum class Kind : uint8_t {
    kRead,
    kShare,    // The collection is copied, and the copy is read much later.
    kPrepare,  // A change is made to a copy, as in engine/commands/shared/long_change.h.
    kCommit,   // That copy is swapped in.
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
  // Without the right plan, a command reads cold pages by faults.
  enum class Plan : uint8_t { kNone, kItems, kAll };
  struct Operation {
    Kind kind = Kind::kErase;
    int database = 0;
    std::string name = {};
    int other_database = 0;  // kRename, kCopy
    std::string other = {};
    Plan plan = Plan::kNone;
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
  struct Share {
    std::unique_ptr<memtable::Collection> object;
    PlainValue value;
  };
  struct Prepared {
    Operation op;
    Share before;
    Share after;
    bool edited = false;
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
  void Saw(std::string_view event) { ++rows_.events[std::string(event)]; }
  void Violate(std::string text);

  // ---- commands
  Operation Random();
  void ChangeMixture();
  void Step();
  void Serve(Client& client);
  void Leave(Client& client);
  // False: a key has to be read first.
  bool Try(const Operation& op, keyspace::LoadSet& loads);
  void WantPages(const Operation& op, memtable::PageWants& wants, const memtable::Entry& entry);
  void Now(const Operation& op);  // waits for what it needs
  void RunWithGate(const Operation& op);
  void Execute(const Operation& op, std::span<const keyspace::KeyHandle> keys);
  void ReadItems(const Operation& op, const memtable::Entry* entry);
  void ChangeItems(const Operation& op, keyspace::KeyAccess& access,
                   const keyspace::KeyHandle& key);
  void Transfer(const Operation& op, keyspace::KeyAccess& access,
                std::span<const keyspace::KeyHandle> keys);
  PlainValue* Known(int database, const std::string& name);
  PlainValue* Expect(const memtable::Entry* entry, int database, const std::string& name);
  void Record(int database, std::span<const std::string_view> command) override;
  void RecordBefore(int database, std::span<const std::string_view> command) override;

  // ---- shares and prepared changes
  void TakeShare(const Operation& op, const memtable::Entry* entry);
  void ShareRow();
  void ShareStep();
  void EditPrepared();
  void Commit(keyspace::KeyAccess& access, const keyspace::KeyHandle& key);

  // ---- residency
  void Residency();
  void Spill(const keyspace::KeyHandle& key, bool evict);
  void EvictPages();
  void FreeDiscarded();
  void QueuePostponed();
  std::vector<keyspace::KeyHandle> AllKeys();
  void Settle();

  // ---- checks. The functions that return a string say what differs, or return an empty one.
  std::string HeaderDiffers(const memtable::Entry& entry, const PlainValue& value) const;
  std::string Differs(const memtable::Collection& object, const PlainValue& value) const;
  std::string Differs(const memtable::Entry& entry, const PlainValue& value) const;
  std::string Differs(Result<std::optional<snapshot::ColdValue>> row,
                      const PlainValue* value) const;
  void CheckKey(const keyspace::KeyHandle& key);
  void CheckShare(const Share& share);
  void CheckTrees();
  void CheckAccounts();
  void CheckAll();
  void CheckIdle();

  // ---- snapshots and crashes
  void SnapshotStep();
  void TakeCut();
  void Image(const keyspace::CutImage& image) override;
  void Freeze();
  void WhileFrozen();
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
  // These make up the mixture of steps, which changes from time to time.
  size_t calm_ = 1;          // The higher it is, the rarer commands are.
  bool slow_reads_ = false;  // No read ends.
  size_t sweep_steps_ = 1;   // The sweep takes up to so many steps at once.
  bool evicts_pages_ = true;
  bool evicts_ = true;     // Otherwise keys stay in memory when they have been written.
  bool steady_ = false;    // Keys are seldom replaced, so that their trees have long histories.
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
  bool frozen_ = false;
  std::vector<Share> shares_;
  std::optional<Prepared> prepared_;
};

}  // namespace holdfast::model
