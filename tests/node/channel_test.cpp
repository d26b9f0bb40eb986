#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/prng.hpp"
#include "node/channel_pair.hpp"

namespace holdfast::node {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::IsEmpty;

struct MessageOfAllKinds {
  static constexpr auto kType = MessageType{201};
  bool flag = false;
  std::int16_t number = 0;
  std::optional<Index> index;
  std::vector<std::variant<Duration, std::string, Payload, MessageType>> items;
  kv::Reply reply;

  static auto fields(auto& m) { return std::tie(m.flag, m.number, m.index, m.items, m.reply); }
  bool operator==(const MessageOfAllKinds&) const = default;
};

struct TruncatedText {
  static constexpr MessageType kType = TextMessage::kType;
  static auto fields(auto& /*m*/) { return std::tie(); }
};

TEST(ChannelCodec, Fields_AreReadBackUnlessBytesAreMissing) {
  const MessageOfAllKinds message{
      true,
      -2,
      Index(7),
      {Duration(5), std::string("text"), Payload("bytes"), MessageType::kAnswer},
      kv::Reply::refused({kv::Refusal::Kind::kMoved, 3, 999})};
  std::string bytes;
  MessageWriter(bytes).put(message);
  const auto decoded = decode_fields<MessageOfAllKinds>(bytes + "a later field");
  ASSERT_TRUE(decoded == message);
  EXPECT_EQ(decoded->reply.refusal().slot, 999);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(decode_fields<MessageOfAllKinds>(bytes.substr(0, size))) << size;
}

struct ChannelTest : testing::Test {
  static constexpr NodeId kPeer = ChannelProcess::kPeer;

  ChannelTest() {
    a.send("open");
    exchange_frames(a, b, 10, 100ms);
    b.events.clear();
  }

