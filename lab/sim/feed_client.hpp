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

// Mirrors the keys with a given prefix as docs/messages.md describes: it reads them once, and then
// follows their change feed at any node. It checks that:
// - Revisions rise.
// - No feed entry is missing, unless the feed has dropped the entry because of MAXLEN.
// - In the end, the copy equals the store's data.
class FeedClient final : public Client {
 public:
  FeedClient(World& world, std::uint64_t client, Rng rng);

  void start() override { pause(); }
  void stop() override {}  // this client only reads, so it keeps running until check_copy()
  bool is_idle() const override { return true; }
  // Waits until the whole feed has been read, and compares the copy with the leader's data.
  // REQUIRES: the cluster is healed.
  void check_copy();

 private:
  using Items = std::vector<resp::Value>;
  struct Key {
    std::uint64_t revision = 0;
    std::optional<std::string> value = {};  // set only for short strings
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
  // Returns the leader's keys, or nullopt if the copy has not caught up with the leader's feed.
  std::optional<Keys> keys_at_leader();

  World& world_;
  std::uint64_t client_;
  Rng rng_;
  std::string prefix_;
  std::uint64_t maxlen_;
  std::unique_ptr<Conversation> conversation_;
  std::optional<Keys> copy_;
  std::uint64_t position_ = 0;  // the number of the last entry that was read
  // `revision_` is the highest revision in the feed entries read so far. One request may cause
  // several entries. After a request's last entry, `finished_revision_` is set to `revision_`.
  std::uint64_t revision_ = 0, finished_revision_ = 0;
  // The field `more` of the last feed entry: how many entries of the same request are still to
  // come.
  std::uint64_t more_ = 0;
  Timers timers_{world_.events()};
};

}  // namespace holdfast::sim
