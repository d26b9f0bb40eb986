// Checks what docs/guarantees.md and docs/messages.md promise about the order of writes, jobs,
// messages and events.

#include <fmt/format.h>

#include "toolsim/promise.hpp"

namespace holdfast::sim {

namespace {

// Calls `take` with each message of the channel, and with nullopt after each new subscription.
void keep_listening(Promise& promise, const std::string& channel,
                    const std::function<void(std::optional<std::string>)>& take) {
  for (RoamingClient listener(promise); listener.next_round(); listener.close()) {
    if (listener.ask({"SUBSCRIBE", channel}).is_error()) continue;
    take(std::nullopt);
    while (const auto message = listener.next_message()) take(message);
  }
}

void keep_sending(Promise& promise, const client::Words& command) {
  for (RoamingClient writer(promise); writer.next_round();) writer.ask_all({command, command});
}

// A producer writes the data of a job and then announces the job's name, in one pipeline. If the
// write of the data is acknowledged, a consumer that receives the name must find the data.
class JobsWithData {
 public:
  explicit JobsWithData(World& world)
      : promise_(world, "jobs after their data", {"data:a", "data:b", "data:c", kQueue}) {}

  void run() {
    promise_.run({[this] { produce(); }, [this] { produce(); }, [this] { work(); },
                  [this] { work(); }, [this] { listen(); }});
  }

 private:
  static constexpr const char* kQueue = "handed-over";
  struct Job {
    std::string key;
    bool is_acknowledged = false;
    std::optional<bool> was_found = {};
  };

  void produce() {
    for (RoamingClient producer(promise_); producer.next_round();) {
      const std::string name = std::to_string(jobs_.size());
      Job& job = jobs_[name] = {promise_.keys()[producer.rng().below(3)]};
      Talk::Commands pipeline = producer.rng().pick(std::vector<Talk::Commands>{
          {{"RPUSH", kQueue, name}},
          {{"PUBLISH", kQueue, name}},
          {{"EVAL", "return redis.call('rpush', KEYS[1], ARGV[1])", "1", kQueue, name}},
          {{"MULTI"}, {"RPUSH", kQueue, name}, {"EXEC"}}});
      pipeline.insert(pipeline.begin(), client::Words{"HSET", job.key, name, "data"});
      job.is_acknowledged = !producer.ask_all(pipeline).front().is_error();
      judge(name);
    }
  }

  void work() {
    for (RoamingClient worker(promise_); worker.next_round();) {
      const resp::Value popped = worker.ask({"BLPOP", kQueue, "1"});
      if (const auto& items = client::items_in(popped); !items.empty())
        look_for(client::text_in(items.back()));
    }
  }

  void listen() {
    keep_listening(promise_, kQueue, [this](const std::optional<std::string>& name) {
      if (name) look_for(*name);
    });
  }

  // Checks whether the job's data exists. It asks the key's shard directly, because a forwarded
  // read could queue behind a delayed write, and so hide the delay.
  void look_for(const std::string& name) {
    World& world = promise_.world();
    Job& job = jobs_.at(name);
    const auto found = world.ask(world.moves().owner_of(job.key), {"HEXISTS", job.key, name});
    if (found && !found->is_error()) job.was_found = client::number_in(*found) == 1U;
    judge(name);
  }

  void judge(const std::string& name) {
    const Job& job = jobs_.at(name);
    if (job.is_acknowledged && job.was_found)
      promise_.check(*job.was_found, "job " + name + " arrived before its data in " + job.key);
  }

  Promise promise_;
  std::map<std::string, Job> jobs_;
};

void enter_chat(Promise& promise) {
  for (RoamingClient guest(promise); guest.next_round(); guest.close()) {
    const resp::Value entered =
        guest.ask_all({{"MULTI"}, {"LRANGE", "chat", "0", "-1"}, {"SUBSCRIBE", "chat"}, {"EXEC"}})
            .back();
    if (entered.is_error()) continue;
    const std::size_t read = client::items_in(client::items_in(entered).at(0)).size();
    const std::size_t last = read + (guest.rng().chance(0.2) ? 50 : 2);
    for (std::size_t line = read + 1; line <= last; ++line) {
      const auto message = guest.next_message();
      if (!message) break;
      promise.check(*message == std::to_string(line),
                    fmt::format("a client that has read {} lines got line {} instead of {}", read,
                                *message, line));
    }
  }
}

void check_history(World& world) {
  const client::Words say{"EVAL", "redis.call('publish', 'chat', redis.call('rpush', KEYS[1], ''))",
                          "1", "chat"};
  Promise promise(world, "history meets subscription", {"chat"});
  const auto write = [&] { keep_sending(promise, say); };
  const auto enter = [&] { enter_chat(promise); };
  promise.run({write, write, enter, enter, enter});
}

// Checks that keyspace notifications arrive in order and without gaps. The key goes through a cycle
// of five commands, so each notification determines the next one.
void check_events(World& world) {
  const std::string script =
      "local k = KEYS[1] local cycle = {{'set', k, 1}, {'append', k, 1}, {'incrby', k, 1}, "
      "{'setrange', k, 0, 2}, {'del', k}} "
      "redis.call(unpack(cycle[(redis.call('incr', KEYS[2]) - 1) % 5 + 1]))";
  const client::Words change{"EVAL", script, "2", "cycled", "{cycled}:count"};
  const std::map<std::string, std::string> successors{{"set", "append"},
                                                      {"append", "incrby"},
                                                      {"incrby", "setrange"},
                                                      {"setrange", "del"},
                                                      {"del", "set"}};
  world.insist({"CONFIG", "SET", "notify-keyspace-events", "K$g"});
  Promise promise(world, "events in order", {"cycled"});
  const auto write = [&] { keep_sending(promise, change); };
  const auto listen = [&] {
    std::optional<std::string> last;
    keep_listening(promise, "__keyspace@0__:cycled", [&](const std::optional<std::string>& event) {
      if (last && event)
        promise.check(*event == successors.at(*last), *event + " follows " + *last);
      last = event;
    });
  };
  promise.run({write, write, listen, listen, listen, listen});
}

}  // namespace

const Workload kJobsWorkload{.name = "jobs",
                             .run = [](World& world) { JobsWithData(world).run(); },
                             .prepare = Promise::prepare,
                             .shards_min = 2};
const Workload kHistoryWorkload{
    .name = "history", .run = check_history, .prepare = Promise::prepare, .shards_min = 2};
const Workload kEventsWorkload{
    .name = "events", .run = check_events, .prepare = Promise::prepare, .shards_min = 2};

}  // namespace holdfast::sim
