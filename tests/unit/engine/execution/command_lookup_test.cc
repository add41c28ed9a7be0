// Remembering the last command never changes what a name resolves to.
#include "engine/execution/state/command_lookup.h"

#include <gtest/gtest.h>

#include <memory>
#include <string_view>
#include <vector>

namespace holdfast {
namespace {

TEST(CommandLookupTest, EveryPairOfRequestsResolvesAsInTheTable) {
  const std::vector<std::vector<std::string_view>> requests = {
      {""},           {"GET", "k"},      {"get", "k"},         {"GEU", "k"},
      {"SET", "k"},   {"GETEX", "k"},    {"CLIENT"},           {"CLIENT", "ID"},
      {"CLIENT", ""}, {"COMMAND"},       {"COMMAND", "COUNT"}, {"GEORADIUSBYMEMBER_RO"},
      {"GE"},         {"CLIENT", "LIST"}};
  const commands::CommandTable table;
  for (const auto& first : requests) {
    for (const auto& second : requests) {
      CommandLookup lookup(table);
      EXPECT_EQ(lookup.Resolve(first), table.Resolve(first)) << first[0];
      EXPECT_EQ(lookup.Resolve(second), table.Resolve(second)) << first[0] << " " << second[0];
    }
  }
}

TEST(CommandLookupTest, ARemovedCommandIsNotRemembered) {
  commands::CommandTable table;
  const auto added = table.Declare(std::make_shared<commands::CommandSpec>(
      commands::CommandSpec{.name = "added",
                            .arity = 1,
                            .flags = commands::kModuleCommand,
                            .handler = [](commands::CommandContext&) {}}));
  ASSERT_TRUE(added);
  table.Open(**added);
  CommandLookup lookup(table);
  const std::vector<std::string_view> request = {"added"};
  EXPECT_EQ(lookup.Resolve(request), *added);
  table.Remove(**added);
  EXPECT_EQ(lookup.Resolve(request), nullptr);
}

}  // namespace
}  // namespace holdfast
