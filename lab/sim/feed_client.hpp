#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/client.hpp"
#include "sim/conversation.hpp"
#include "sim/world.hpp"

namespace holdfast::sim {

// Keeps a copy of the keys with a prefix as docs/feeds.md says: it reads them once, and then only
// a feed, at any node. It checks that the entries have consecutive numbers and rising revisions,
// and that there is a gap only if the stream was full. In the end, its copy must equal the data.
class FeedClient final : public Client {
 public:
  FeedClient(World& world, std::uint64_t client, Rng rng);

  void start() override { pause(); }
  void stop() override {}  // it writes nothing, and goes on until check_copy()
  bool is_idle() const override { return true; }
  // Waits until it has read the whole feed, and compares. REQUIRES: the cluster is healed.
  void check_copy();

 private:
  using Items = std::vector<resp::Value>;
  struct Key {
    std::uint64_t revision = 0;
    std::optional<std::string> value = {};  // of a short string
    bool operator==(const Key&) const = default;
  };
  using Keys = std::map<std::string, Key>;

  void pause();
  // Calls `then` with the last reply, unless that is an error or does not come soon.
  void ask(const Conversation::Commands& commands, std::function<void(const resp::Value&)> then);
  void begin_copy();
  void copy_keys(std::vector<std::string> rest, Keys copied);
  void read_feed();
  void take_entries(const Items& entries);
  void take_entry(const Items& fields);
  // Returns nullopt unless the copy has all entries that the leader has.
  std::optional<Keys> keys_at_leader();

  World& world_;
  std::uint64_t client_;
  Rng rng_;
  std::string prefix_;
  std::uint64_t maxlen_;
  std::unique_ptr<Conversation> conversation_;
  std::optional<Keys> copy_;
  std::uint64_t position_ = 0;  // the number of the last entry that was read
  // The highest revision of the entries so far, and that of the requests that have ended.
  std::uint64_t revision_ = 0, finished_revision_ = 0;
  std::uint64_t more_ = 0;  // as in the last entry
  Timers timers_{world_.events()};
};

}  // namespace holdfast::sim
