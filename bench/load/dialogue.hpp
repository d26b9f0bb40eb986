#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/prng.hpp"
#include "load/options.hpp"
#include "load/pace.hpp"

namespace holdfast::bench {

// A GET or SET of one key, or the words of Options::commands. All such SETs write the same value.
struct Operation {
  bool is_read = false;
  std::uint64_t key = 0;
  Clock::time_point due;
};

struct Answer {
  Operation operation;
  bool is_missing = false;  // a reply was null
  std::string error{};      // empty: no error
};

// The protocol of one connection to a server. It produces and consumes bytes and has no socket. Any
// number of operations may be sent before a reply arrives.
class Dialogue {
 public:
  virtual ~Dialogue() = default;

  // Appends the request to `out`.
  virtual void append_request(const Operation& operation, std::string& out) = 0;
  // Appends what must follow the requests that are sent together.
  virtual void end_pipeline(std::string& /*out*/) {}
  // Takes received bytes, which may be split anywhere. Appends complete replies to the answers, and
  // what the protocol itself must send to `out`. Returns false if the server does not speak the
  // protocol.
  [[nodiscard]] virtual bool receive(std::string_view bytes, std::vector<Answer>& answers,
                                     std::string& out) = 0;
};

// The names are those of redis-benchmark, so that each program finds the other's keys.
std::string key_name(std::uint64_t key);

// `value` is what SETs write. It must live as long as the dialogue. With `waits_for_replica`, a
// pipeline with writes ends with WAITAOF, and its answers are held back until that has its reply.
std::unique_ptr<Dialogue> make_resp_dialogue(const std::string& value, bool waits_for_replica);
// Sends Options::commands for each operation, and takes their random text from `text`, which has
// kTextBytes. `text` and `prng` must live as long as the dialogue. Throws if a placeholder is
// wrong.
constexpr std::size_t kTextBytes = 4 << 20;
std::unique_ptr<Dialogue> make_command_dialogue(const Options& options, std::string_view text,
                                                Prng& prng);
// etcd's gRPC with Put and Range. Range is linearizable by default. Each operation has its own
// HTTP/2 stream.
std::unique_ptr<Dialogue> make_etcd_dialogue(const std::string& value, std::string authority);

}  // namespace holdfast::bench
