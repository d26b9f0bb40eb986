#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/client.hpp"
#include "sim/conversation.hpp"
#include "sim/world.hpp"

namespace holdfast::sim {

// A client that keeps a list and a stream of some hundred jobs, so that both have many parts. It
// changes and reads them at their ends and in the middle, and compares each reply with a model.
// A write is repeated with ONCE until its outcome is known. After any other error, the client
// begins a new round with new keys.
class BacklogClient final : public Client {
 public:
  BacklogClient(World& world, std::uint64_t client, Rng rng)
      : world_(world), client_(client), rng_(rng) {
    world.moves().keep_moving(list());
  }

  void start() override { begin(); }
  void stop() override { is_stopped_ = true; }
  bool is_idle() const override { return request_.words.empty(); }

  // Compares both keys with the model. REQUIRES: the client is idle.
  void check_contents();

 private:
  using Words = std::vector<std::string>;
  using Numbers = std::vector<std::uint64_t>;
  struct Request {
    Words words;
    Words reply;  // the strings and integers in it, without its structure
    bool writes = true;
  };

  std::string list() const { return fmt::format("{{backlog{}}}list{}", client_, round_); }
  std::string stream() const { return fmt::format("{{backlog{}}}stream{}", client_, round_); }

  // These functions change the model as their request will change the keys.
  Request push();
  Request use_list();
  Request use_stream();
  Request pop(std::size_t count, bool by_script);

  void begin();
  void send();
  void answered(const std::optional<resp::Value>& reply);
  void give_up(const std::string& error);
  void check(const Request& request, const resp::Value& reply) const;
  void later(Duration time, std::function<void()> then);

  World& world_;
  std::uint64_t client_;
  Rng rng_;
  std::uint64_t round_ = 0;
  std::uint64_t last_job_ = 0;
  Numbers listed_;
  Numbers streamed_;
  std::uint64_t delivered_ = 0;  // the last job that the stream's group has read
  Request request_;              // the one in progress; it has no words if there is none
  std::optional<std::int64_t> session_;
  std::uint64_t requests_ = 0;
  bool may_be_executed_ = false;  // an earlier attempt had an unknown outcome
  bool is_stopped_ = false;
  std::optional<Conversation> conversation_;
  Timers timers_{world_.events()};
};

}  // namespace holdfast::sim
