#include "frontend/shared/subscriptions.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace holdfast::frontend {
namespace {

using enum Subscriptions::Kind;

// Returns "client" for each receiver that has subscribed to the channel, and "client pattern" for
// each other one.
std::vector<std::string> receivers(const Subscriptions& subscriptions, std::string_view channel,
                                   bool is_sharded = false) {
  std::vector<std::string> all;
  subscriptions.for_each_receiver(
      channel, is_sharded, [&](std::uint64_t client, const std::string* pattern) {
        all.push_back(std::to_string(client) + (pattern == nullptr ? "" : " " + *pattern));
      });
  return all;
}

TEST(Subscriptions, Message_ReachesItsChannelAndMatchingPatterns) {
  Subscriptions subscriptions;
  subscriptions.add(1, kChannel, "news");
  subscriptions.add(2, kChannel, "news");
  subscriptions.add(2, kPattern, "n*");
  subscriptions.add(3, kPattern, "[a-m]*");
  subscriptions.add(3, kShardChannel, "news");
  EXPECT_EQ(receivers(subscriptions, "news"), (std::vector<std::string>{"1", "2", "2 n*"}));
  EXPECT_EQ(receivers(subscriptions, "news", true), std::vector<std::string>{"3"});
  EXPECT_TRUE(receivers(subscriptions, "other").empty());
}

TEST(Subscriptions, SubscribedTwice_CountsOnce) {
  Subscriptions subscriptions;
  subscriptions.add(1, kPattern, "*");
  subscriptions.add(1, kPattern, "*");
  EXPECT_EQ(subscriptions.counts_of(1), (Subscriptions::Counts{0, 1, 0}));
  subscriptions.remove(1, kPattern, "*");
  subscriptions.remove(1, kPattern, "*");
  EXPECT_TRUE(subscriptions.empty());
  EXPECT_TRUE(receivers(subscriptions, "news").empty());
}

TEST(Subscriptions, ClientThatLeaves_LeavesNothingBehind) {
  Subscriptions subscriptions;
  subscriptions.add(1, kChannel, "a");
  subscriptions.add(1, kShardChannel, "b");
  subscriptions.add(2, kChannel, "a");
  subscriptions.remove_client(1);
  EXPECT_FALSE(subscriptions.has_client(1));
  EXPECT_TRUE(subscriptions.topics(kShardChannel).empty());
  EXPECT_EQ(receivers(subscriptions, "a"), std::vector<std::string>{"2"});
}

}  // namespace
}  // namespace holdfast::frontend
