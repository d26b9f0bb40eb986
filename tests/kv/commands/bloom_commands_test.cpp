#include <gmock/gmock.h>

#include <sstream>

#include "kv/listener.hpp"
#include "kv/steps.hpp"
#include "sim/state_checks.hpp"

namespace holdfast::kv {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::StartsWith;

class BloomCommands : public testing::Test {
 protected:
  BloomCommands() { machine_.raise_rules(); }

  // Splits `text` into words, and appends the numbers from 0 to `items` - 1.
  static Words command(const std::string& text, int items = 0) {
    Words words;
    std::istringstream in(text);
    for (std::string word; in >> word;) words.push_back(word);
    for (int item = 0; item < items; ++item) words.push_back(std::to_string(item));
    return words;
  }
  Reply run(const std::string& text, int items = 0) { return machine_.run(command(text, items)); }
  Reply::Array list(const std::string& text, int items = 0) {
    return std::get<Reply::Array>(run(text, items).value);
  }
  std::string refusal_of(const Words& words) {
    const std::uint64_t before = sim::digest_of_data(machine_.state());
    const Reply reply = machine_.run(words);
    EXPECT_EQ(sim::digest_of_data(machine_.state()), before);
    return error_of(reply);
  }
  // Adds 0 to 49 to the filter. Returns the numbers below 150 for which BF.MEXISTS answers wrongly.
  std::vector<std::size_t> mistakes_of(const std::string& key) {
    run("BF.MADD " + key, 50);
    const Reply::Array answers = list("BF.MEXISTS " + key, 150);
    std::vector<std::size_t> mistakes;
    for (std::size_t item = 0; item < answers.size(); ++item) {
      if ((answers[item] == yes_) != (item < 50)) mistakes.push_back(item);
    }
    return mistakes;
  }

