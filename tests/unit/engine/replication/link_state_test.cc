// The position in a primary's stream, and when a request to the link takes effect.
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "engine/core/primary_position.h"
#include "engine/replication/link_control.h"

namespace holdfast {
namespace {

PrimaryPosition SomePosition() {
  return {.primary = commands::Endpoint{"::1", 6379},
          .id = std::string(40, 'c'),
          .offset = 1234,
          .database = 3};
}

void ObserveCommand(PositionKeeper& keeper, std::string_view name, std::string_view argument) {
  const std::string_view command[] = {name, argument};
  keeper.Observe(command);
}

TEST(PrimaryPositionTest, TheStoredFormDoesNotChange) {
  const std::string note = "holdfast-position-1 whole " + std::string(40, 'c') + " 1234 3 ::1 6379";
  EXPECT_EQ(FormatNote(SomePosition()), note);
  EXPECT_EQ(ParseNote(note), SomePosition());
  EXPECT_EQ(FormatNote({.incomplete = true}), "holdfast-position-1 partial , 0 0 , 0");
  for (const std::string_view wrong :
       {"", "holdfast-position-2 whole , 0 0 , 0", "holdfast-position-1 whole , 0 0 ,",
        "holdfast-position-1 half , 0 0 , 0", "holdfast-position-1 whole short 0 0 , 0",
        "holdfast-position-1 whole , -1 0 , 0", "holdfast-position-1 whole , 0 0 h 65536"})
    EXPECT_EQ(ParseNote(wrong), std::nullopt) << wrong;
}

TEST(PrimaryPositionTest, ACommandAfterTheNoteVoidsOnlyTheOffset) {
  PositionKeeper keeper;
  EXPECT_EQ(keeper.Note(), "");
  ObserveCommand(keeper, kNoteCommand, FormatNote(SomePosition()));
  EXPECT_EQ(keeper.Get().position, SomePosition());
  ObserveCommand(keeper, "DEL", "k");
  EXPECT_EQ(keeper.Get().position, PrimaryPosition{.primary = SomePosition().primary});
  ObserveCommand(keeper, kNoteCommand, FormatNote({.incomplete = true}));
  ObserveCommand(keeper, "DEL", "k");
  EXPECT_TRUE(keeper.Get().position.incomplete);
}

TEST(LinkControlTest, APromotionWaitsForChangesThatAreUnderWay) {
  PositionKeeper keeper;
  LinkControl control(keeper, /*in_cluster=*/false);
  ASSERT_TRUE(control.Request(SomePosition().primary));
  EXPECT_FALSE(control.Request(SomePosition().primary));
  const LinkControl::Job following = control.AwaitJob().value_or(LinkControl::Job{});
  ASSERT_TRUE(control.BeginChanges(following));
  ASSERT_TRUE(control.Request(std::nullopt));
  EXPECT_FALSE(control.Settled());
  EXPECT_TRUE(control.IsReplica());
  EXPECT_TRUE(control.BeginChanges(following));  // It may finish what it has received.
  control.EndChanges();
  EXPECT_FALSE(control.BeginChanges(following));
  control.Settle(control.AwaitJob().value_or(following), 9);
  EXPECT_EQ(control.Settled(), 9U);
  EXPECT_FALSE(control.IsReplica());
}

TEST(LinkControlTest, AnIdleLinkIsPromotedAtOnceAndChangesNothingAfterwards) {
  PositionKeeper keeper;
  LinkControl control(keeper, /*in_cluster=*/false);
  keeper.Set({.id = SomePosition().id, .offset = 5});
  control.Request(SomePosition().primary);
  const LinkControl::Job following = control.AwaitJob().value_or(LinkControl::Job{});
  control.Request(std::nullopt);
  EXPECT_TRUE(control.Settled());
  EXPECT_FALSE(control.BeginChanges(following));
  EXPECT_EQ(keeper.Note(), "");
}

TEST(LinkControlTest, ANodeThatDoesNotLeadReturnsToWhatTheClusterHasRecorded) {
  PositionKeeper keeper;
  LinkControl control(keeper, /*in_cluster=*/true);
  keeper.Set(SomePosition());
  control.FollowCluster(/*drops_request=*/false);
  ASSERT_TRUE(control.Request(std::nullopt));
  control.FollowCluster(/*drops_request=*/false);
  EXPECT_FALSE(control.Settled());
  control.FollowCluster(/*drops_request=*/true);
  EXPECT_TRUE(control.Settled());
  EXPECT_EQ(control.Figures().primary, SomePosition().primary);
}

}  // namespace
}  // namespace holdfast
