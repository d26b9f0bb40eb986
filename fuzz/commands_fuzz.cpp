// Passes a client's bytes through the parser and the state machine and back. The input must never
// crash the node, replies must be well-formed, and a snapshot must reproduce the state.

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.hpp"
#include "frontend/node.hpp"
#include "kv/machine.hpp"
#include "kv/machine/state_builder.hpp"
#include "kv/request/transaction.hpp"
#include "resp/reply_parser.hpp"

namespace holdfast {
namespace {

// A single node. Commands are applied as soon as they are submitted.
class Store {
 public:
  Store() {
    machine_.apply(Index(1), kv::EntryText().open(1, 7).raise_rules(kv::kRules).bytes(), events_);
  }

  kv::Reply run(const frontend::FakeNode::Submitted& request) {
    const std::vector<std::string_view> args(request.args.begin(), request.args.end());
    if (!request.is_write) return machine_.read(args);
    CHECK(kv::is_executable(kv::parse_logged_call(args)));
    now_ms_ += 7;
    kv::EntryText batch(now_ms_);
    batch.commands(1, 1, seq_++, {request.args}, 1 << 16);
    machine_.apply(Index(++index_), batch.bytes(), events_);
    kv::Reply reply = std::move(events_.replies.back());
    events_.replies.clear();
    return reply;
  }

  void check_copy() {
    machine_.begin_snapshot();
    kv::StateBuilder builder;
    for (std::string chunk = machine_.next_state_chunk(100); !chunk.empty();
         chunk = machine_.next_state_chunk(100)) {
      CHECK(builder.add(chunk));
    }
    auto copy = builder.finish();
    CHECK(copy && copy->digest() == machine_.digest());
  }

 private:
  kv::StateMachine machine_;
  kv::RecordedEvents events_;
  std::uint64_t now_ms_ = 1'700'000'000'000;
  std::uint64_t index_ = 1;
  std::uint64_t seq_ = 1;
};

void check_replies(const std::string& bytes) {
  resp::ReplyParser parser;
  parser.feed(bytes);
  for (;;) {
    const auto event = parser.next();
    CHECK_MSG(event != resp::ReplyParser::Event::kError, parser.error());
    if (event == resp::ReplyParser::Event::kNeedMore) break;
    static_cast<void>(parser.take());
  }
}

frontend::Settings small() {
  frontend::Settings settings;
  settings.key_bytes_max = 64;
  settings.value_bytes_max = 1 << 16;
  settings.command_bytes_max = 1 << 18;
  return settings;
}

void run(std::string_view bytes, std::size_t chunk_bytes, bool with_copy) {
  Store store;
  frontend::Client client(small());
  std::string replies;
  for (std::size_t at = 0; at < bytes.size(); at += chunk_bytes) {
    replies += client.send(bytes.substr(at, chunk_bytes));
    while (!client.node.submitted.empty()) {
      replies += client.complete(store.run(client.node.submitted.front()));
    }
  }
  check_replies(replies);
  if (with_copy) store.check_copy();
}

}  // namespace
}  // namespace holdfast

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  // Checks the snapshot for half of the inputs only, because it takes longer.
  holdfast::run(bytes, 1 + data[0] % 128, data[0] >= 128);
  return 0;
}
