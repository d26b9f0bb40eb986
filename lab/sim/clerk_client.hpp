#pragma once

#include <functional>
#include <map>

#include "client/shard_router.hpp"
#include "resp/reply_parser.hpp"
#include "sim/client.hpp"
#include "sim/operations.hpp"
#include "sim/recorder.hpp"

namespace holdfast::sim {

// Runs the logic of the production client over simulated connections, one command at a time.
class ClerkDriver {
 public:
  using Callback = std::function<void(client::ClerkResult)>;

  // `client` is the client's id, with which Streams::cut() can cut it off from a node.
  ClerkDriver(Cluster& cluster, std::uint64_t client, client::ClerkOptions options);
  ~ClerkDriver();

  void start(client::ClerkCore::Kind kind, std::vector<std::string> args, Callback callback);
  // Waits for the result.
  client::ClerkResult call(client::ClerkCore::Kind kind, std::vector<std::string> args);
  bool is_idle() const { return !callback_; }
  NodeId node() { return line().node; }  // of the last connection

 private:
  // The connection with one number of ShardRouter::link().
  struct Line final : StreamEnd {
    explicit Line(ClerkDriver& owner) : driver(owner) {}
    void drop();
    void stream_connected(StreamId id) override;
    void stream_received(StreamId id, std::string_view bytes) override;
    void stream_closed(StreamId id) override;

    ClerkDriver& driver;
    Streams* streams = nullptr;
    StreamId stream = 0;  // 0: none
    NodeId node;
    resp::ReplyParser parser;
  };

  Line& line() { return lines_.try_emplace(core_.link(), *this).first->second; }
  void drive(client::ClerkCore::Action action);
  void carry_out(const client::ClerkCore::Connect& connect);
  void carry_out(const client::ClerkCore::Send& send);
  void wait(Instant until);

  Cluster& cluster_;
  std::uint64_t client_;
  client::ShardRouter core_;
  std::map<std::uint64_t, Line> lines_;
  Callback callback_;
  bool awaits_reply_ = false;
  std::uint64_t step_ = 0;  // number of the current action; timers of earlier ones are ignored
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

// How long a client waits between its operations.
struct Pace {
  Duration think_min = std::chrono::milliseconds(0);
  Duration think_max = std::chrono::milliseconds(20);
};

// A client that executes a workload with the logic of the production client.
class ClerkClient final : public Client {
 public:
  ClerkClient(Cluster& cluster, Recorder& recorder, Operations operations, std::uint64_t client,
              client::ClerkOptions options, Pace pace, Rng rng);

  void start() override { next(); }
  void stop() override { stopped_ = true; }
  bool is_idle() const override { return driver_.is_idle(); }

 private:
  void next();
  void done(Recorder::OperationId id, const client::ClerkResult& result);

  Timers timers_;
  Recorder& recorder_;
  Operations operations_;
  Pace pace_;
  Rng rng_;
  ClerkDriver driver_;
  bool stopped_ = false;
};

}  // namespace holdfast::sim
