#include "frontend/shared/index_pace.hpp"

#include <deque>
#include <functional>

#include "frontend/core/log_work.hpp"
#include "kv/index/indexer.hpp"
#include "kv/machine.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::frontend {
namespace {

// Plays a node's turns: clients submit what IndexPace admits, and the next turn applies it.
class IndexPaceTest : public testing::Test {
 protected:
  static constexpr std::uint64_t kStepWork = 200'000;
  static constexpr std::size_t kChats = 60;
  // Reading one conversation again takes a tenth of the limit for the backlog.
  static constexpr std::uint64_t kBacklogMax = 12;

  IndexPaceTest() {
    machine.raise_rules();
    machine.run({"FT.CREATE", "chats", "ON", "JSON", "PREFIX", "1", "chat:", "SCHEMA", "$[*]", "AS",
                 "text", "TEXT"});
    machine.run({"FT.CREATE", "pages", "PREFIX", "1", "page:", "SCHEMA", "text", "TEXT", "price",
                 "NUMERIC"});
    for (int i = 0; i < 300; ++i) text += "w" + std::to_string(i) + " ";
    text += text;
    for (std::size_t n = 0; n < kChats; ++n) {
      machine.run({"JSON.SET", chat(n), "$", "[\"" + text + "\"]"});
      machine.run({"HSET", page(n), "text", text});
    }
    while (indexer().has_work()) indexer().step(kStepWork);
  }

  static std::string chat(std::size_t n) { return "chat:" + std::to_string(n); }
  static std::string page(std::size_t n) { return "page:" + std::to_string(n); }
  static kv::Words append(std::size_t n) { return {"JSON.ARRAPPEND", chat(n), "$", "\"thanks\""}; }
  kv::Indexer& indexer() { return machine.state().indexer(); }

  void send(std::uint64_t client, const std::function<kv::Words(std::size_t)>& command) {
    for (std::size_t n = 0; n < kChats; ++n) pipelines[client].push_back(command(n));
  }
  void submit(std::uint64_t client) {
    for (auto& pipeline = pipelines[client]; !pipeline.empty(); pipeline.pop_front()) {
      const auto words = kv::views(pipeline.front());
      const kv::Call call = kv::parse_logged_call(words);
      kv::IndexDemand demand;
      demand.add(machine.state(), call);
      if (log_work[client].is_full() || !pace.admits(indexer(), client, demand)) return;
      log_work[client].add(machine.state(), call);
      pace.charge(indexer(), demand);
      submitted.push_back(pipeline.front());
    }
  }
  void turn() {
    for (const auto& [client, pipeline] : pipelines) {
      if (!pace.is_waiting(client)) submit(client);
    }
    applied += submitted.size();
    if (!submitted.empty()) {
      for (const kv::Reply& reply : machine.run_all(std::exchange(submitted, {})))
        ASSERT_FALSE(reply.is_error());
    }
    for (auto& [client, work] : log_work) work.clear();
    indexer().step(kStepWork);
    pace.settle(indexer(), {.submitted = applied, .finished = applied});
    while (const auto client = pace.take_next(indexer())) submit(*client);
  }
  // Runs all pipelines to their ends, and returns the most keys that an index had yet to read.
  std::uint64_t longest_backlog() {
    const auto has_more = [](const auto& each) { return !each.second.empty(); };
    std::uint64_t longest = 0;
    while (std::ranges::any_of(pipelines, has_more) || !submitted.empty() || indexer().has_work()) {
      turn();
      for (const kv::IndexStatus& index : indexer().status())
        longest = std::max(longest, index.backlog);
    }
    return longest;
  }

