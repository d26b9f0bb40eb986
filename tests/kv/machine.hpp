#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/core/command.hpp"
#include "kv/machine/state_machine.hpp"

namespace holdfast::kv {

using Words = std::vector<std::string>;

inline std::vector<std::string_view> views(const Words& words) {
  return {words.begin(), words.end()};
}

// Returns a command's name as a client sends it.
inline Words words_of(const Command& spec) {
  const auto bar = spec.name.find('|');
  if (bar == std::string_view::npos) return {std::string(spec.name)};
  return {std::string(spec.name.substr(0, bar)), std::string(spec.name.substr(bar + 1))};
}

inline const Reply kOk = Reply::ok();
inline const Reply kNull = Reply::null();
inline Reply n(std::int64_t value) {
  return Reply::integer(value);
}
inline Reply b(std::string bytes) {
  return Reply::bulk(std::move(bytes));
}

inline std::string encode_commands(const std::vector<Words>& commands) {
  std::string bytes;
  Writer out(bytes);
  for (const Words& words : commands) put_command(views(words), out);
  return bytes;
}

// Builds the payload of one log entry from batches.
class EntryText {
 public:
  explicit EntryText(std::uint64_t cluster_time_ms = 0, std::uint64_t leaderless_ms = 0) {
    Writer out(bytes_);
    put_entry_header({cluster_time_ms, leaderless_ms}, out);
  }

  EntryText& open(std::uint64_t source, std::uint64_t nonce) {
    Writer out(bytes_);
    put_batch(OpenEpoch{NodeId(source), nonce}, out);
    return *this;
  }
  EntryText& commands(std::uint64_t source, std::uint64_t epoch, std::uint64_t first_seq,
                      const std::vector<Words>& commands, std::uint32_t value_bytes_max = 1 << 20,
                      std::optional<MemoryBudget> memory = {}) {
    const std::string bytes = encode_commands(commands);
    Writer out(bytes_);
    put_batch(CommandBatch{NodeId(source), Index(epoch), first_seq, value_bytes_max,
                           static_cast<std::uint32_t>(commands.size()), bytes, memory},
              out);
    return *this;
  }
  EntryText& raise_rules(std::uint32_t version) {
    Writer out(bytes_);
    put_batch(RaiseRules{version}, out);
    return *this;
  }
  EntryText& renumber(std::uint64_t cluster, std::uint64_t cluster_ms) {
    Writer out(bytes_);
    put_batch(Renumber{cluster, cluster_ms}, out);
    return *this;
  }
  EntryText& set_clock_offset(std::uint64_t ms) {
    Writer out(bytes_);
    put_batch(SetClockOffset{ms}, out);
    return *this;
  }
  std::string_view bytes() const { return bytes_; }

 private:
  std::string bytes_;
};

// Records everything that it receives.
struct RecordedEvents : ApplyEvents {
  void applied(NodeId source, Index epoch, std::uint64_t seq, Reply reply) override {
    lines.push_back("applied " + number(source) + " " + number(epoch) + " " + std::to_string(seq));
    replies.push_back(std::move(reply));
  }
  void gap(NodeId source, Index epoch, std::uint64_t expected) override {
    lines.push_back("gap " + number(source) + " " + number(epoch) + " " + std::to_string(expected));
  }
  void opened(NodeId source, std::uint64_t nonce, Index epoch) override {
    lines.push_back("opened " + number(source) + " nonce " + std::to_string(nonce) + " " +
                    number(epoch));
  }
  template <class Id>
  static std::string number(Id id) {
    return std::to_string(id.value());
  }

  std::vector<std::string> lines;
  std::vector<Reply> replies;
};

// A state machine with one source node, for tests of commands. Each run() applies one log entry.
class Machine {
 public:
  explicit Machine(Limits limits = {}) : machine_(limits) {
    RecordedEvents events;
    machine_.apply(next_index(), EntryText().open(1, 7).bytes(), events);
  }

  Reply run(const Words& words) { return run_all({words}).at(0); }
  // Runs all commands in one log entry.
  std::vector<Reply> run_all(const std::vector<Words>& commands) {
    RecordedEvents events;
    EntryText entry(now_ms, leaderless_ms);
    entry.commands(1, 1, seq_, commands, value_bytes_max, memory);
    seq_ += commands.size();
    machine_.apply(next_index(), entry.bytes(), events);
    while (machine_.halt() == Halt::kBeforeRequest && when_halted) {
      when_halted();
      machine_.apply(Index(index_), entry.bytes(), events);
    }
    EXPECT_EQ(events.replies.size(), commands.size());
    return std::move(events.replies);
  }
  Reply read(const Words& words, const ReadContext& context = {}) const {
    return machine_.read(views(words), context);
  }
  void raise_rules(std::uint32_t version = kRules) {
    RecordedEvents events;
    machine_.apply(next_index(), EntryText(now_ms).raise_rules(version).bytes(), events);
  }
  void renumber(std::uint64_t cluster, std::uint64_t cluster_ms) {
    RecordedEvents events;
    machine_.apply(next_index(), EntryText(now_ms).renumber(cluster, cluster_ms).bytes(), events);
  }
  void set_clock_offset(std::uint64_t ms) {
    RecordedEvents events;
    machine_.apply(next_index(), EntryText(now_ms).set_clock_offset(ms).bytes(), events);
  }
  std::int64_t open_session() { return std::get<std::int64_t>(run({"SESSION", "OPEN"}).value); }

  StateMachine& state() { return machine_; }

  std::uint64_t now_ms = 1'000'000;
  std::uint64_t leaderless_ms = 0;
  std::uint32_t value_bytes_max = 1 << 20;
  std::optional<MemoryBudget> memory;
  std::function<void()> when_halted;  // is called before a halted entry is tried again

 private:
  Index next_index() { return Index(++index_); }

  StateMachine machine_;
  std::uint64_t index_ = 0;
  std::uint64_t seq_ = 1;
};

inline std::string error_of(const Reply& reply) {
  const auto* error = std::get_if<Reply::Error>(&reply.value);
  return error == nullptr ? "(no error)" : error->text;
}

inline std::string first_word(const std::string& text) {
  return text.substr(0, text.find(' '));
}

// gtest uses this to print replies that are not as expected.
inline void PrintTo(const Reply& reply, std::ostream* os) {
  std::string bytes;
  Writer out(bytes);
  encode(reply, out);
  *os << testing::PrintToString(bytes);
}

}  // namespace holdfast::kv
