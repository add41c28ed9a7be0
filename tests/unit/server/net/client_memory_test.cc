#include "server/net/client_memory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::server {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr uint64_t kMegabyte = 1 << 20;

TEST(ClientMemory, TheLimitIsBytesOrAShareOfMaxmemory) {
  EXPECT_EQ(ClientMemoryLimit(0, kMegabyte), 0u);
  EXPECT_EQ(ClientMemoryLimit(5 * kMegabyte, 0), 5 * kMegabyte);
  EXPECT_EQ(ClientMemoryLimit(-5, 100 * kMegabyte), 5 * (100 * kMegabyte / 100));
  EXPECT_EQ(ClientMemoryLimit(-5, 0), 0u);
  EXPECT_EQ(ClientMemoryLimit(1, 0), 128u << 10);  // with less nobody could talk to the server
}

TEST(ClientMemory, WhoHoldsMostGoesUntilTheOthersFit) {
  const std::vector<ClientBytes> clients = {{.id = 1, .bytes = 100},
                                            {.id = 2, .bytes = 9000},
                                            {.id = 3, .bytes = 3000},
                                            {.id = 4, .bytes = 200}};
  EXPECT_THAT(ClientsToEvict(clients, 12300), IsEmpty());
  EXPECT_THAT(ClientsToEvict(clients, 12299), ElementsAre(2));
  EXPECT_THAT(ClientsToEvict(clients, 3299), ElementsAre(2, 3));
  EXPECT_THAT(ClientsToEvict(clients, 1), ElementsAre(2, 3, 4, 1));
}

TEST(ClientMemory, WhoIsSparedStaysAndWhoLeavesCountsNoMore) {
  std::vector<ClientBytes> clients = {{.id = 1, .bytes = 9000, .stays = true},
                                      {.id = 2, .bytes = 5000, .leaving = true},
                                      {.id = 3, .bytes = 3000}};
  EXPECT_THAT(ClientsToEvict(clients, 12000), IsEmpty());
  EXPECT_THAT(ClientsToEvict(clients, 11999), ElementsAre(3));
  EXPECT_THAT(ClientsToEvict(clients, 1000), ElementsAre(3));
}

TEST(ClientMemory, OfAboutTheSameSizeWhoIsAtHandGoesFirst) {
  const std::vector<ClientBytes> clients = {{.id = 1, .bytes = 1500},
                                            {.id = 2, .bytes = 1100, .at_hand = true},
                                            {.id = 3, .bytes = 900, .at_hand = true}};
  EXPECT_THAT(ClientsToEvict(clients, 3000), ElementsAre(2));
}

}  // namespace
}  // namespace holdfast::server
