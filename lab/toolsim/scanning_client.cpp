#include "toolsim/scanning_client.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sstream>
#include <utility>

namespace holdfast::sim {
namespace {

// Returns a row for each document of one slot; see ScanningClient::Document.
constexpr const char* kScanSlotScript = R"lua(
local rows = {}
for i = 0, 3 do
  local key = KEYS[1] .. i
  local type, revision = redis.call('type', key).ok, redis.call('revision', key)
  if type == 'hash' then
    rows[#rows + 1] = {key, 'hashes', revision, unpack(redis.call('hmget', key, 'n', 'color', 'v'))}
  elseif type == 'ReJSON-RL' then
    local it = cjson.decode(redis.call('json.get', key))
    rows[#rows + 1] = {key, 'documents', revision, it.n or '', it.color or '', it.v and it.v[1] or ''}
  end
end
return rows
)lua";

client::Words words_of_line(const std::string& line) {
  client::Words words;
  std::istringstream in(line);
  for (std::string word; in >> word;) words.push_back(word);
  return words;
}

const char* draw_color(Rng& rng) {
  return rng.pick(std::vector{"red", "green", "blue"});
}

}  // namespace

// A document as a scan reads it, with an empty string for each missing field. `number` and `vector`
// hold a single digit, so sorting them as text gives their numeric order.
struct ScanningClient::Document {
  std::string key, index, revision, number, color, vector;
  bool operator==(const Document&) const = default;
};

struct ScanningClient::Question {
  client::Words command;
  client::Words answer = {};  // the count, and then the keys
  bool is_ordered = false;
};

client::Words ScanningClient::undone(client::Words command) {
  constexpr const char* kScript =
      "redis.pcall(unpack(ARGV)) redis.call('publish', 'nobody', ('x'):rep(20000))";
  const std::string key = command.size() > 1 ? command[1] : "none";
  command.insert(command.begin(), {"EVAL", kScript, "1", key});
  return command;
}

ScanningClient::ScanningClient(World& world, std::vector<std::string> tags, std::uint32_t database)
    : promise_(world, fmt::format("search equals scan in database {}", database), std::move(tags)),
      database_(database) {}

void ScanningClient::run() {
  while (client_.next_round()) {
    edit();
    if (!has_indexes_) create_indexes();
    if (has_indexes_) compare();
  }
}

std::vector<resp::Value> ScanningClient::ask_all(Talk::Commands commands) {
  commands.insert(commands.begin(), client::Words{"SELECT", std::to_string(database_)});
  std::vector<resp::Value> replies = client_.ask_all(commands);
  replies.erase(replies.begin());
  return replies;
}

bool ScanningClient::write(const Talk::Commands& commands) {
  if (!client_.is_open()) return false;
  bool are_known = true;
  for (const resp::Value& reply : ask_all(commands)) {
    const std::string* error = error_text(reply);
    if (error == nullptr) continue;
    has_late_writes_ |= is_unknown_error(*error);
    are_known &= !is_unknown_error(*error) && !is_temporary_error(*error);
  }
  return are_known;
}

// Returns a random write. Many of them fail, because the key's type does not fit the command.
client::Words ScanningClient::draw_edit() {
  // {0} and {1} are keys of one slot, {2} and {3} digits, and {4} is a color.
  const std::vector creations{"HSET {0} n {2} color {4} v AA{3}A",
                              R"(JSON.SET {0} $ {{"n":{2},"color":"{4}","v":[{3}]}})"};
  const std::vector changes{"HSET {0} n {2}",
                            "HSET {0} color {4}",
                            "HSET {0} n bad",
                            "HDEL {0} color v",
                            "HPEXPIRE {0} {2}{3} FIELDS 1 color",
                            "HPEXPIRE {0} {2}00 FIELDS 2 n v",
                            "JSON.SET {0} $.n {2}",
                            R"(JSON.SET {0} $.n "bad")",
                            "JSON.SET {0} $.v[0] {3}",
                            R"(JSON.MERGE {0} $ {{"color":"{4}","n":null}})",
                            "JSON.DEL {0} $.color",
                            R"(JSON.DEL {0} $[?@=~"(?i)^{4}$"])",
                            "JSON.CLEAR {0}",
                            "DEL {0}",
                            "UNLINK {0}",
                            "SET {0} text PX {2}0",
                            "PEXPIRE {0} {2}{3}",
                            "PEXPIRE {0} {2}00",
                            "PERSIST {0}",
                            "RENAME {0} {1}",
                            "RENAME {0} un{0}",
                            "RENAME un{0} {1}",
                            "COPY {0} {1} REPLACE"};
  Rng& rng = client_.rng();
  const std::string slot = kPrefix + rng.pick(promise_.keys());
  const std::string key = slot + std::to_string(rng.below(4));
  const std::string other = slot + std::to_string(rng.below(4));
  const std::uint64_t first = rng.between(1, 9);
  const std::uint64_t second = rng.between(1, 9);
  const char* pattern = rng.pick(rng.chance(0.4) ? creations : changes);
  return words_of_line(
      fmt::format(fmt::runtime(pattern), key, other, first, second, draw_color(rng)));
}

void ScanningClient::edit() {
  Rng& rng = client_.rng();
  if (rng.chance(0.06)) change_indexes();
  Talk::Commands commands;
  for (std::uint64_t left = rng.below(has_indexes_ ? 6 : 30); left > 0; --left)
    commands.push_back(rng.chance(0.2) ? undone(draw_edit()) : draw_edit());
  write(commands);
}

// Runs a random command that makes the nodes rebuild an index. Database 0 is never swapped or
// permanently flushed, because other clients use it too.
void ScanningClient::change_indexes() {
  Rng& rng = client_.rng();
  const std::string field = "more" + std::to_string(rng.below(9));
  Talk::Commands choices{undone({"FLUSHDB"}),
                         {"FT.ALTER", "hashes", "SCHEMA", "ADD", field, "TAG"},
                         {"FT.DROPINDEX", "documents"}};
  if (database_ != 0) {
    choices.push_back({"SWAPDB", std::to_string(database_), std::to_string(database_ + 1)});
    choices.push_back({"FLUSHDB"});
  }
  const std::size_t choice = rng.below(choices.size());
  if (choice >= 2) has_indexes_ = false;
  write({choices[choice]});
}

void ScanningClient::create_indexes() {
  const auto creation = [](const char* head, const char* root) {
    return words_of_line(fmt::format(
        "FT.CREATE {0} PREFIX 1 {1} SCHEMA {2}n AS n NUMERIC {2}color AS color TAG {2}color AS "
        "words TEXT {2}v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2",
        head, kPrefix, root));
  };
  has_indexes_ = write({creation("hashes ON HASH", ""), creation("documents ON JSON", "$.")});
}

std::optional<std::vector<ScanningClient::Document>> ScanningClient::scan() {
  Talk::Commands commands;
  for (const std::string& tag : promise_.keys())
    commands.push_back({"EVAL_RO", kScanSlotScript, "1", kPrefix + tag});
  std::vector<Document> documents;
  for (const resp::Value& reply : ask_all(commands)) {
    if (reply.is_error()) return std::nullopt;
    for (const resp::Value& row : client::items_in(reply)) {
      const auto at = [&](std::size_t i) { return client::text_in(client::items_in(row).at(i)); };
      documents.push_back({at(0), at(1), at(2), at(3), at(4), at(5)});
    }
  }
  std::ranges::sort(documents, {}, &Document::key);
  return documents;
}

ScanningClient::Question ScanningClient::draw_question(std::vector<Document> documents) {
  constexpr std::size_t kFew = 2;
  Rng& rng = client_.rng();
  const std::string index = rng.chance(0.5) ? "hashes" : "documents";
  const std::string color = draw_color(rng);
  const std::string least = std::to_string(rng.between(1, 6));
  const std::vector<std::pair<std::string, std::function<bool(const Document&)>>> filters{
      {"*", [](const Document&) { return true; }},
      {"(@color:{" + color + "})", [&](const Document& it) { return it.color == color; }},
      {"(-@words:" + color + ")", [&](const Document& it) { return it.color != color; }},
      {"(@n:[" + least + " +inf])", [&](const Document& it) { return it.number >= least; }}};
  const auto& filter = rng.pick(filters);
  std::erase_if(documents, [&](const Document& it) {
    return it.index != index || it.number == "bad" || !filter.second(it);
  });
  std::string query = filter.first;
  client::Words options{"LIMIT", "0", "99"};
  std::size_t count = documents.size();
  const bool is_ordered = &filter == &filters.back() || rng.chance(0.3);
  if (&filter == &filters.back()) {
    options = {"SORTBY", "n", "LIMIT", "1", std::to_string(kFew)};
    std::ranges::stable_sort(documents, {}, &Document::number);
    if (!documents.empty()) documents.erase(documents.begin());
  } else if (is_ordered) {
    query += fmt::format("=>[KNN {} @v $zero AS far]", kFew);
    options = {"SORTBY", "far", "PARAMS", "2", "zero", std::string(sizeof(float), '\0')};
    std::erase_if(documents, [](const Document& it) { return it.vector.empty(); });
    std::ranges::stable_sort(documents, {}, &Document::vector);
    count = std::min(kFew, documents.size());
  }
  if (is_ordered && documents.size() > kFew) documents.resize(kFew);
  options.insert(options.begin(), {"FT.SEARCH", index, query, "NOCONTENT", "DIALECT", "2"});
  Question question{std::move(options), {std::to_string(count)}, is_ordered};
  for (const Document& document : documents) question.answer.push_back(document.key);
  return question;
}

// Runs the searches, and describes the first reply that differs from the expected answer. Returns
// an empty string if all match, or nullopt after an error.
std::optional<std::string> ScanningClient::search(const std::vector<Question>& questions) {
  Talk::Commands commands;
  for (const Question& question : questions) commands.push_back(question.command);
  const std::vector<resp::Value> replies = ask_all(commands);
  for (std::size_t at = 0; at < questions.size(); ++at) {
    if (const std::string* error = error_text(replies[at])) {
      if (is_temporary_error(*error) || is_unknown_error(*error)) return std::nullopt;
      has_indexes_ = false;
      if (!has_late_writes_ || !error->contains("no such index")) promise_.check(false, *error);
      return std::nullopt;
    }
    const auto& [command, answer, is_ordered] = questions[at];
    client::Words found;
    for (const resp::Value& item : client::items_in(replies[at]))
      found.push_back(client::text_in(item));
    if (!is_ordered && !found.empty()) std::sort(found.begin() + 1, found.end());
    if (found != answer)
      return fmt::format("{} in {} finds {}, but a scan {}", command[2], command[1], found, answer);
  }
  return "";
}

// Runs random searches between two scans, and checks the results if the scans agree. With
// `has_late_writes_`, delayed writes may create and delete a key between the scans, so that only
// the search sees it. In that case, it takes two mismatches in a row to report a violation.
void ScanningClient::compare() {
  const auto documents = scan();
  if (!documents) return;
  std::vector<Question> questions(3);
  for (Question& question : questions) question = draw_question(*documents);
  for (bool is_last = !has_late_writes_;; is_last = true) {
    const std::optional<std::string> difference = search(questions);
    if (!difference || scan() != documents) return;
    if (difference->empty() || is_last) return promise_.check(difference->empty(), *difference);
  }
}

}  // namespace holdfast::sim
