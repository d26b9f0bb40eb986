#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>

#include "base/integer.hpp"
#include "base/prng.hpp"
#include "resp/reply_parser.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::resp {
namespace {

using namespace std::string_literals;
using ReplyEvent = ReplyParser::Event;

struct Parsed {
  std::vector<Value> values;
  std::string error;
  bool operator==(const Parsed&) const = default;
};

void drain(ReplyParser& parser, Parsed& parsed) {
  for (;;) {
    const ReplyEvent event = parser.next();
    if (event == ReplyEvent::kError) parsed.error = parser.error();
    if (event != ReplyEvent::kReply) return;
    parsed.values.push_back(parser.take());
  }
}

Parsed parse_replies(std::string_view bytes, std::size_t chunk_bytes = std::string_view::npos,
                     ReplyLimits limits = {}) {
  ReplyParser parser(limits);
  Parsed parsed;
  do {
    parser.feed(bytes.substr(0, chunk_bytes));
    bytes.remove_prefix(std::min(chunk_bytes, bytes.size()));
    drain(parser, parsed);
  } while (!bytes.empty());
  return parsed;
}

Value bulk(std::string bytes) {
  return {Value::Bulk{std::move(bytes)}};
}
Value integer(std::int64_t n) {
  return {n};
}

std::string everything(Protocol protocol) {
  std::string out;
  ReplyWriter writer(out, protocol);
  writer.status("OK");
  writer.error("ERR no\r\n+OK");
  writer.integer(std::numeric_limits<std::int64_t>::min());
  writer.bulk(std::string_view("a\r\n\0b", 5));
  writer.null();
  writer.null_array();
  writer.boolean(true);
  writer.number(1.5);
  writer.number(-std::numeric_limits<double>::infinity());
  writer.verbatim("text");
  writer.array(2);
  writer.map(1);
  writer.bulk("k");
  writer.integer(1);
  writer.array(0);
  writer.push(1);
  writer.bulk("p");
  return out;
}

TEST(ReplyWriter, Resp2_WritesTheNearestTypes) {
  EXPECT_EQ(everything(Protocol::kResp2),
            "+OK\r\n-ERR no  +OK\r\n:-9223372036854775808\r\n$5\r\na\r\n\0b\r\n$-1\r\n*-1"
            "\r\n:1\r\n$3\r\n1.5\r\n$4\r\n-inf\r\n$4\r\ntext\r\n*2\r\n*2\r\n$1\r\nk\r\n"
            ":1\r\n*0\r\n*1\r\n$1\r\np\r\n"s);
}

TEST(ReplyWriter, Resp3_WritesItsOwnTypes) {
  EXPECT_EQ(everything(Protocol::kResp3),
            "+OK\r\n-ERR no  +OK\r\n:-9223372036854775808\r\n$5\r\na\r\n\0b\r\n_\r\n_\r\n"
            "#t\r\n,1.5\r\n,-inf\r\n=8\r\ntxt:text\r\n*2\r\n%1\r\n$1\r\nk\r\n:1\r\n*0\r\n"
            ">1\r\n$1\r\np\r\n"s);
}

TEST(ReplyWriter, Request_IsAnArrayOfBulks) {
  std::string out;
  write_request(std::vector<std::string>{"GET", "k"}, out);
  EXPECT_EQ(out, "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n");
}

TEST(ReplyParser, OutputOfTheWriter_IsParsed) {
  const std::vector<Value> expected = {
      {Value::Status{"OK"}},
      {Value::Error{"ERR no  +OK"}},
      integer(std::numeric_limits<std::int64_t>::min()),
      bulk("a\r\n\0b"s),
      {Value::Null{}},
      {Value::Null{}},
      {true},
      {1.5},
      {-std::numeric_limits<double>::infinity()},
      {Value::Verbatim{"txt", "text"}},
      {Value::Array{{{Value::Map{{bulk("k"), integer(1)}}}, {Value::Array{}}}}},
      {Value::Push{{bulk("p")}}},
  };
  const Parsed parsed = parse_replies(everything(Protocol::kResp3));
  EXPECT_EQ(parsed.values, expected);
  EXPECT_EQ(parsed.error, "");
}

TEST(ReplyParser, ChunksOfAnySize_GiveTheSameReplies) {
  for (const Protocol protocol : {Protocol::kResp2, Protocol::kResp3}) {
    const std::string bytes =
        everything(protocol) + "~1\r\n(123\r\n|1\r\n+ttl\r\n:1\r\n!5\r\nE a\rb\r\n,nan";
    const Parsed whole = parse_replies(bytes);
    EXPECT_EQ(whole.error, "");
    for (std::size_t chunk_bytes = 1; chunk_bytes < bytes.size(); ++chunk_bytes) {
      ASSERT_EQ(parse_replies(bytes, chunk_bytes), whole) << chunk_bytes;
    }
  }
}

TEST(ReplyParser, AttributesAndPushes_DoNotDisturbTheReply) {
  const Parsed parsed =
      parse_replies("*2\r\n|1\r\n+a\r\n+b\r\n:1\r\n:2\r\n|1\r\n+a\r\n*0\r\n+OK\r\n");
  const std::vector<Value> expected = {{Value::Array{{integer(1), integer(2)}}},
                                       {Value::Status{"OK"}}};
  EXPECT_EQ(parsed.values, expected);
}

TEST(ReplyParser, Garbage_IsAFinalError) {
  for (const std::string bytes : {"\r\n",           "x\r\n",
                                  "hello\r\n",      ":\r\n",
                                  ":1x\r\n",        ":9223372036854775808\r\n",
                                  "$-2\r\n",        "$9223372036854775808\r\n",
                                  "$536870913\r\n", "$2\r\nabcd",
                                  "*-2\r\n",        "*9999999999\r\n",
                                  "%-1\r\n",        "#x\r\n",
                                  ",abc\r\n",       ",\r\n",
                                  "(12x\r\n",       "_x\r\n",
                                  "=3\r\nabc\r\n",  "=-1\r\n",
                                  "*?\r\n",         "$?\r\n"}) {
    ReplyParser parser;
    parser.feed(bytes);
    EXPECT_EQ(parser.next(), ReplyEvent::kError) << bytes;
    parser.feed("+OK\r\n");
    EXPECT_EQ(parser.next(), ReplyEvent::kError) << bytes;
  }
}

TEST(ReplyParser, NestedTooDeeply_IsAnError) {
  ReplyLimits limits;
  limits.depth_max = 3;
  EXPECT_EQ(parse_replies("*1\r\n*1\r\n*1\r\n:1\r\n", 7, limits).error, "");
  EXPECT_NE(parse_replies("*1\r\n*1\r\n*1\r\n*1\r\n:1\r\n", 7, limits).error, "");
  std::string bomb;
  for (int i = 0; i < 100'000; ++i) bomb += "*1\r\n";
  EXPECT_NE(parse_replies(bomb).error, "");
}

TEST(ReplyParser, TooManyElementsAcrossDepths_IsAnError) {
  ReplyLimits limits;
  limits.elements_max = 4;
  EXPECT_EQ(parse_replies("*2\r\n*1\r\n:1\r\n:1\r\n", 4, limits).error, "");
  EXPECT_NE(parse_replies("*3\r\n*3\r\n:1\r\n:1\r\n:1\r\n:1\r\n:1\r\n", 4, limits).error, "");
}

TEST(ReplyParser, LineTooLong_IsAnErrorAtEverySplit) {
  ReplyLimits limits;
  limits.line_bytes_max = 5;
  for (std::size_t chunk_bytes = 1; chunk_bytes < 9; ++chunk_bytes) {
    EXPECT_EQ(parse_replies("+1234\r\n", chunk_bytes, limits).error, "") << chunk_bytes;
    EXPECT_NE(parse_replies("+12345\r\n", chunk_bytes, limits).error, "") << chunk_bytes;
  }
}

TEST(ReplyParser, RandomBytesInChunksOfAnySize_GiveTheSameReplies) {
  const std::string_view words[] = {
      "*2\r\n", "$3\r\nabc\r\n", ":1\r\n", "+OK\r\n", "%1\r\n", "_\r\n", "$-1\r\n",
      "~2\r\n", "#t\r\n",        ",1\r\n", "|1\r\n",  "\r",     "\n",    "x"};
  for (std::uint64_t seed = 0; seed < 2000; ++seed) {
    Prng prng(seed);
    std::string bytes;
    for (auto n = prng.between(1, 40); n > 0; --n) {
      const bool bad = prng.below(30) == 0;
      bytes += words[bad ? prng.between(11, 13) : prng.below(11)];
    }
    ASSERT_EQ(parse_replies(bytes, prng.between(1, 9)), parse_replies(bytes)) << "seed " << seed;
  }
}

}  // namespace
}  // namespace holdfast::resp
