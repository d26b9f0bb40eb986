#include <gtest/gtest.h>

#include "kv/core/string_items.hpp"
#include "kv/machine.hpp"
#include "replica/reads/read_queue.hpp"

namespace holdfast::replica {
namespace {

class EncodedReads : public testing::Test {
 protected:
  EncodedReads() {
    machine.raise_rules();
    machine.run({"HSET", "hash", "f", "12"});
    machine.run({"SADD", "set", ""});
  }
  kv::Reply reply_to(const kv::Words& words, std::optional<resp::Protocol> protocol) {
    const auto args = kv::views(words);
    kv::Call call = kv::parse_logged_call(args);
    call.reply_protocol = protocol;
    queue.add({}, {1, 1}, call, {});
    queue.granted({}, {.read_id = queue.next_read_request({}), .index = Index(1)});
    queue.answer(machine.state(), false);
    return queue.take_completions().at(0).reply;
  }
  std::string bytes_for(const kv::Words& words, resp::Protocol protocol) {
    return std::get<kv::Reply::Encoded>(reply_to(words, protocol).value).bytes;
  }

  Config config;
  kv::Machine machine;
  LoadLimits load_limits;
  ReadQueue queue{7, config, machine.state(), load_limits};
};

TEST_F(EncodedReads, HaveTheTypeOfEachProtocol) {
  using enum resp::Protocol;
  EXPECT_EQ(bytes_for({"HGETALL", "hash"}, kResp2), "*2\r\n$1\r\nf\r\n$2\r\n12\r\n");
  EXPECT_EQ(bytes_for({"HGETALL", "hash"}, kResp3), "%1\r\n$1\r\nf\r\n$2\r\n12\r\n");
  EXPECT_EQ(bytes_for({"SMEMBERS", "set"}, kResp3), "~1\r\n$0\r\n\r\n");
  EXPECT_EQ(bytes_for({"HKEYS", "missing"}, kResp3), "*0\r\n");
  EXPECT_TRUE(reply_to({"HGETALL", "set"}, kResp3).is_error());
}

TEST_F(EncodedReads, RequestOfASession_IsRefused) {
  const kv::Words words{"ONCE", "7", "1", "HKEYS", "hash"};
  const auto args = kv::views(words);
  EXPECT_TRUE(
      queue.add({}, {1, 1}, kv::parse_logged_call(args), {}).value_or(kv::Reply::ok()).is_error());
  EXPECT_EQ(queue.size(), 0U);
}

TEST_F(EncodedReads, LeaveLaterCommandsTheirItems) {
  const kv::Reply items = kv::Reply::array({kv::b("f")});
  reply_to({"HKEYS", "hash"}, resp::Protocol::kResp2);
  EXPECT_EQ(machine.run({"HKEYS", "hash"}), items);
  EXPECT_EQ(reply_to({"HKEYS", "hash"}, std::nullopt), items);
}

TEST_F(EncodedReads, KeepTheLimitOfAReply) {
  const kv::ReplyLimit limit({.request_bytes_max = 1 << 20});
  const kv::StringItems::Encoding encoding(resp::Protocol::kResp2);
  kv::StringItems items;
  EXPECT_TRUE(items.add("short"));
  EXPECT_FALSE(items.add(std::string(kv::ReplyLimit::bytes(), 'x')));
  EXPECT_EQ(items.take_array(), kv::reply_too_long());
}

}  // namespace
}  // namespace holdfast::replica