  ChannelProcess a{1};
  ChannelProcess b{2};
};

TEST_F(ChannelTest, RequestsAndReplies_TakeOneFrameInEachTurn) {
  b.on_text = [this](std::string_view text) { b.send(text); };
  for (int round = 0; round < 20; ++round) {
    a.send("one");
    a.send("two");
    EXPECT_LE(a.channels.next_deadline(), a.node.environment.time);
    EXPECT_EQ(exchange_frames(a, b, 5, 20ms), 2U);
  }
  EXPECT_EQ(a.events.size(), 40U);
}

TEST_F(ChannelTest, LargeMessageToASlowPeer_SendsOneWindowAndRepeatsNothing) {
  const std::string large(2 * kWindowBytes, 'x');
  a.send(large);
  a.send("after");
  const auto window = a.turn();
  EXPECT_EQ(window.size(), kWindowBytes / kFragmentBytesMax);
  for (int turn = 0; turn < 20; ++turn)
    EXPECT_EQ(std::get<wire::ChannelFrame>(a.turn(200ms).at(0).message).bytes.size(), 0U);
  b.receive(window);
  exchange_frames(a, b, 10, 100ms);
  EXPECT_TRUE(b.events == (std::vector<std::string>{large, "after"}));
  EXPECT_EQ(a.channels.unconfirmed_bytes(kPeer), 0U);
}

TEST_F(ChannelTest, HeadAtTheEndOfAFragment_IsPutTogether) {
  for (std::size_t gap = 10; gap < 24; ++gap) {
    a.send(std::string(kFragmentBytesMax - gap, 'x'));
    a.send(std::to_string(gap));
    exchange_frames(a, b);
    EXPECT_EQ(b.events.back(), std::to_string(gap));
  }
}

TEST_F(ChannelTest, LostFrames_AreRepeatedSoon) {
  a.send("lost");
  a.turn();
  a.send("next");
  exchange_frames(a, b, 2);
  EXPECT_THAT(b.events, ElementsAre("lost", "next"));
  a.send("last");
  a.turn();
  exchange_frames(a, b, 30);
  EXPECT_EQ(b.events.back(), "last");
}

TEST_F(ChannelTest, Reset_DropsMessagesUntilTheListenersKnow) {
  a.send("late");
  const auto late = a.turn();
  a.channels.reset(kPeer);
  a.send("dropped");
  EXPECT_THAT(a.events, IsEmpty());
  a.turn();
  a.send("new");
  exchange_frames(a, b, 100);
  b.receive(late);
  exchange_frames(a, b);
  EXPECT_THAT(a.events, ElementsAre("reset"));
  EXPECT_THAT(b.events, ElementsAre("reset", "new"));
}

TEST_F(ChannelTest, RestartedPeer_GetsNothingOfTheOldSession) {
  ChannelProcess restarted(3);
  a.send("old");
  restarted.send("new");
  exchange_frames(a, restarted, 100);
  EXPECT_THAT(a.events, ElementsAre("reset", "new"));
  EXPECT_THAT(restarted.events, IsEmpty());
}

TEST_F(ChannelTest, UnknownTypeIsSkipped_AndAMalformedMessageResets) {
  a.channels.send(kPeer, MessageOfAllKinds{});
  a.send("before");
  a.channels.send(kPeer, TruncatedText{});
  a.send("after");
  exchange_frames(a, b);
  EXPECT_THAT(a.events, ElementsAre("reset"));
  EXPECT_THAT(b.events, ElementsAre("before", "reset"));
}

TEST_F(ChannelTest, Silence_LeavesOutOwnStallsAndLongCommandsOfThePeer) {
  a.turn(1h);
  EXPECT_LT(a.channels.silence(kPeer), 1s);
  for (int turn = 0; turn < 10; ++turn) a.turn(200ms);
  EXPECT_GE(a.channels.silence(kPeer), 2s);
  a.channels.receive(kPeer, wire::Alive{});
  EXPECT_EQ(a.channels.silence(kPeer), 0s);
  EXPECT_THAT(a.events, IsEmpty());
}

TEST_F(ChannelTest, LinkThatFailsInOneDirection_ResetsBothEnds) {
  a.send("never");
  for (Duration time{}; time < a.node.context.work_time_max() + 1s; time += 200ms) {
    a.channels.heard(kPeer);
    a.turn(200ms);
    b.turn(200ms);
  }
  EXPECT_THAT(a.events, ElementsAre("reset"));
  EXPECT_THAT(b.events, ElementsAre("reset"));
}

TEST_F(ChannelTest, StuckFor_CountsOnlyWhileThePeerSendsFrames) {
  a.send("lost");
  for (int turn = 0; turn < 20; ++turn) a.turn(200ms);
  for (int turn = 0; turn < 5; ++turn) {
    a.turn(200ms);
    a.receive(b.turn(200ms));
  }
  EXPECT_EQ(a.channels.stuck_for(kPeer), 1s);
  exchange_frames(a, b, 10, 100ms);
  EXPECT_EQ(a.channels.stuck_for(kPeer), 0s);
}

TEST_F(ChannelTest, MuchDataForASilentPeer_IsFreedSoon) {
  a.node.options.replica.request_timeout = 2s;
  a.send(std::string(5 * kWindowBytes, 'x'));
  for (int turn = 0; turn < 15; ++turn) a.turn(200ms);
  EXPECT_THAT(a.events, ElementsAre("reset"));
  EXPECT_EQ(a.channels.unconfirmed_bytes(kPeer), 0U);
}

TEST_F(ChannelTest, Announcement_WaitsForNoOtherMessage) {
  a.send("lost");
  a.turn();
  a.channels.announce(kPeer, TextMessage{"state"});
  b.receive(a.turn());
  EXPECT_THAT(b.events, ElementsAre("state"));
}

TEST(ChannelFaults, AnyLossesResetsAndRestarts_LeavePrefixes) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    Prng prng(seed);
    UnreliableChannel channel;
    for (int step = 0; step < 1000; ++step) {
      const std::uint64_t drawn = prng.next();
      channel.step(static_cast<std::uint8_t>(drawn), static_cast<std::uint8_t>(drawn >> 8));
    }
    EXPECT_NO_THROW(channel.heal()) << seed;
  }
}

struct QuestionsTest : ChannelTest {
  QuestionsTest() {
    for (const auto kind : {Questions::Kind::kForShard, Questions::Kind::kForNode}) {
      b.questions.answer_with(kind,
                              [this](NodeId, kv::Args words, const Questions::Respond& respond) {
                                ++executed;
                                respond(kv::Reply::bulk_of(words[0]));
                              });
    }
  }

  void ask(Questions::Kind kind = Questions::Kind::kForShard, NodeId peer = kPeer) {
    a.questions.ask(peer, kind, std::array{std::string_view("echo")}, 1s,
                    [this](const std::optional<AnswerMessage>& answer) {
                      answered.push_back(answer && answer->reply == kv::Reply::bulk_of("echo"));
                    });
  }

  int executed = 0;
  std::vector<bool> answered;
};

TEST_F(QuestionsTest, RepeatedFrame_IsExecutedOnce) {
  ask();
  const auto frames = a.turn();
  b.receive(frames);
  b.receive(frames);
  exchange_frames(a, b);
  EXPECT_EQ(executed, 1);
  EXPECT_THAT(answered, ElementsAre(true));
}

TEST_F(QuestionsTest, TimeoutOrReset_EndsAQuestionOnce) {
  ask();
  b.receive(a.turn(1s));
  exchange_frames(a, b);
  ask();
  a.channels.reset(kPeer);
  exchange_frames(a, b);
  EXPECT_THAT(answered, ElementsAre(false, false));
}

}  // namespace
}  // namespace holdfast::node
