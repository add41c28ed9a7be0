// Which values `max-disk-admission` regards as provisional. tests/crash/admission_test.py checks
// when a full cache rejects them.
#include <gtest/gtest.h>

#include <initializer_list>
#include <string_view>

#include "engine/keyspace/eviction_action.h"
#include "engine/keyspace/key_access.h"
#include "tests/sim/eventually.h"
#include "tests/unit/engine/execution/cold_groups_fixture.h"

namespace holdfast::engine_test {
namespace {

class ProvisionalValuesTest : public ColdGroupsTest {
 protected:
  void SetUp() override {
    Open("allkeys-adaptive");
    ASSERT_EQ(Run("CONFIG SET max-disk-admission yes"), "OK");
    ASSERT_TRUE(Eventually([this] { return store_->store().keyspace().admission().active(); }));
  }

  // The commands use the key `group:0`.
  bool IsProvisionalAfter(std::string_view group, std::initializer_list<std::string_view> lines) {
    for (const std::string_view line : lines) Run(line);
    bool is_provisional = false;
    ChangeEntries(group, 1, [&](const keyspace::KeyHandle&, const memtable::Entry& entry) {
      is_provisional = entry.provisional();
    });
    return is_provisional;
  }
};

TEST_F(ProvisionalValuesTest, AValueThatAnswersAMissIsProvisionalUntilItIsRead) {
  EXPECT_TRUE(IsProvisionalAfter("a", {"GET a:0", "SET a:0 v"}));
  EXPECT_TRUE(IsProvisionalAfter("a", {"EXPIRE a:0 900", "APPEND a:0 w", "TTL a:0", "EXISTS a:0"}));
  EXPECT_FALSE(IsProvisionalAfter("a", {"GET a:0"}));
  EXPECT_FALSE(IsProvisionalAfter("a", {"SET a:0 v"}));
  EXPECT_FALSE(IsProvisionalAfter("b", {"MGET b:0 b:1", "MSET b:0 v b:1 v", "TOUCH b:0"}));
  EXPECT_FALSE(IsProvisionalAfter("c", {"GET c:0", "SET c:0 v", "GETEX c:0 EX 900"}));
  EXPECT_TRUE(IsProvisionalAfter("d", {"HGETALL d:0", "HSET d:0 f v", "HSET d:0 g w"}));
  EXPECT_FALSE(IsProvisionalAfter("d", {"HGET d:0 f"}));
  EXPECT_FALSE(IsProvisionalAfter("e", {"LRANGE e:0 0 -1", "RPUSH e:0 v w", "LPOP e:0"}));
  EXPECT_FALSE(IsProvisionalAfter("f", {"GET f:0", "SET f:0 v", "CLIENT NO-TOUCH ON", "GET f:0"}));
}

TEST_F(ProvisionalValuesTest, AValueThatIsWrittenAheadIsNot) {
  EXPECT_FALSE(IsProvisionalAfter("a", {"SET a:0 v"}));
  EXPECT_FALSE(IsProvisionalAfter("b", {"EXISTS b:0", "SET b:0 v"}));
  EXPECT_FALSE(IsProvisionalAfter("c", {"SET c:0 v NX GET"}));
  EXPECT_FALSE(IsProvisionalAfter("d", {"SELECT 1", "GET d:0", "SELECT 0", "SET d:0 v"}));
  EXPECT_FALSE(IsProvisionalAfter("e", {"GET x", "SET x v", "COPY x e:0"}));
  EXPECT_FALSE(IsProvisionalAfter("f", {"SET y v", "GET f:0", "RENAME y f:0"}));
  EXPECT_FALSE(IsProvisionalAfter("h", {"GET h:0", "APPEND h:0 v"}));
  EXPECT_FALSE(IsProvisionalAfter("i", {"XLEN i:0", "XADD i:0 * f v"}));
  EXPECT_FALSE(IsProvisionalAfter("g", {"CLIENT NO-TOUCH ON", "GET g:0", "SET g:0 v"}));
}

TEST_F(ProvisionalValuesTest, NorIsTheValueOfAKeyThatHasReturned) {
  EXPECT_FALSE(
      IsProvisionalAfter("a", {"GET a:0", "SET a:0 v", "DEL a:0", "GET a:0", "SET a:0 v"}));
  EXPECT_FALSE(IsProvisionalAfter("b", {"GET b:0", "GET b:0", "SET b:0 v"}));
  EXPECT_FALSE(IsProvisionalAfter("c", {"GET c:0", "SET c:0 v", "DEBUG SPILL", "SET c:0 w"}));
}

TEST_F(ProvisionalValuesTest, ARejectedKeyKeepsItsUse) {
  keyspace::Keyspace& keyspace = store_->store().keyspace();
  ASSERT_TRUE(Eventually([&] { return keyspace.use_history().active(); }));
  ASSERT_TRUE(IsProvisionalAfter("a", {"GET a:0", "SET a:0 v"}));
  ChangeEntries("a", 1, [&](const keyspace::KeyHandle& key, memtable::Entry& entry) {
    const eviction::AccessRule rule{.use = eviction::StateUse::kAdaptive};
    const auto use = [&] {
      return keyspace.use_history().Find({keyspace.space(0), key.ref.order()}, rule);
    };
    EXPECT_FALSE(use().has_value());
    keyspace::KeyAccess access(keyspace, {.now_ms = 1});
    EXPECT_TRUE(keyspace::RejectAction().Evict(access, key, &entry));
    EXPECT_TRUE(use().has_value());
  });
}

// The store sets the bound anew ten times a second, so the test repeats its attempt.
TEST_F(ProvisionalValuesTest, AWriterThatWaitsLongForDiskSpaceKeepsNewValuesFromBeingRejected) {
  Store& store = store_->store();
  const auto is_spared = [&store] {
    return store.keyspace().admission().misses().IsBeingBuilt(1, store.clock().MonotonicMs());
  };
  ASSERT_TRUE(Eventually([&] { return !is_spared(); }));
  Executor executor(store.execution());
  EXPECT_TRUE(Eventually([&] {
    ParkingClient writer(executor);
    writer.session.disk_wait_since_ms =
        store.clock().MonotonicMs() - eviction::MissHistory::kBuildMs;
    store.core().write_verdict().AdmitUpTo(0, WriteVerdict::kAnyBytes, 0);
    return !writer.Try("RPUSH list item").has_value() && is_spared();
  }));
}

}  // namespace
}  // namespace holdfast::engine_test
