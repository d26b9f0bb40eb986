// Tests long reads, which other threads execute while the node changes their collections.
#include <thread>

#include "e2e/servers.hpp"

namespace holdfast::e2e {
namespace {

TEST(LongRead, ListIsRotatedMeanwhile_EachReplyShowsOneState) {
  constexpr std::size_t kElements = 50'000;
  Servers cluster({}, 1);
  std::vector<std::string> push{"RPUSH", "list"};
  for (std::size_t i = 0; i < kElements; ++i) push.push_back(std::to_string(i));
  auto reader = cluster.connect(1);
  ASSERT_EQ(ask(reader, push), std::to_string(kElements));
  const std::jthread rotator([writer = cluster.connect(1)](const std::stop_token& stop) mutable {
    while (!stop.stop_requested()) ask(writer, {"RPOPLPUSH", "list", "list"});
  });
  for (int round = 0; round < 20; ++round) {
    const auto reply = reader.call({"LRANGE", "list", "0", "-1"}, std::chrono::minutes(1));
    ASSERT_TRUE(reply);
    const auto& items = std::get<resp::Value::Array>(reply->value).items;
    ASSERT_EQ(items.size(), kElements);
    const auto number = [&](std::size_t i) {
      return std::stoul(std::get<resp::Value::Bulk>(items[i].value).bytes);
    };
    for (std::size_t i = 1; i < kElements; ++i)
      ASSERT_EQ(number(i), (number(i - 1) + 1) % kElements);
  }
}

}  // namespace
}  // namespace holdfast::e2e
