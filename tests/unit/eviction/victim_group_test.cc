// The ring of the small queue, and the groups of victims that come from it.
#include "eviction/victim_group.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "eviction/small_queue.h"

namespace holdfast::eviction {
namespace {

TEST(SmallQueueTest, KeepsTheNewestHintsInOrder) {
  SmallQueue ring;
  const auto databases = [&ring] {
    std::vector<int> result(ring.size());
    for (size_t i = 0; i < ring.size(); ++i) result[i] = ring[i].database();
    return result;
  };
  ring.Push({});
  EXPECT_EQ(ring.size(), 0U);
  ring.Resize(3);
  for (int database = 1; database <= 5; ++database) ring.Push({{}, database});
  EXPECT_EQ(databases(), (std::vector{3, 4, 5}));
  ring.Resize(8);
  ring.Push({{}, 6});
  ring.Pop();
  EXPECT_EQ(databases(), (std::vector{4, 5, 6}));
  ring.Resize(2);
  EXPECT_EQ(databases(), (std::vector{5, 6}));
  ring.Resize(0);
  EXPECT_EQ(ring.allocated_bytes(), 0U);
}

// The shard starts with a full main queue and an empty ring.
class VictimGroupTest : public testing::Test {
 protected:
  static constexpr int kMainKeys = 2000;
  static constexpr int kNewKeys = 400;  // The ring holds them all, and about 160 are due.

  VictimGroupTest() {
    Flush(0);
    Flush(1);
    for (int i = 0; i < kMainKeys; ++i) Put(fmt::format("main{}", i), 0, queues_.EnterMain());
    queues_.FitRing(Resident());
  }

  static memtable::KeyRef Ref(std::string_view name) { return memtable::MakeKeyRef({5, 6}, name); }
  // The names have many lengths, and alternate between the databases.
  static std::string NewName(int i) { return fmt::format("new{}:{:{}}", i, "", i % 300); }
  memtable::Table& TableOf(int database) { return *tables_.at(static_cast<size_t>(database)); }
  size_t Resident() { return TableOf(0).size() + TableOf(1).size(); }
  void Flush(size_t database) {
    owned_.at(database) = std::make_unique<memtable::Table>(
        memtable::TableOptions{.shared_order_bits = 0, .reclaimer = &reclaimer_});
    tables_.at(database) = owned_.at(database).get();
  }
  void Put(std::string_view name, int database, uint32_t state) {
    TableOf(database)
        .SetInteger(Ref(name), nullptr, 1, memtable::kNoExpiry)
        ->set_eviction_state(state);
  }
  void AddNew(int first, int end) {
    for (int i = first; i < end; ++i) {
      const std::string name = NewName(i);
      Put(name, i % 2, queues_.Enter(Ref(name).hash, {Ref(name), i % 2}));
    }
  }
  memtable::Entry* FindNew(int i) { return TableOf(i % 2).Find(Ref(NewName(i))); }
  VictimGroup Group(int database = 0) {
    return {{tables_, queues_, Resident()}, database, rule_, random_};
  }
  // Evicts so many keys, and returns their names.
  std::vector<std::string> Evict(size_t count) {
    std::vector<std::string> names;
    while (names.size() < count) {
      VictimGroup group = Group(random_.Below(Resident()) < TableOf(0).size() ? 0 : 1);
      ++visits_;
      while (names.size() < count) {
        const VictimGroup::Victim victim = group.Next();
        if (victim.entry == nullptr) break;
        names.emplace_back(victim.entry->key());
        TableOf(victim.database).Erase(Ref(names.back()), victim.entry);
      }
    }
    return names;
  }

