// How many values the sweep has to check after writes, deletions and other sweeps.
#include "snapshot/rocks/sweep_debt.h"

#include <gtest/gtest.h>

namespace holdfast::snapshot {
namespace {

TEST(SweepDebtTest, OnlyNewValuesAreUrgent) {
  SweepDebt debt;
  debt.NoteNewValue();
  debt.NoteErasedRows(10);
  debt.Update();
  EXPECT_EQ(debt.urgent(), 3U);
  EXPECT_EQ(debt.total(), 80U);
  debt.Pay(50, /*has_ended=*/false);
  EXPECT_EQ(debt.urgent(), 0U);
  EXPECT_EQ(debt.total(), 30U);
}

TEST(SweepDebtTest, NoDebtOutlastsOneFurtherPass) {
  SweepDebt debt;
  debt.Pay(1000, /*has_ended=*/false);
  for (int i = 0; i < 10'000; ++i) debt.NoteNewValue();
  debt.NoteDroppedSpace();
  debt.Update();
  debt.Pay(500, /*has_ended=*/false);
  debt.Pay(500, /*has_ended=*/true);
  EXPECT_EQ(debt.urgent(), 1500U);
  EXPECT_EQ(debt.total(), 1500U);
}

}  // namespace
}  // namespace holdfast::snapshot
