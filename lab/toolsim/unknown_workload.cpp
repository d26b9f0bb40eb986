// Checks what docs/errors.md promises about a write that got UNKNOWN, and about one whose client
// has given up and closed its connection.

#include <fmt/format.h>

#include <sstream>

#include "toolsim/promise.hpp"

namespace holdfast::sim {

namespace {

// Appends rising numbers to a key of its own, so the value shows which writes were executed, and in
// which order.
class DoubtingWriter {
 public:
  DoubtingWriter(Promise& promise, std::string key)
      : promise_(promise), client_(promise), key_(std::move(key)) {}

  void run() {
    while (client_.next_round()) {
      if (client_.is_new()) ++connection_;
      const std::vector<std::size_t> unknown = append();
      if (!unknown.empty() && client_.is_open() && client_.rng().chance(0.5)) probe(unknown);
      if (!promise_.world().has_faults()) check(client_.ask({"GET", key_}));
    }
  }

  // Like run(), but closes the connection after a short timeout, as client libraries do, and
  // reconnects to the same node.
  void run_impatiently() {
    std::vector<std::size_t> abandoned;
    while (client_.next_round()) {
      if (client_.is_new() || has_node_restarted()) begin_order(abandoned);
      if (!abandoned.empty() && client_.rng().chance(0.5)) {
        const resp::Value value = client_.ask({"GET", key_});
        if (has_node_restarted()) begin_order(abandoned);
        settle(abandoned, value, "a read after the close");
        abandoned.clear();
      }
      const std::vector<std::size_t> unknown = append(short_timeout());
      abandoned.insert(abandoned.end(), unknown.begin(), unknown.end());
      if (!unknown.empty()) reconnect_after_close();
      if (!promise_.world().has_faults()) check(client_.ask({"GET", key_}));
    }
  }

  void check(const resp::Value& value) {
    if (value.is_error()) return;
    const std::string complaint = find_fault(numbers_in(value));
    promise_.check(complaint.empty(), complaint + ", in " + key_);
  }

 private:
  struct Append {
    // The number of the connection that sent the write. reconnect_after_close() keeps the number.
    std::uint64_t connection = 0;
    bool is_acknowledged = false;
    std::string ended_by = {};  // if set, the reason why this write must never execute
  };

  static std::vector<std::size_t> numbers_in(const resp::Value& value) {
    std::istringstream text(client::text_in(value));
    std::vector<std::size_t> numbers;
    for (std::size_t number = 0; text >> number;) numbers.push_back(number);
    return numbers;
  }

  bool has_node_restarted() const {
    return client_.node().cluster->process(client_.node().node).incarnation() != incarnation_;
  }

  // Starts a new sequence of ordered requests. Forgets the `abandoned` writes, because they may now
  // execute even after later requests.
  void begin_order(std::vector<std::size_t>& abandoned) {
    ++connection_;
    incarnation_ = client_.node().cluster->process(client_.node().node).incarnation();
    abandoned.clear();
  }

  Duration short_timeout() {
    const Duration longest = promise_.world().plan().replica.request_timeout;
    return client_.rng().chance(0.2) ? longest * 3 / 2
                                     : client_.rng().mostly_low(Duration(100), longest / 2);
  }

  // Closes the connection, waits until the close has reached the node, and reconnects. Only then
  // does the node guarantee that no old request executes after a new one.
  void reconnect_after_close() {
    client_.close();
    promise_.world().run_for(std::max(promise_.world().plan().stream_conditions.delay_max,
                                      StreamConditions().delay_max));
    client_.reconnect_to_same_node();
  }

