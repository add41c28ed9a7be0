// Two orders of events that the model of collections takes too seldom: a read of a row or of a page
// is so slow that the key is changed, written, evicted and swept before the read ends.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "engine/keyspace/collection_change.h"
#include "engine/keyspace/eviction_action.h"
#include "engine/keyspace/locked_shards.h"
#include "tests/model/plain_value.h"
#include "tests/model/stepped_tier.h"

namespace holdfast::model {
namespace {

using keyspace::KeyAccess;
using keyspace::LoadSet;
using memtable::Entry;

class LateReadTest : public testing::Test {
 protected:
  static constexpr int kField = 50;

  LateReadTest() {
    rows_.report = [](const std::string& text) { ADD_FAILURE() << text; };
    rows_.Restore(0);
    keyspace_.AttachColdStore(tier_);
    PutFields(0, 100, 1);
    Evict();
  }

  // Runs under the key's lock, as a command does.
  template <typename Run>
  void Do(const Run& run) {
    keyspace::LockedShards locks(keyspace_);
    locks.LockOne(*key_.shard);
    KeyAccess access(keyspace_, {.now_ms = 1});
    run(access);
  }
  void PutFields(int from, int end, int text) {
    Do([&](KeyAccess& access) {
      keyspace::CollectionChange change(access, key_, access.ForWrite(key_), value_.type);
      for (int name = from; name < end; ++name) {
        const Edit edit{Edit::What::kPut, name, text};
        Apply(edit, change.Edit(), value_.type);
        Apply(edit, value_);
      }
    });
  }
  Entry* Find() { return keyspace_.TableFor(*key_.shard, 0).Find(key_.ref); }
  void Write() {
    Do([&](KeyAccess&) { EXPECT_TRUE(keyspace_.write_back().QueueWrite(key_, *Find(), false)); });
    tier_.LandAll();
  }
  void Evict() {
    Do([&](KeyAccess& access) {
      EXPECT_TRUE(keyspace::SpillAction().Evict(access, key_, Find()));
    });
    tier_.LandAll();
    ASSERT_EQ(Find(), nullptr);
  }
  void EvictAll() {
    Do([&](KeyAccess&) {
      for (int turn = 0; turn < 100; ++turn) keyspace_.paging().EvictPages(key_, *Find());
    });
    ASSERT_EQ(Find()->object()->pages.pages(), 0U);
  }
  void Sweep() {
    keyspace_.FreeDiscarded();
    for (int step = 0; step < 200; ++step) rows_.SweepStep(random_);
  }
  // Asks for the next thing that a read of kField lacks. Returns null if it lacks nothing.
  std::shared_ptr<LoadSet> Ask() {
    auto loads = std::make_shared<LoadSet>(nullptr);
    auto presence = LoadSet::Presence::kThere;
    Do([&](KeyAccess&) {
      if (Find() == nullptr) {
        presence = loads->Want(keyspace_, key_, keyspace::Need::kValue);
        return;
      }
      presence =
          loads->WantPages(keyspace_, key_, [&](memtable::PageWants& wants, const Entry& entry) {
            WantItem(wants, entry, keyspace_.seed(), kField);
          });
    });
    return presence == LoadSet::Presence::kThere ? nullptr : loads;
  }
  // Reads the row or one piece, and puts it in.
  void ReadNext() {
    const auto loads = Ask();
    ASSERT_NE(loads, nullptr);
    loads->ReadInPlace(keyspace_);
    Do([&](KeyAccess&) {
      LoadSet::HasPages(keyspace_, key_, [&](memtable::PageWants& wants, const Entry& entry) {
        WantItem(wants, entry, keyspace_.seed(), kField);
      });
    });
    loads->Release(keyspace_);
  }
  std::string Difference() {
    return DifferenceOf(memtable::CollectionView(Find()), value_, Walk::kUnnoticed);
  }

  MemoryRows rows_{Fault::kNone};
  SeededRandom random_{1};
  keyspace::Keyspace keyspace_{{.seed = {7, 11}, .databases = 1, .shards = SteppedTier::kShards}};
  SteppedTier tier_{{.rows = &rows_, .keyspace = &keyspace_, .random = &random_}};
  const keyspace::KeyHandle key_ = keyspace_.Handle(0, "a");
  PlainValue value_{.type = memtable::ValueType::kHash};
};

TEST_F(LateReadTest, OldRootsDoNotReplaceANewerValue) {
  const auto late = Ask();
  late->Start(keyspace_);
  tier_.Read(false);  // The row has been read, but it has not been reported.
  Do([&](KeyAccess& access) {
    access.SetString(key_, access.ForOverwrite(key_), {.bytes = "anything"});
    access.Erase(key_, access.ForWrite(key_));
  });
  value_.named.clear();
  PutFields(0, 105, 2);
  Write();
  Sweep();
  EXPECT_EQ(rows_.events["value freed"], 0U) << "the read still holds the old value";
  tier_.ReadAll();
  ASSERT_EQ(rows_.events["roots read too late"], 1U);
  late->Release(keyspace_);
  EXPECT_EQ(Difference(), "");
  rows_.SweepAll(random_);
  EXPECT_EQ(rows_.events["value freed"], 1U);
}

// N9, and N4 for the hold of a read.
TEST_F(LateReadTest, AnOldPageIsStillReadableAndIsNotPutIn) {
  ReadNext();
  for (int level = Find()->object()->pages.height(); level > 1; --level) ReadNext();
  const auto late = Ask();
  ASSERT_NE(late, nullptr);
  late->Start(keyspace_);
  PutFields(kField, kField + 1, 2);
  Write();
  EvictAll();
  Sweep();
  tier_.ReadAll();
  ASSERT_TRUE(late->Ready());

  // The late page is still pinned, yet the new one has to be read.
  for (int level = Find()->object()->pages.height(); level > 0; --level) ReadNext();
  EXPECT_EQ(Ask(), nullptr);
  EXPECT_EQ(Difference(), "");
  EXPECT_EQ(rows_.events["piece swept"], 0U);
  late->Release(keyspace_);
  rows_.SweepAll(random_);
  EXPECT_GT(rows_.events["piece swept"], 0U);
}

}  // namespace
}  // namespace holdfast::model
