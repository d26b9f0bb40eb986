#pragma once

#include <algorithm>
#include <cstdint>
#include <ctime>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "kv/machine/state_machine.hpp"
#include "kv/request/transaction.hpp"
#include "work/cases.hpp"

namespace holdfast::work_bench {

struct Measurement {
  std::uint64_t rounds = 0;
  std::uint64_t work = 0;  // the work that the state machine charged
  double processor_ns = 0;

  double ratio() const { return processor_ns / static_cast<double>(work); }
};

// A state machine that is filled with a Section's data and runs its cases. An error reply throws.
class Subject : public kv::ApplyEvents {
 public:
  // `size` becomes the Lua variable N in the cases. `folder` is the directory of prelude.lua.
  Subject(const std::string& folder, const Section& section, std::uint64_t size,
          std::uint32_t rules)
      : prelude_("local N = " + std::to_string(size) + '\n' +
                 text_of_file(folder + "/prelude.lua")) {
    apply(kv::OpenEpoch{.source = kSource});
    apply(kv::RaiseRules{rules});
    Words settings{"|configure", "max-work-ms", "3600000"};
    if (has(rules, kv::feature::kRunawayScripts))
      settings.insert(settings.end(), {"runaway-script-guard", "no"});
    must(settings);
    for (const std::string& filler : section.fillers) {
      for (const Words& words : commands_from(filler)) must(words);
    }
    now_ms_ += 1000;
    interest.messages = true;
  }

  // Measures one case. If the case is a transaction, its commands are repeated `rounds` times. If
  // it is a script, it loops `rounds` times or until it has used about `work`, and is then undone.
  Measurement run(const Case& one, std::uint64_t rounds, std::uint64_t work) {
    return one.is_transaction ? run_transaction(one, rounds) : run_script(one, rounds, work);
  }

  kv::StateMachine& state() { return state_; }

  // If set, collects the names of the commands that the measured loops call.
  std::set<std::string_view>* looped = nullptr;

 private:
  using Words = std::vector<std::string>;
  static constexpr NodeId kSource{1};

  Measurement run_script(const Case& one, std::uint64_t rounds, std::uint64_t work) {
    const std::string loop =
        "\nmeasure(function(first, last) for i = first, last do " + one.body + "\nend end)";
    notes_.clear();
    send({"EVAL", prelude_ + one.setup + loop, "0", std::to_string(rounds), std::to_string(work)});
    if (notes_.size() != 3) throw std::runtime_error(std::get<kv::Reply::Error>(reply_.value).text);
    return {std::stoull(notes_[1]), std::stoull(notes_[2]), processor_ns_};
  }

  Measurement run_transaction(const Case& one, std::uint64_t rounds) {
    kv::TransactionWords transaction(0);
    for (const Words& words : commands_from(
             one.setup + "\nreturn many(" + std::to_string(rounds) + ", function(i) i = i + " +
             std::to_string(sent_rounds_) + " return " + one.body + "\nend)")) {
      const std::vector<std::string_view> args(words.begin(), words.end());
      const kv::Call call = kv::parse_call(args);
      if (!call.is_valid()) throw std::runtime_error("invalid command " + words[0]);
      if (looped != nullptr) looped->insert(call.row->name);
      transaction.command(args);
    }
    sent_rounds_ += rounds;
    must(transaction.words());
    for (const kv::Reply& reply : std::get<kv::Reply::Array>(reply_.value)) check(reply);
    return {rounds, state_.work_of_last_entry(), processor_ns_};
  }

  std::vector<Words> commands_from(const std::string& script) {
    must({"EVAL", prelude_ + "return as_words((function() " + script + "\nend)() or {})", "0"});
    std::vector<Words> commands;
    for (const kv::Reply& command : std::get<kv::Reply::Array>(reply_.value)) {
      Words& words = commands.emplace_back();
      for (const kv::Reply& word : std::get<kv::Reply::Array>(command.value))
        words.emplace_back(std::get<kv::Reply::Bulk>(word.value).bytes.view());
    }
    return commands;
  }

  static void check(const kv::Reply& reply) {
    if (reply.is_error()) throw std::runtime_error(std::get<kv::Reply::Error>(reply.value).text);
  }
  void must(const Words& words) {
    send(words);
    check(reply_);
  }
  void send(const Words& words) {
    std::string command;
    Writer out(command);
    kv::put_command(std::vector<std::string_view>(words.begin(), words.end()), out);
    reply_ = kv::Reply::null();
    apply(kv::CommandBatch{.source = kSource,
                           .epoch = Index(1),
                           .first_seq = ++seq_,
                           .value_bytes_max = 64 << 20,
                           .count = 1,
                           .commands = command,
                           .memory = kv::MemoryBudget()});
  }
  void apply(const kv::Batch& batch) {
    std::string entry;
    Writer out(entry);
    kv::put_entry_header({now_ms_, 0}, out);
    kv::put_batch(batch, out);
    state_.apply(Index(state_.applied_index().value() + 1), entry, *this);
    state_.take_dropped();
  }

  void executing() override { start_ = std::clock(); }
  // Sees each command that the script calls. The script sends notes to this class as PING
  // arguments: first the start of its loop, then its iteration count and its charged work.
  void called(const kv::Origin& /*origin*/, std::uint32_t /*database*/, std::string_view name,
              kv::Args args) override {
    if (name == "ping" && args.size() == 2) {
      if (notes_.empty()) executing();
      notes_.emplace_back(args[1]);
    }
    if (looped != nullptr && notes_.size() == 1) looped->insert(name);
  }
  void applied(NodeId /*source*/, Index /*epoch*/, std::uint64_t /*seq*/,
               kv::Reply reply) override {
    processor_ns_ = static_cast<double>(std::clock() - start_) * 1e9 / CLOCKS_PER_SEC;
    reply_ = std::move(reply);
  }
  void gap(NodeId /*source*/, Index /*epoch*/, std::uint64_t /*expected*/) override {}
  void opened(NodeId /*source*/, std::uint64_t /*nonce*/, Index /*epoch*/) override {}

  std::string prelude_;
  kv::StateMachine state_;
  std::uint64_t now_ms_ = 1'800'000'000'000;
  std::uint64_t seq_ = 0;
  // Added to the loop variable `i` of transaction cases, so that no value of `i` repeats. That
  // matters because the writes of earlier transactions stay in the data.
  std::uint64_t sent_rounds_ = 0;
  kv::Reply reply_;
  Words notes_;
  std::clock_t start_ = 0;
  double processor_ns_ = 0;
};

}  // namespace holdfast::work_bench