  kv::Machine machine;
  IndexPace pace;
  std::string text;
  std::map<std::uint64_t, std::deque<kv::Words>> pipelines;
  std::map<std::uint64_t, LogWork> log_work;
  std::vector<kv::Words> submitted;
  std::uint64_t applied = 0;
};

TEST_F(IndexPaceTest, ShortEditsInAPipeline_KeepTheBacklogShort) {
  send(1, append);
  EXPECT_LE(longest_backlog(), kBacklogMax);
  EXPECT_EQ(applied, kChats);
}

TEST_F(IndexPaceTest, OneEditFromEachOfManyClients_KeepsTheBacklogShort) {
  for (std::size_t n = 0; n < kChats; ++n) pipelines[n].push_back(append(n));
  EXPECT_LE(longest_backlog(), kBacklogMax);
}

TEST_F(IndexPaceTest, Transactions_KeepTheBacklogShort) {
  send(1, [](std::size_t n) {
    kv::TransactionWords words(0);
    words.command(kv::views(append(n)));
    return words.words();
  });
  EXPECT_LE(longest_backlog(), kBacklogMax);
}

TEST_F(IndexPaceTest, TransactionsThatBeginWithAQuickIndex_AwaitTheSlowOneToo) {
  for (const std::uint32_t database : {0U, 1U}) {
    machine.run({"|db", std::to_string(database), "FT.CREATE", "counts", "PREFIX", "1",
                 "count:", "SCHEMA", "n", "NUMERIC"});
    longest_backlog();
    send(1, [&](std::size_t n) {
      kv::TransactionWords words(0);
      words.command(kv::views({"HINCRBY", "count:1", "n", "1"}), database);
      words.command(kv::views(append(n)));
      return words.words();
    });
    EXPECT_LE(longest_backlog(), kBacklogMax) << database;
  }
}

TEST_F(IndexPaceTest, ScriptWithUndeclaredKeys_KeepsTheBacklogShort) {
  send(1, [](std::size_t n) -> kv::Words {
    return {"EVAL", R"(return redis.call('JSON.ARRAPPEND', ARGV[1], '$', '"thanks"'))", "0",
            chat(n)};
  });
  EXPECT_LE(longest_backlog(), kBacklogMax);
}

TEST_F(IndexPaceTest, ScriptsWithTheKeyInTheirSource_KeepTheBacklogShort) {
  const auto script = [](std::size_t n) -> kv::Words {
    return {"EVAL",
            "return redis.call('JSON.ARRAPPEND', '" + chat(n % kChats) + "', '$', '" +
                std::to_string(n) + "')",
            "0"};
  };
  send(1, script);
  EXPECT_LE(longest_backlog(), kBacklogMax);
  for (std::size_t n = 0; n < kChats; ++n) pipelines[n].push_back(script(kChats + n));
  EXPECT_LE(longest_backlog(), kBacklogMax);
}

TEST_F(IndexPaceTest, ScriptAfterADryRun_KeepsTheBacklogShort) {
  const std::string source = R"(
    redis.call('SELECT', 0)
    if ARGV[2] == 'real' then redis.call('JSON.ARRAPPEND', ARGV[1], '$', '"thanks"') end)";
  for (const std::string database : {"1", "2"}) {
    for (const std::string run : {"dry", "real"}) {
      send(1, [&](std::size_t n) -> kv::Words {
        return {"|db", database, "EVAL", source, "0", chat(n), run};
      });
      EXPECT_LE(longest_backlog(), kBacklogMax) << database;
    }
  }
}

TEST_F(IndexPaceTest, DocumentsFailAndAreRepaired_KeepTheBacklogShort) {
  for (const kv::Words& edit : std::vector<kv::Words>{{"HSET", "", "price", "n/a"},
                                                      {"HSET", "", "price", "5"},
                                                      {"HSET", "", "price", "n/a"},
                                                      {"HDEL", "", "price"}}) {
    send(1, [&](std::size_t n) {
      kv::Words words = edit;
      words[1] = page(n);
      return words;
    });
    EXPECT_LE(longest_backlog(), kBacklogMax) << edit.back();
  }
}

// The arguments are short, and the document is short until the write is applied.
TEST_F(IndexPaceTest, WritesThatTheEstimateMisses_ArePaidForByTheNextOnes) {
  std::string empty_texts = R"(["")";
  for (int i = 1; i < 25; ++i) empty_texts += R"(,"")";
  for (std::size_t n = 0; n < kChats; ++n)
    machine.run({"JSON.SET", chat(n), "$", empty_texts + "]"});
  longest_backlog();
  const std::string words = '"' + text.substr(0, 100) + '"';
  send(1, [&](std::size_t n) -> kv::Words { return {"JSON.SET", chat(n), "$[*]", words}; });
  EXPECT_LE(longest_backlog(), 2 * kBacklogMax);
}

