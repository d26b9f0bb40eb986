#include <algorithm>
#include <deque>
#include <span>
#include <stdexcept>

#include "base/integer.hpp"
#include "load/dialogue.hpp"
#include "resp/reply_parser.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::bench {

namespace {

// A part of a command argument: literal text, or a placeholder (see `bench_load --help`).
struct Piece {
  enum class Kind : std::uint8_t { kLiteral, kKey, kNow, kNumber, kText };
  Kind kind = Kind::kLiteral;
  std::string literal{};
  std::uint64_t least = 0, most = 0;
};
using Word = std::vector<Piece>;
using Commands = std::vector<std::vector<Word>>;

// Reads `N` or `LEAST-MOST`.
Piece piece_with_range(Piece::Kind kind, std::string_view range) {
  const std::size_t dash = range.find('-');
  const auto least = parse_unsigned<std::uint64_t>(range.substr(0, dash));
  const auto most = dash == std::string_view::npos
                        ? least
                        : parse_unsigned<std::uint64_t>(range.substr(dash + 1));
  if (!least || !most || *least > *most || (kind == Piece::Kind::kText && *most > kTextBytes)) {
    throw std::invalid_argument("'" + std::string(range) + "' is not a valid size or range");
  }
  return {.kind = kind, .least = *least, .most = *most};
}

// Parses a placeholder such as <key>. Unknown text in angle brackets is taken literally, because
// Lua scripts may contain < and >.
Piece parse_piece(std::string_view text) {
  if (text == "<key>") return {.kind = Piece::Kind::kKey};
  if (text == "<now>") return {.kind = Piece::Kind::kNow};
  if (text.ends_with('>')) {
    const std::string_view range = text.substr(0, text.size() - 1).substr(text.find(':') + 1);
    if (text.starts_with("<number:")) return piece_with_range(Piece::Kind::kNumber, range);
    if (text.starts_with("<text:")) return piece_with_range(Piece::Kind::kText, range);
  }
  return {.literal = std::string(text)};
}

Word parse_word(std::string_view text) {
  Word word;
  while (!text.empty()) {
    const std::size_t close = text.front() == '<' ? text.find('>') : std::string_view::npos;
    const std::size_t end = std::min(
        {text.find('<', 1), close == std::string_view::npos ? close : close + 1, text.size()});
    word.push_back(parse_piece(text.substr(0, end)));
    text.remove_prefix(end);
  }
  return word;
}

bool stands_for_ids(const Word& word) {
  return word.size() == 1 && word.front().literal == "<ids>";
}

// Returns nothing if the reply is not an array.
std::span<const resp::Value> items_of(const resp::Value& reply) {
  const auto* array = std::get_if<resp::Value::Array>(&reply.value);
  return array == nullptr ? std::span<const resp::Value>() : array->items;
}

class CommandDialogue : public Dialogue {
 public:
  CommandDialogue(const Options& options, std::string_view text, Prng& prng)
      : text_(text), prng_(prng), only_listens_(options.only_listens) {
    for (const std::string& word : options.commands) {
      if (word == "|") {
        operations_.emplace_back(1);
      } else if (word == ";") {
        operations_.back().emplace_back();
      } else {
        operations_.back().back().push_back(parse_word(word));
      }
    }
    if (operations_.size() > 2) throw std::invalid_argument("the commands have more than one |");
    if (operations_.size() == 1 && options.read_percent > 0)
      throw std::invalid_argument("--reads needs commands of the form READ | WRITE");
  }

  void append_request(const Operation& operation, std::string& out) override {
    resp::ReplyWriter writer(out, resp::Protocol::kResp2);
    for (const std::vector<Word>& command : commands_of(operation)) {
      const auto lists = static_cast<std::size_t>(std::ranges::count_if(command, stands_for_ids));
      writer.array(command.size() - lists + lists * ids_.size());
      for (const Word& word : command) {
        if (stands_for_ids(word)) {
          for (const std::string& id : ids_) writer.bulk(id);
        } else {
          writer.bulk(expand(word, operation));
        }
      }
    }
    unanswered_.push_back({.operation = operation});
  }

  bool receive(std::string_view bytes, std::vector<Answer>& answers,
               std::string& /*out*/) override {
    using Event = resp::ReplyParser::Event;
    if (only_listens_) return true;
    parser_.feed(bytes);
    Event event = parser_.next();
    for (; event == Event::kReply; event = parser_.next()) {
      if (unanswered_.empty()) return false;
      inspect(parser_.take(), unanswered_.front());
      if (++replies_ < commands_of(unanswered_.front().operation).size()) continue;
      replies_ = 0;
      answers.push_back(std::move(unanswered_.front()));
      unanswered_.pop_front();
    }
    return event == Event::kNeedMore;
  }

 private:
  const Commands& commands_of(const Operation& operation) const {
    return operation.is_read ? operations_.front() : operations_.back();
  }

  // Returns `word` with its placeholders filled in. The result is valid until the next call.
  std::string_view expand(const Word& word, const Operation& operation) {
    word_.clear();
    for (const Piece& piece : word) {
      switch (piece.kind) {
        case Piece::Kind::kLiteral:
          word_ += piece.literal;
          break;
        case Piece::Kind::kKey:
          word_ += std::to_string(operation.key);
          break;
        case Piece::Kind::kNow:
          word_ += std::to_string(operation.due.time_since_epoch() / std::chrono::microseconds(1));
          break;
        case Piece::Kind::kNumber:
          word_ += std::to_string(prng_.between(piece.least, piece.most));
          break;
        case Piece::Kind::kText: {
          const std::uint64_t size = prng_.between(piece.least, piece.most);
          word_ += text_.substr(prng_.between(0, text_.size() - size), size);
          break;
        }
      }
    }
    return word_;
  }

  void inspect(const resp::Value& reply, Answer& answer) {
    if (std::holds_alternative<resp::Value::Null>(reply.value)) answer.is_missing = true;
    note_error(reply, answer);
    // Also look for errors inside an array, which is how EXEC reports those of its commands.
    for (const resp::Value& item : items_of(reply)) note_error(item, answer);
    // Remember the ids in a reply to XREADGROUP, which is [[stream, [[id, fields], …]]].
    if (items_of(reply).size() != 1 || items_of(items_of(reply)[0]).size() != 2) return;
    ids_.clear();
    for (const resp::Value& entry : items_of(items_of(items_of(reply)[0])[1])) {
      if (items_of(entry).empty()) continue;
      const auto* id = std::get_if<resp::Value::Bulk>(&items_of(entry)[0].value);
      if (id != nullptr) ids_.push_back(id->bytes);
    }
  }

  static void note_error(const resp::Value& reply, Answer& answer) {
    const auto* error = std::get_if<resp::Value::Error>(&reply.value);
    if (error != nullptr && answer.error.empty()) answer.error = error->text;
  }

  std::vector<Commands> operations_{Commands(1)};  // the only one, or the read and the write
  std::string_view text_;
  Prng& prng_;
  bool only_listens_;
  std::string word_;
  std::vector<std::string> ids_{"0-1"};  // a dummy id for XACK until entries have been read
  resp::ReplyParser parser_;
  std::deque<Answer> unanswered_;
  std::size_t replies_ = 0;  // replies received so far for unanswered_.front()
};

}  // namespace

std::unique_ptr<Dialogue> make_command_dialogue(const Options& options, std::string_view text,
                                                Prng& prng) {
  return std::make_unique<CommandDialogue>(options, text, prng);
}

}  // namespace holdfast::bench
