#pragma once

#include <deque>

#include "resp/reply_parser.hpp"
#include "sim/clerk_client.hpp"
#include "sim/client.hpp"
#include "sim/operations.hpp"
#include "sim/recorder.hpp"
#include "sim/world.hpp"

namespace holdfast::sim {

struct PipelineOptions {
  std::size_t depth_max = 16;  // commands that are sent at once
  // Commands are sent with ONCE in a session, and repeated unchanged until they are answered.
  // Without this option, the outcome of a command is unknown if its connection breaks.
  bool exactly_once = false;
  Duration reply_timeout = std::chrono::seconds(6);  // how long it waits for a reply
  bool cluster_aware = false;  // sends CLUSTER SLOTS first, and follows MOVED to the leader
};

// A client without a client library. It sends several commands at once to any node and reads the
// replies in order. Besides the workload, it tests the following:
// - It appends to a key of its own and reads this key. Each read must find exactly what was
//   appended before it in the pipeline.
// - It executes some operations on several keys as transactions, and some others by scripts.
// - It increments counters with WATCH, GET, and SET in a transaction.
// - It sets keys that expire. They must exist until then, and must not come back.
// - It keeps the keys that no other client uses in another database, and selects it for them.
class PipelineClient final : public Client, private StreamEnd {
 public:
  PipelineClient(World& world, Recorder& recorder, Operations operations, std::uint64_t client,
                 PipelineOptions options, Pace pace, Rng rng);
  ~PipelineClient() override;

  void start() override { connect(); }
  void stop() override { stopped_ = true; }
  bool is_idle() const override { return outstanding_.empty() && to_resend_.empty(); }
  std::optional<std::string> short_lived_key() const override;

 private:
  using Words = std::vector<std::string>;
  enum class Purpose : std::uint8_t {
    kOperation,
    kOpenSession,
    kAskSlots,
    kSelect,
    kWatch,
    kReadWatched,
    kSetExpiring,
    kGetExpiring
  };
  // A key that expires, and what the client has seen of it.
  struct Expiring {
    std::string key, value;
    Duration time_to_live;
    bool is_set = false;
    bool is_gone = false;
  };
  struct Request {
    Purpose purpose = Purpose::kOperation;
    Words command = {};                        // as it is sent
    std::vector<Words> queued = {};            // sent before `command`: MULTI and what it queues
    std::size_t queued_answers = 0;            // replies to `queued` that have arrived
    std::string queued_error = {};             // the error if one of `queued` was refused
    Recorder::OperationId id = 0;              // if it is an operation
    std::optional<std::string> expected = {};  // what a read of the client's own key must find
    bool may_be_executed = false;              // an earlier attempt had an unknown outcome
    std::shared_ptr<Expiring> expiring = {};
  };

  void connect();
  void connect_to(Endpoint node);
  void send_next();
  void begin_burst();
  // Selects the database of the key, unless it is selected already.
  void select_for(const std::string& key);
  void add(lincheck::Operation operation, std::optional<std::string> expected);
  std::string own_key(char family, std::uint64_t number) const;
  void add_own_key_operation();
  void add_expiring_operation();
  void check_expiring(Expiring& expiring, const resp::Value& found) const;
  static void make_transaction(Request& request, const lincheck::Operation& operation);
  void make_script(Request& request, const lincheck::Operation& operation);
  void begin_watched_count();
  void send_watched_count(const resp::Value& found);
  void send_outstanding();

  void take(const resp::Value& reply);
  void take_answer(const Request& request, const resp::Value& reply);
  void take_execution(const Request& request, const resp::Value& reply);
  void take_error(Request request, const std::string& error);
  void check_own_key(const Request& request, const resp::Value& reply) const;
  void settle(Request request, bool is_known_unexecuted, const std::string& why);
  void leave_connection();
  void forget_own_key();
  // Replaces the timer that is running.
  void after(Duration time, void (PipelineClient::*next)());

  void stream_connected(StreamId id) override;
  void stream_received(StreamId id, std::string_view bytes) override;
  void stream_closed(StreamId id) override;

  World& world_;
  Recorder& recorder_;
  Operations operations_;
  std::uint64_t client_;
  PipelineOptions options_;
  Pace pace_;
  Rng rng_;

  StreamId stream_ = 0;
  Endpoint node_;
  resp::ReplyParser parser_;
  std::deque<Request> outstanding_;  // sent, in the order of the expected replies
  std::deque<Request> to_resend_;    // to be sent again
  std::optional<Endpoint> moved_to_;
  bool knows_slots_ = false;
  std::uint32_t selected_ = 0;  // database of this connection
  bool stopped_ = false;

  std::optional<std::int64_t> session_;
  std::uint64_t request_ = 0;

  std::string watched_;  // the counter that it is about to increment; empty: none
  std::shared_ptr<Expiring> expiring_;
  std::uint64_t expiring_number_ = 0;
  std::uint64_t own_key_ = 1;
  std::string own_value_;
  Timers timers_{world_.events()};
};

}  // namespace holdfast::sim