  Machine machine_;
  Reply yes_{Reply::Boolean{true}};
  Reply no_{Reply::Boolean{false}};
};

TEST_F(BloomCommands, FalsePositivesAndSizes_AreThoseOfRedisBloom) {
  run("BF.RESERVE scaling 0.1 10");
  run("BF.RESERVE fixed 0.1 50 nonscaling");
  EXPECT_THAT(mistakes_of("scaling"), ElementsAre(80, 88, 95, 98, 115, 117, 129));
  EXPECT_THAT(mistakes_of("fixed"), ElementsAre(56, 80, 85, 98, 106, 107, 108, 129, 134, 139));
  EXPECT_EQ(run("BF.CARD fixed"), n(49));
  EXPECT_EQ(run("BF.INFO scaling"),
            Reply::map({Reply::status("Capacity"), n(70), Reply::status("Size"), n(304),
                        Reply::status("Number of filters"), n(3),
                        Reply::status("Number of items inserted"), n(45),
                        Reply::status("Expansion rate"), n(2)}));
}

TEST_F(BloomCommands, MissingKeyOrOtherType_HasNoItems) {
  run("SET text a");
  EXPECT_EQ(run("BF.EXISTS text a"), no_);
  EXPECT_THAT(list("BF.MEXISTS missing a b"), ElementsAre(no_, no_));
  EXPECT_EQ(run("BF.CARD missing"), n(0));
}

TEST_F(BloomCommands, FullFilter_KeepsTheItemsBeforeTheError) {
  const Reply full = Reply::error("ERR non scaling filter is full");
  EXPECT_THAT(list("BF.INSERT f CAPACITY 2 ERROR 1e-6 NONSCALING ITEMS a a items c d"),
              ElementsAre(yes_, no_, yes_, full));
  EXPECT_EQ(run("BF.ADD f c"), full);
  EXPECT_EQ(run("BF.ADD f items"), no_);
  EXPECT_THAT(list("BF.INSERT f CAPACITY 99 ITEMS c"), ElementsAre(full));
}

TEST_F(BloomCommands, BadArguments_AreNamedAndChangeNothing) {
  run("SET text a");
  run("BF.ADD f a");
  for (const auto& [text, error] : std::vector<std::pair<std::string, std::string>>{
           {"BF.RESERVE f 0.1 5", "item exists"},
           {"BF.RESERVE text 0.1 5", "WRONGTYPE"},
           {"BF.RESERVE k nan 5", "bad error rate"},
           {"BF.RESERVE k 1 5", "error rate must be"},
           {"BF.RESERVE k 5e-324 5", "error rate of the filter is too small"},
           {"BF.RESERVE k 0.1 many", "bad capacity"},
           {"BF.RESERVE k 0.1 -1", "capacity must be"},
           {"BF.RESERVE k 1e-9 1000000000", "the limit is 536870912"},
           {"BF.RESERVE k 0.1 5 EXPANSION", "no expansion"},
           {"BF.RESERVE k 0.1 5 EXPANSION 32769", "expansion must be"},
           {"BF.RESERVE k 0.1 5 EXPANSION 2 NONSCALING", "cannot expand"},
           {"BF.RESERVE k 0.1 5 OTHER", "syntax"},
           {"BF.INSERT k NOCREATE ITEMS a", "not found"},
           {"BF.INSERT k NOCREATE ITEMS", "wrong number"},
           {"BF.INSERT k ERROR nan ITEMS a", "Bad error rate"},
           {"BF.INSERT k CAPACITY 0 ITEMS a", "Bad capacity"},
           {"BF.INSERT k SEED 1 ITEMS a", "Unknown argument"},
           {"BF.ADD text a", "WRONGTYPE"},
           {"BF.CARD text", "WRONGTYPE"},
           {"BF.INFO k", "not found"},
           {"BF.INFO f COLOR", "Invalid information"},
           {"BF.SCANDUMP f x", "numeric"},
           {"BF.LOADCHUNK k 1 head", "bad data"},
           {"BF.LOADCHUNK k 5 bits", "not found"},
           {"BF.LOADCHUNK f 4 bits", "bad data"},
           {"BF.LOADCHUNK f 146 bits", "bad data"}}) {
    EXPECT_THAT(refusal_of(command(text)), HasSubstr(error)) << text;
  }
}

TEST_F(BloomCommands, LayerBeyondALimit_UndoesTheItemsBeforeIt) {
  run("BF.RESERVE f 0.001 100 EXPANSION 32768");
  const Words add = command("BF.MADD f", 120);
  machine_.memory = MemoryBudget{.maxmemory = 1 << 30, .footprint_max = 2 << 20};
  EXPECT_THAT(refusal_of(add), StartsWith("OOM"));
  EXPECT_THAT(refusal_of(transaction_of({{"SET", "k", "v"}, add})), HasSubstr("OOM"));
  machine_.memory.reset();
  limit(machine_, kWorkSetting, 1);
  EXPECT_THAT(refusal_of(add), HasSubstr(kWorkSetting));
  EXPECT_THAT(refusal_of(transaction_of({{"SET", "k", "v"}, add})), HasSubstr(kWorkSetting));
  EXPECT_EQ(list("BF.MADD f", 100).size(), 100U);
}

TEST_F(BloomCommands, WritesInAStep_NeedMemoryForTheirBitsOnlyUnderNewRules) {
  std::vector<Words> adds;
  adds.reserve(1000);
  for (int item = 0; item < 1000; ++item) adds.push_back({"BF.ADD", "f", std::to_string(-item)});
  const Words script{"EVAL", "for i = 1, 1000 do redis.call('BF.ADD', 'f', i .. '!') end", "0"};
  for (const std::uint32_t rules : {feature::kDocuments.since, kRules}) {
    Machine machine;
    machine.raise_rules(rules);
    ASSERT_EQ(machine.run(command("BF.RESERVE f 0.001 1000000")), kOk);
    machine.memory = MemoryBudget{
        .maxmemory = 2 << 20, .footprint_max = 2 << 20, .request_bytes_max = 512 << 10};
    for (const Words& step :
         {transaction_of(adds), transaction_of({command("BF.MADD f", 1000)}), script})
      EXPECT_EQ(error_of(machine.run(step)).contains("OOM"), rules != kRules) << step[0];
  }
}

TEST_F(BloomCommands, ManyHashes_ReachTheLimitOfWork) {
  limit(machine_, kWorkSetting, 1);
  EXPECT_EQ(run("BF.RESERVE f 1e-300 1000"), kOk);
  EXPECT_THAT(refusal_of(command("BF.MADD f", 500)), HasSubstr(kWorkSetting));
  EXPECT_THAT(refusal_of(command("BF.MEXISTS f", 500)), HasSubstr(kWorkSetting));
}

TEST_F(BloomCommands, Chunks_RebuildTheFilter) {
  run("BF.INSERT f CAPACITY 10 EXPANSION 10000 ITEMS", 50);
  int chunks = 0;
  for (Reply::Array next = list("BF.SCANDUMP f 0"); next[0] != n(0); ++chunks) {
    const std::string iterator = std::to_string(std::get<std::int64_t>(next[0].value));
    const std::string bytes(std::get<Reply::Bulk>(next[1].value).bytes.view());
    ASSERT_EQ(machine_.run({"BF.LOADCHUNK", "copy", iterator, bytes}), kOk);
    next = list("BF.SCANDUMP f " + iterator);
  }
  EXPECT_EQ(chunks, 5);
  EXPECT_TRUE(run("DUMP copy") == run("DUMP f"));
}

TEST_F(BloomCommands, OnlyChanges_HaveEvents) {
  expect_events({{command("BF.RESERVE f 0.001 2"), "bf.reserve f"},
                 {command("BF.ADD f a"), "bf.add f"},
                 {command("BF.ADD f a"), ""},
                 {command("BF.MADD f a a a"), ""},
                 {command("BF.MADD f a b c"), "bf.madd f"},
                 {command("BF.INSERT g ITEMS a"), "bf.insert g"}});
}

}  // namespace
}  // namespace holdfast::kv