  // Pipelines a few appends, and returns the numbers of those that got UNKNOWN or no reply. With a
  // `timeout`, commands that stall the pipeline are mixed in at random. So some appends may still
  // be in the node's input buffer when the client gives up.
  std::vector<std::size_t> append(std::optional<Duration> timeout = {}) {
    Talk::Commands pipeline;
    std::vector<std::size_t> positions;
    for (std::uint64_t left = client_.rng().between(1, 3); left > 0; --left) {
      if (timeout && client_.rng().chance(0.3))
        pipeline.push_back({"EXISTS", fmt::format("probe:{}", client_.rng().below(8))});
      if (timeout && client_.rng().chance(0.2)) pipeline.push_back({"ACL", "WHOAMI"});
      pipeline.push_back({"APPEND", key_, fmt::format("{} ", appends_.size() + positions.size())});
      positions.push_back(pipeline.size() - 1);
    }
    const std::vector<resp::Value> replies = client_.ask_all(pipeline, timeout);
    if (timeout && has_node_restarted()) ++connection_;
    std::vector<std::size_t> unknown;
    for (const std::size_t position : positions) {
      const resp::Value& reply = replies[position];
      appends_.push_back({connection_, !reply.is_error()});
      if (client::is_error(reply, resp::ErrorCode::kUnknownOutcome)) {
        unknown.push_back(appends_.size() - 1);
      } else if (reply.is_error()) {
        appends_.back().ended_by = *error_text(reply);
      }
    }
    return unknown;
  }

  void probe(const std::vector<std::size_t>& unknown) {
    if (client_.rng().chance(0.5)) {
      client_.reconnect_to_same_node();
      ++connection_;
    }
    if (client_.ask({"SET", fmt::format("probe:{}", client_.rng().below(8)), "1"}).is_error())
      return;
    settle(unknown, client_.ask({"GET", key_}), "a probe");
  }

  // Decides the outcome of the `unknown` writes. `value` comes from a read that is guaranteed to be
  // ordered after them. So a write that is missing from `value` must never execute.
  void settle(const std::vector<std::size_t>& unknown, const resp::Value& value,
              const std::string& read) {
    if (value.is_error() || unknown.empty()) return;
    promise_.world().counters().add("promises: " + read + " has settled a write");
    const std::vector<std::size_t> executed = numbers_in(value);
    for (const std::size_t number : unknown) {
      if (std::ranges::count(executed, number) == 0) appends_[number].ended_by = read;
    }
  }

  std::string find_fault(const std::vector<std::size_t>& executed) const {
    std::set<std::size_t> seen;
    std::map<std::uint64_t, std::size_t> acknowledged;  // the newest write of each connection
    for (const std::size_t number : executed) {
      const Append& write = appends_.at(number);
      std::size_t& newest = acknowledged[write.connection];
      if (!seen.insert(number).second) return fmt::format("write {} was executed twice", number);
      if (!write.ended_by.empty())
        return fmt::format("write {} was executed in spite of {}", number, write.ended_by);
      if (number < newest)
        return fmt::format("write {} was executed after the acknowledged {}", number, newest);
      if (write.is_acknowledged) newest = number;
    }
    for (std::size_t number = 0; number < appends_.size(); ++number) {
      if (appends_[number].is_acknowledged && !seen.contains(number))
        return fmt::format("the acknowledged write {} is missing", number);
    }
    return {};
  }

  Promise& promise_;
  RoamingClient client_;
  std::string key_;
  std::uint64_t connection_ = 0;
  std::uint64_t incarnation_ = 0;  // the node's incarnation at the last begin_order()
  std::vector<Append> appends_;    // indexed by the appended number
};

template <void (DoubtingWriter::*Run)()>
void check_unknown_writes(World& world) {
  Promise promise(world, "old writes", {"doubt:a", "doubt:b", "doubt:c", "doubt:d"});
  std::map<std::string, DoubtingWriter> writers;
  std::vector<std::function<void()>> clients;
  for (const std::string& key : promise.keys()) {
    DoubtingWriter& writer = writers.try_emplace(key, promise, key).first->second;
    clients.emplace_back([&writer] { (writer.*Run)(); });
  }
  promise.run(std::move(clients));
  world.run_for(world.plan().replica.request_timeout);
  for (auto& [key, writer] : writers) writer.check(world.insist({"GET", key}));
}

}  // namespace

const Workload kUnknownWorkload{.name = "unknown",
                                .run = check_unknown_writes<&DoubtingWriter::run>,
                                .prepare = Promise::prepare,
                                .shards_min = 2};
const Workload kTimeoutsWorkload{.name = "timeouts",
                                 .run = check_unknown_writes<&DoubtingWriter::run_impatiently>,
                                 .prepare = Promise::prepare};

}  // namespace holdfast::sim
