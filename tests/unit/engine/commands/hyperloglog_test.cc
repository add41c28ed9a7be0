// The HyperLogLog family: the bytes of a sketch in both forms, estimates, replies, errors and log
// effects as redis-server 7.2 gives them.
#include "engine/commands/hyperloglog/sketch_editor.h"
#include "engine/core/core.h"
#include "engine/store.h"
#include "tests/unit/engine/commands/command_fixture.h"
#include "tests/unit/engine/commands/error_texts.h"

namespace holdfast::commands {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr char kNoSketch[] = "WRONGTYPE Key is not a valid HyperLogLog string value.";
constexpr char kDamaged[] = "INVALIDOBJ Corrupted HLL object detected";

// ---- sketch_editor.h

class SketchTest : public testing::Test {
 protected:
  // Low ranks are much more frequent, as those of elements are.
  uint8_t Rank(uint8_t most) {
    uint8_t rank = 1;
    while (rank < most && random_.Below(2) == 0) ++rank;
    return rank;
  }
  // The registers are those of the model, and no run could be longer and still begin where it does.
  static void Check(std::string_view value, const Ranks& model) {
    Ranks ranks{};
    ASSERT_TRUE(RaiseRanks(value, ranks));
    ASSERT_EQ(ranks, model);
    ASSERT_EQ(CountRanks(value), CountRanks(model));
  }