TEST_F(IndexPaceTest, RenamesOfDocumentsFromTheSamePipeline_KeepTheBacklogShort) {
  const auto draft = [](std::size_t n) { return "draft:" + std::to_string(n); };
  send(1, [&](std::size_t n) -> kv::Words { return {"HSET", draft(n), "text", text}; });
  send(1, [&](std::size_t n) -> kv::Words { return {"RENAME", draft(n), "page:" + draft(n)}; });
  EXPECT_LE(longest_backlog(), kBacklogMax);
}

TEST_F(IndexPaceTest, CopiesFromAnotherDatabase_KeepTheBacklogShort) {
  machine.run({"|db", "1", "HSET", "template", "text", text});
  send(1, [](std::size_t n) -> kv::Words {
    return {"|db", "1", "COPY", "template", "page:new" + std::to_string(n), "DB", "0"};
  });
  EXPECT_LE(longest_backlog(), kBacklogMax);
}

TEST_F(IndexPaceTest, WritesThatCostTheIndexesLittle_AreNotHeld) {
  kv::Words script{"EVAL", "return redis.call('INCR', 'visits')", "0"};
  machine.run(script);
  send(1, append);
  turn();
  ASSERT_TRUE(pace.is_waiting(1));
  send(2, [](std::size_t n) -> kv::Words { return {"HSET", std::to_string(n), "text", "a b"}; });
  send(2, [](std::size_t n) -> kv::Words { return {"DEL", "page:" + std::to_string(n)}; });
  send(2, [&](std::size_t) { return script; });
  pipelines[2].push_back({"HSET", "page:new", "text", "another index"});
  for (int round = 0; round < 6; ++round) {  // the scripts go in rounds of 2, 4, 8 and then 16
    turn();
    EXPECT_FALSE(pace.is_waiting(2));
  }
  EXPECT_TRUE(pipelines[2].empty());
}

TEST_F(IndexPaceTest, EditsOfOneDocumentOrOfAnUnindexedField_DoNotPayForItsText) {
  send(1, [](std::size_t) { return append(0); });
  turn();
  EXPECT_TRUE(pipelines[1].empty());
  longest_backlog();
  send(1, [](std::size_t n) -> kv::Words {
    return {"HINCRBY", "page:" + std::to_string(n), "views", "1"};
  });
  for (int round = 0; round < 3; ++round) turn();  // while the window grows
  EXPECT_TRUE(pipelines[1].empty());
}

TEST_F(IndexPaceTest, WaitingClients_TakeTurns) {
  send(1, append);
  turn();
  pipelines[2].push_back(append(0));
  const std::size_t left = pipelines[1].size();
  while (!pipelines[2].empty()) turn();
  EXPECT_GE(pipelines[1].size(), left - kBacklogMax);
}

TEST_F(IndexPaceTest, OtherNodesKeepTheBacklogFull_OwnWritersStillProceed) {
  send(1, append);
  for (std::size_t n = 0; !pipelines[1].empty(); ++n) {
    machine.run({"HSET", "page:" + std::to_string(n % kChats), "text", text + std::to_string(n)});
    turn();
    ASSERT_LT(n, 10'000U);
  }
}

TEST_F(IndexPaceTest, NodeIsCutOff_NobodyWaits) {
  send(1, append);
  submit(1);
  ASSERT_TRUE(pace.is_waiting(1));
  pace.settle(indexer(), {.submitted = submitted.size(), .finished = 0, .is_cut_off = true});
  ASSERT_EQ(pace.take_next(indexer()), 1U);
  submit(1);
  EXPECT_TRUE(pipelines[1].empty());
}

TEST_F(IndexPaceTest, LongBacklog_CountsAsRebuildingOnlyAfterLateEntries) {
  indexer().note_caught_up();
  for (const bool is_late : {false, true}) {
    for (std::size_t n = 0; n < kChats; ++n) machine.run(append(n));
    if (is_late) indexer().note_late_entry();
    indexer().step(kStepWork, Instant(std::chrono::seconds(1)));
    indexer().step(kStepWork, Instant(std::chrono::seconds(3)));
    EXPECT_EQ(indexer().is_rebuilding(), is_late);
    EXPECT_EQ(indexer().status()[0].backlog_ms, 2000U);
    longest_backlog();
    EXPECT_FALSE(indexer().is_rebuilding());
    EXPECT_EQ(indexer().backlog_work(), 0U);
  }
}

}  // namespace
}  // namespace holdfast::frontend