  memtable::Reclaimer reclaimer_;
  std::array<std::unique_ptr<memtable::Table>, 2> owned_;
  std::array<std::atomic<memtable::Table*>, 2> tables_{};
  ShardQueues queues_;
  VictimRule rule_{
      .policy = {.rank = Rank::kQueues}, .tuning = {}, .access = {.use = StateUse::kQueueBits}};
  SeededRandom random_{7};
  int visits_ = 0;
};

TEST_F(VictimGroupTest, NewKeysLeaveInTheirOrderAndInGroups) {
  AddNew(0, kNewKeys);
  const std::vector<std::string> names = Evict(128);
  for (size_t i = 0; i < names.size(); ++i) EXPECT_EQ(names[i], NewName(static_cast<int>(i)));
  EXPECT_EQ(visits_, 128 / VictimGroup::kMostKeys);
}

TEST_F(VictimGroupTest, TheMainQueueGivesVictimsWhenNoNewKeyIsDue) {
  AddNew(0, 100);
  for (const std::string& name : Evict(50)) EXPECT_TRUE(name.starts_with("main")) << name;
}

TEST_F(VictimGroupTest, SkipsKeysThatWereHitDeletedOrCreatedAgain) {
  AddNew(0, kNewKeys);
  rule_.access.Touch(*FindNew(0), random_);
  TableOf(1).Erase(Ref(NewName(1)), FindNew(1));
  TableOf(0).Erase(Ref(NewName(2)), FindNew(2));
  AddNew(2, 3);
  FindNew(3)->set_ticket(1);
  EXPECT_EQ(Evict(1).front(), NewName(4));
  EXPECT_TRUE(InMain(FindNew(0)->eviction_state()));
}

TEST_F(VictimGroupTest, AVictimThatMustStayGoesToTheEndAndIsStillUnused) {
  AddNew(0, kNewKeys);
  memtable::Entry* first = Group().Next().entry;
  ASSERT_EQ(first, FindNew(0));
  first->set_eviction_state(first->eviction_state() | kUnusedBit);
  queues_.Postpone(*first, {Ref(NewName(0)), 0});
  EXPECT_TRUE(IsUnused(first->eviction_state()));
  for (int i = 1; i < kNewKeys; ++i) {
    ASSERT_EQ(Evict(1).front(), NewName(i));
    AddNew(kNewKeys + i, kNewKeys + i + 1);
  }
  EXPECT_EQ(Evict(1).front(), NewName(0));
}

TEST_F(VictimGroupTest, HintsOfAFlushedDatabaseAreSkipped) {
  AddNew(0, kNewKeys);
  Flush(1);
  EXPECT_EQ(Evict(3), (std::vector{NewName(0), NewName(2), NewName(4)}));
}

// After SWAPDB no hint finds its key. Such keys must not stay while newer ones come and go.
TEST_F(VictimGroupTest, KeysThatTheRingHasLostAreStillEvicted) {
  AddNew(0, kNewKeys);
  tables_[0] = owned_[1].get();
  tables_[1] = owned_[0].get();
  for (int i = kNewKeys; i < 20 * kNewKeys; i += 16) {
    AddNew(i, i + 16);
    Evict(16);
  }
  int left = 0;
  for (int i = 0; i < kNewKeys; ++i)
    left += TableOf(1 - i % 2).Find(Ref(NewName(i))) != nullptr ? 1 : 0;
  EXPECT_LT(left, kNewKeys / 4);
}

TEST_F(VictimGroupTest, ASmallQueueThatIsLongerThanTheRingStillLosesItsOldestKeys) {
  Flush(0);
  AddNew(0, kMainKeys);
  for (int i = kMainKeys; i < 3 * kMainKeys; ++i) {
    AddNew(i, i + 1);
    Evict(1);
  }
  int recent = 0;
  for (int i = 2 * kMainKeys; i < 3 * kMainKeys; ++i) recent += FindNew(i) != nullptr ? 1 : 0;
  EXPECT_GT(recent, kMainKeys * 9 / 10);
}

TEST_F(VictimGroupTest, TheRingFollowsTheResidentKeys) {
  const size_t bytes = queues_.allocated_bytes();
  EXPECT_GE(bytes, 2 * kMainKeys);
  Evict(kMainKeys * 9 / 10);
  EXPECT_LT(queues_.allocated_bytes(), bytes / 3);
  queues_.Reset();
  EXPECT_EQ(queues_.allocated_bytes(), 0U);
}

}  // namespace
}  // namespace holdfast::eviction