  SeededRandom random_{20261222};
};

TEST_F(SketchTest, RegistersAreRaisedInAnyOrder) {
  for (int round = 0; round < 60; ++round) {
    const std::string empty = EmptySketch();
    SketchEditor editor(empty, round % 3 == 0 ? 100 : 100000);
    Ranks model{};
    // Few registers, so that runs grow together, or all.
    const uint32_t registers = round % 2 == 0 ? 300 : kRegisters;
    for (int i = 0; i < 600; ++i) {
      const Sighting sighting{static_cast<uint32_t>(random_.Below(registers)),
                              Rank(round % 5 == 0 ? 40 : 6)};
      const auto expected = sighting.rank > model[sighting.index]
                                ? SketchEditor::Outcome::kRaised
                                : SketchEditor::Outcome::kAsBefore;
      ASSERT_EQ(editor.Raise(sighting), expected);
      model[sighting.index] = std::max(model[sighting.index], sighting.rank);
    }
    Check(editor.value(), model);
    if (round % 3 == 0) {
      EXPECT_EQ(FormOf(editor.value()), SketchForm::kDense);
    }
  }
}

// Whoever goes through the registers in order searches from where the last one was: the bytes are
// the same as if each had been searched from the beginning.
TEST_F(SketchTest, WhereTheSearchBeginsMakesNoDifference) {
  for (int round = 0; round < 60; ++round) {
    std::string slow = EmptySketch();
    for (int i = 0; i < 400; ++i) {
      SketchEditor editor(slow, 100000);
      editor.Raise({static_cast<uint32_t>(random_.Below(2000)), Rank(4)});
      slow = editor.Take();
    }
    const std::string before = slow;
    SketchEditor quick(before, 100000);
    for (uint32_t index = 0; index < 2000; ++index) {
      if (random_.Below(3) == 0) continue;
      // Now and then one goes back.
      const uint32_t chosen = random_.Below(40) == 0 ? index / 2 : index;
      const Sighting sighting{chosen, Rank(4)};
      SketchEditor editor(slow, 100000);
      ASSERT_EQ(editor.Raise(sighting), quick.Raise(sighting));
      slow = editor.Take();
    }
    ASSERT_EQ(quick.Take(), slow) << round;
  }
}

TEST_F(SketchTest, DamageIsFoundAndLeavesTheValueAlone) {
  const std::string good = EmptySketch();
  for (const std::string& damaged :
       {good.substr(0, 16), good.substr(0, 17), good + "\x01", good.substr(0, 16) + "\x7f\xfe"}) {
    ASSERT_TRUE(IsSketch(damaged));
    Ranks ranks{};
    EXPECT_FALSE(RaiseRanks(damaged, ranks));
    EXPECT_FALSE(CountRanks(damaged).has_value());
    SketchEditor editor(damaged, 0);
    EXPECT_EQ(editor.Raise({16383, 1}), SketchEditor::Outcome::kDamaged);
    EXPECT_EQ(editor.value(), damaged);
  }
  EXPECT_FALSE(IsSketch(good.substr(0, 15)));
  EXPECT_FALSE(IsSketch("HYLX" + good.substr(4)));
  EXPECT_FALSE(IsSketch("HYLL\x02" + good.substr(5)));
}

TEST_F(SketchTest, WhateverBytesThereAreAreReadToTheirEndAtMost) {
  for (int round = 0; round < 3000; ++round) {
    std::string value = EmptySketch();
    value.resize(16 + random_.Below(300));
    for (size_t i = 16; i < value.size(); ++i) value[i] = static_cast<char>(random_.Below(256));
    const std::string exact(value);  // its end is the allocation's
    SketchEditor editor(exact, random_.Below(400));
    for (int i = 0; i < 8; ++i)
      editor.Raise({static_cast<uint32_t>(random_.Below(kRegisters)), Rank(40)});
    Ranks ranks{};
    EXPECT_EQ(RaiseRanks(exact, ranks), CountRanks(exact).has_value());
  }
}

TEST_F(SketchTest, EstimatesAreClose) {
  Ranks ranks{};
  uint64_t look_at = 10;
  for (uint64_t i = 1; i <= 100000; ++i) {
    const Sighting sighting = SightingOf("element " + std::to_string(i));
    ranks[sighting.index] = std::max(ranks[sighting.index], sighting.rank);
    if (i != look_at) continue;
    const auto estimate = static_cast<double>(EstimateElements(CountRanks(ranks)));
    EXPECT_NEAR(estimate, static_cast<double>(i), 0.03 * static_cast<double>(i) + 1);
    look_at *= 10;
  }
}

// ---- the commands

class HyperLogLogTest : public CommandTest {
 protected:
  HyperLogLogTest() : CommandTest({{"enable-debug-command", "yes"}}) {}
};

TEST_F(HyperLogLogTest, HasRedissBytes) {
  Expect(
      {{"PFADD k", "1"},
       {"GET k", "\"HYLL\\x01\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x80\\x7f\\xff\""},
       {"PFADD k", "0"},
       {"PFADD k a b c", "1"},
       {"GET k",
        "\"HYLL\\x01\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x80`\\xf3\\x80P\\xb1"
        "\\x84K\\xfb\\x80BZ\""},
       {"PFCOUNT k", "3"},
       {"GETRANGE k 8 15", "\"\\x03\\x00\\x00\\x00\\x00\\x00\\x00\\x00\""},
       {"PFADD k c b a", "0"},
       {"GETRANGE k 15 15", "\"\\x00\""},
       {"PFDEBUG DECODE k", "\"Z:8436 v:1,1 Z:4274 v:2,1 Z:3068 v:1,1 Z:603\""},
       {"PFADD k ''", "1"},
       {"GETRANGE k 15 15", "\"\\x80\""},
       {"PFDEBUG decode k", "\"Z:5938 v:2,1 Z:2497 v:1,1 Z:4274 v:2,1 Z:3068 v:1,1 Z:603\""},
       {"OBJECT ENCODING k", "\"raw\""}});
  Run("PFADD long 0123456789 " + std::string(100, 'x'));
  Expect({{"PFDEBUG DECODE long", "\"Z:1021 v:2,1 Z:14266 v:1,1 Z:1095\""}});
}

TEST_F(HyperLogLogTest, CountsAndMerges) {
  Expect({{"PFADD a 1 2 3", "1"},
          {"PFADD b 3 4", "1"},
          {"PFCOUNT a b absent", "4"},
          {"PFCOUNT absent", "0"},
          {"PFCOUNT absent absent", "0"},
          {"EXPIRE a 100", "1"},
          {"PFMERGE a b absent", "OK"},
          {"PFCOUNT a", "4"},
          {"TTL a", "100"},
          {"PFMERGE new", "OK"},
          {"PFCOUNT new", "0"},
          {"PFMERGE new a b", "OK"},
          {"PFDEBUG ENCODING new", "sparse"},
          {"PFDEBUG TODENSE b", "1"},
          {"PFDEBUG TODENSE b", "0"},
          {"STRLEN b", "12304"},
          {"PFADD b 3 4", "0"},
          {"PFADD b 5", "1"},
          {"PFCOUNT b", "3"},
          {"PFMERGE new b", "OK"},
          {"PFDEBUG ENCODING new", "dense"},
          {"PFCOUNT new", "5"}});
}

TEST_F(HyperLogLogTest, BecomesDenseBeyondTheLimit) {
  Expect({{"PFADD k a b c d e f g h", "1"},
          {"PFDEBUG ENCODING k", "sparse"},
          {"CONFIG SET hll-sparse-max-bytes 30", "OK"},
          {"PFADD k a", "0"},
          {"PFDEBUG ENCODING k", "sparse"},
          {"PFADD k new", "1"},
          {"PFDEBUG ENCODING k", "dense"},
          {"PFCOUNT k", "9"},
          {"PFDEBUG DECODE k", "ERR HLL encoding is not sparse"}});
}

TEST_F(HyperLogLogTest, WhatIsNoneIsRefused) {
  Run("HSET h a 1");
  Expect({{"SET s text", "OK"},
          {"SET n 12", "OK"},
          {"PFADD h x", kWrongTypeText},
          {"PFADD s x", kNoSketch},
          {"PFADD n x", kNoSketch},
          {"PFCOUNT s", kNoSketch},
          {"PFCOUNT absent h", kWrongTypeText},
          {"PFMERGE new s", kNoSketch},
          {"PFMERGE s new", kNoSketch},
          {"EXISTS new", "0"},
          {"PFDEBUG ENCODING s", kNoSketch},
          {"PFDEBUG ENCODING absent", "ERR The specified key does not exist"},
          {"PFADD k a b", "1"},
          {"PFDEBUG nonsense k", "ERR Unknown PFDEBUG subcommand 'nonsense'"},
          {"SETRANGE k 4 \"\\x00\"", "24"},
          {"PFCOUNT k", kNoSketch}});
}

TEST_F(HyperLogLogTest, DamageIsRefused) {
  Expect(
      {{"PFADD k a b c", "1"},
       {"APPEND k hello", "32"},
       {"PFCOUNT k", kDamaged},
       {"PFCOUNT k absent", kDamaged},
       {"PFMERGE new k", kDamaged},
       {"PFDEBUG GETREG k", kDamaged},
       {"PFDEBUG TODENSE k", kDamaged},
       {"EXISTS new", "0"},
       // Cut off inside a run: no element is added to half of it.
       {"PFADD cut", "1"},
       {"SET cut \"HYLL\\x01\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x80\\x7f\"", "OK"},
       {"PFADD cut a", kDamaged},
       {"PFDEBUG DECODE cut", kDamaged},
       {"STRLEN cut", "17"}});
  // Ranks that no element has.
  std::string full = "SET full \"HYLL\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x80";
  for (size_t i = 0; i < kDenseRegisterBytes; ++i) full += "\\xff";
  Run(full + "\"");
  Expect({{"PFCOUNT full", "-9223372036854775808"}});
}

TEST_F(HyperLogLogTest, LogsWhatChanged) {
  EXPECT_THAT(Effects("PFADD k a b"), ElementsAre("PFADD k a b"));
  EXPECT_THAT(Effects("PFADD k a"), IsEmpty());
  EXPECT_THAT(Effects("PFCOUNT k"), ElementsAre("PFCOUNT k"));  // the count is kept
  EXPECT_THAT(Effects("PFCOUNT k"), IsEmpty());
  EXPECT_THAT(Effects("PFCOUNT k k"), IsEmpty());
  EXPECT_THAT(Effects("PFMERGE new k"), ElementsAre("PFMERGE new k"));
  EXPECT_THAT(Effects("PFDEBUG ENCODING k"), IsEmpty());
  EXPECT_THAT(Effects("PFDEBUG TODENSE k"), ElementsAre("PFDEBUG TODENSE k"));
  EXPECT_THAT(Effects("PFDEBUG TODENSE k"), IsEmpty());
  EXPECT_THAT(Effects("PFADD k a"), IsEmpty());
  EXPECT_THAT(Effects("PFADD k c"), ElementsAre("PFADD k c"));
}

TEST_F(HyperLogLogTest, AnExpiredSourceIsDeletedFirst) {
  Run("PFADD k a");
  Run("PFADD other b");
  Run("PEXPIRE k 5");
  AdvanceMs(5);
  EXPECT_THAT(Effects("PFCOUNT k other"), IsEmpty());
  EXPECT_THAT(Effects("PFMERGE new k other"), ElementsAre("before: DEL k", "PFMERGE new k other"));
  Expect({{"PFCOUNT new", "1"}});
}

TEST_F(HyperLogLogTest, IsCountedWhileWritesAreRefused) {
  Run("PFADD k a");
  WriteVerdict& verdict = store().core().write_verdict();
  verdict.Set(WriteVerdict::kSnapshotsFail, true);
  EXPECT_THAT(Run("PFADD k b"), testing::StartsWith("MISCONF"));
  Expect({{"PFCOUNT k", "1"},
          {"GETRANGE k 15 15", "\"\\x80\""},               // the count is not kept
          {"DEBUG APPLY 1900000000000 1 PFCOUNT k", "1"},  // other stores may keep it
          {"GETRANGE k 15 15", "\"\\x00\""}});
  Run("DEBUG APPLY 1900000000000 1 PFADD k b");
  verdict.Set(WriteVerdict::kSnapshotsFail, false);
  Expect({{"PFCOUNT k", "2"}, {"GETRANGE k 15 15", "\"\\x00\""}});
}

TEST_F(HyperLogLogTest, TestsItself) { Expect({{"PFSELFTEST", "OK"}}); }

}  // namespace
}  // namespace holdfast::commands
