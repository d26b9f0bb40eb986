#include <fmt/format.h>
#include <algorithm>
#include <array>
#include <deque>
#include <utility>

#include "load/dialogue.hpp"
#include "resp/reply_parser.hpp"
#include "resp/reply_writer.hpp"

namespace holdfast::bench {

namespace {

// Whether a reply to WAITAOF says that the server and at least one replica have synced.
bool confirms_sync(const resp::Value& reply) {
  const auto* counts = std::get_if<resp::Value::Array>(&reply.value);
  return counts != nullptr && counts->items.size() == 2 &&
         std::ranges::all_of(counts->items, [](const resp::Value& item) {
           const auto* count = std::get_if<std::int64_t>(&item.value);
           return count != nullptr && *count >= 1;
         });
}

class RespDialogue : public Dialogue {
 public:
  RespDialogue(const std::string& value, bool waits_for_replica)
      : value_(value), waits_for_replica_(waits_for_replica) {}

  void append_request(const Operation& operation, std::string& out) override {
    const std::string key = key_name(operation.key);
    if (operation.is_read) {
      resp::write_request(std::array<std::string_view, 2>{"GET", key}, out);
    } else {
      resp::write_request(std::array<std::string_view, 3>{"SET", key, value_}, out);
    }
    needs_wait_ = needs_wait_ || (waits_for_replica_ && !operation.is_read);
    unanswered_.push_back({operation, needs_wait_ ? Kind::kHeld : Kind::kPlain});
  }

  void end_pipeline(std::string& out) override {
    if (!std::exchange(needs_wait_, false)) return;
    resp::write_request(std::array<std::string_view, 4>{"WAITAOF", "1", "1", "0"}, out);
    unanswered_.push_back({{}, Kind::kWait});
  }

  bool receive(std::string_view bytes, std::vector<Answer>& answers, std::string&) override {
    using Event = resp::ReplyParser::Event;
    parser_.feed(bytes);
    Event event = parser_.next();
    for (; event == Event::kReply; event = parser_.next()) {
      if (unanswered_.empty()) return false;
      record(unanswered_.front(), parser_.take(), answers);
      unanswered_.pop_front();
    }
    return event == Event::kNeedMore;
  }

 private:
  enum class Kind : std::uint8_t { kPlain, kHeld, kWait };
  struct Sent {
    Operation operation;
    Kind kind;
  };

  void record(const Sent& sent, const resp::Value& reply, std::vector<Answer>& answers) {
    const auto* error = std::get_if<resp::Value::Error>(&reply.value);
    if (sent.kind != Kind::kWait) {
      (sent.kind == Kind::kHeld ? held_ : answers)
          .push_back({.operation = sent.operation,
                      .is_missing = std::holds_alternative<resp::Value::Null>(reply.value),
                      .error = error == nullptr ? std::string() : error->text});
      return;
    }
    const bool is_synced = confirms_sync(reply);
    for (Answer& answer : held_) {
      if (!is_synced) answer.error = error == nullptr ? "WAITAOF: too few syncs" : error->text;
      answers.push_back(std::move(answer));
    }
    held_.clear();
  }

  const std::string& value_;
  bool waits_for_replica_;
  bool needs_wait_ = false;  // the current pipeline has a write
  resp::ReplyParser parser_;
  std::deque<Sent> unanswered_;  // the replies arrive in this order
  std::vector<Answer> held_;     // until the next reply to WAITAOF
};

}  // namespace

std::string key_name(std::uint64_t key) {
  return fmt::format("key:{:012}", key);
}

std::unique_ptr<Dialogue> make_resp_dialogue(const std::string& value, bool waits_for_replica) {
  return std::make_unique<RespDialogue>(value, waits_for_replica);
}

}  // namespace holdfast::bench
