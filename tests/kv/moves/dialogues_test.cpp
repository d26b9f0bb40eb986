// Runs the dialogues in the folder `scripts`, whose README.md describes their language.

#include <fnmatch.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iomanip>
#include <sstream>

#include "kv/moves/two_shards.hpp"
#include "kv/request/transaction.hpp"
#include "paths.hpp"

namespace holdfast::kv {
namespace {

std::string dialogue_text(const Reply& reply) {
  if (reply.refusal().kind == Refusal::Kind::kMoving) return "held";
  if (reply.refusal().kind == Refusal::Kind::kMoved) return "moved";
  if (reply.is_error()) return error_of(reply);
  if (reply.is_null()) return "nil";
  if (const auto* number = std::get_if<std::int64_t>(&reply.value)) return std::to_string(*number);
  if (const auto* status = std::get_if<Reply::Status>(&reply.value)) return status->text;
  if (const auto* bulk = std::get_if<Reply::Bulk>(&reply.value))
    return std::string(bulk->bytes.view());
  std::string text;
  for (const Reply& item : std::get<Reply::Array>(reply.value))
    text += (text.empty() ? "" : " ") + dialogue_text(item);
  return text;
}

class MoveScript {
 public:
  Reply run(const std::string& line) {
    std::istringstream in(line);
    std::string name;
    in >> name;
    Words words;
    for (std::string word; in >> std::quoted(word);)
      words.push_back(word == "$session" ? session_ : word);
    if (!shards_) {
      shards_.emplace(name == "rules" ? static_cast<std::uint32_t>(std::stoul(words.at(0)))
                                      : kRules);
      if (name == "rules") return kOk;
    }
    if (name == "source") return run_at(shards_->source, words);
    if (name == "target") return run_at(shards_->target, words);
    Reply reply = run_step(name);
    if (const auto* wait_ms = std::get_if<std::int64_t>(&reply.value))
      return Reply::error("wait " + std::to_string(*wait_ms));
    return reply;
  }

 private:
  Reply run_step(const std::string& name) {
    TwoShards& shards = *shards_;
    if (name == "start") return shards.start();
    if (name == "begin") return send(shards.begin());
    if (name == "chunk") return send(shards.next_chunk(1));
    if (name == "copy") return shards.copy();
    if (name == "freeze") return shards.source.run(move_words(FreezeMove{shards.step}));
    if (name == "seal") return send(shards.seal());
    if (name == "release") return shards.release();
    if (name == "activate") return shards.activate();
    if (name == "done") return shards.source.run(move_words(EndMove{shards.step}));
    if (name == "abort") return shards.source.run(move_words(AbortMove{shards.step}));
    if (name == "drop") return shards.target.run(move_words(DropMove{kHomeShard, shards.step}));
    if (name == "repeat") return shards.target.run(last_chunk_);
    if (name == "deliver") return shards.target.run(delayed_chunk_);
    if (name != "delay") return Reply::error("there is no such command");
    delayed_chunk_ = shards.next_chunk(1);
    return kOk;
  }

  Reply run_at(Machine& shard, const Words& words) {
    const std::string& name = words.at(0);
    if (name == "sweep") return shard.run(move_words(SweepKeys{}));
    if (name == "resume") return shard.run(move_words(ResumeSlots{SlotSet(shards_->span)}));
    if (name == "restart") return TwoShards::restart(shard) ? kOk : Reply::error("it differs");
    if (name == "stored") return b(std::to_string(shard.state().keyspace(0).size()));
    if (name == "share") {
      const SlotMap& map = shards_->source.state().shards().slots;
      return shard.run({std::string(kShareSession), session_,
                        std::to_string(map.digest_of(shard.state().shards().own))});
    }
    if (name == "time") {
      shard.now_ms += std::stoull(words.at(1));
      return shard.run(move_words(HoldMoves{0}));
    }
    const auto args = views(words);
    const Call call = parse_logged_call(args);
    Reply reply =
        call.row == nullptr || call.row->is_write() ? shard.run(words) : shard.read(words);
    if (words == Words{"SESSION", "OPEN"}) session_ = dialogue_text(reply);
    return reply;
  }

  Reply send(Words chunk) {
    if (chunk.empty()) return Reply::error("the round is over");
    last_chunk_ = std::move(chunk);
    return shards_->target.run(last_chunk_);
  }

  std::optional<TwoShards> shards_;
  Words last_chunk_, delayed_chunk_;
  std::string session_;
};

std::string move_scripts_folder() {
  return tests_folder() + "/kv/moves/scripts/";
}

std::vector<std::string> move_scripts() {
  std::vector<std::string> names;
  for (const auto& entry : std::filesystem::directory_iterator(move_scripts_folder())) {
    if (entry.path().extension() == ".txt") names.push_back(entry.path().stem());
  }
  std::ranges::sort(names);
  return names;
}

class MoveDialogue : public testing::TestWithParam<std::string> {};

TEST_P(MoveDialogue, GoesAsWritten) {
  std::ifstream file(move_scripts_folder() + GetParam() + ".txt");
  ASSERT_TRUE(file.is_open());
  MoveScript script;
  std::string line;
  for (int number = 1; std::getline(file, line); ++number) {
    if (line.empty() || line.starts_with('#')) continue;
    const std::size_t arrow = line.find(" -> ");
    const Reply reply = script.run(line.substr(0, arrow));
    const std::string text = dialogue_text(reply);
    const bool fits = arrow == std::string::npos
                          ? !reply.is_error()
                          : fnmatch(line.substr(arrow + 4).c_str(), text.c_str(), 0) == 0;
    ASSERT_TRUE(fits) << "line " << number << ": " << line << "\nthe reply is: " << text;
  }
}

INSTANTIATE_TEST_SUITE_P(Scripts, MoveDialogue, testing::ValuesIn(move_scripts()),
                         [](const auto& script) { return script.param; });

}  // namespace
}  // namespace holdfast::kv
