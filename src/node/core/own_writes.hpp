#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "kv/core/rules.hpp"
#include "replica/core/types.hpp"

namespace holdfast::node {

struct Context;

// The one queue for the writes that a node makes for itself, and for which no client waits. The
// writes are applied in the order in which they are submitted.
//
// A failed write is not retried, because its content may be outdated by then. Instead, each writing
// component registers a Topic with a callback. The callback is polled, and writes whatever the log
// still lacks.
class OwnWrites {
 public:
  struct Topic {
    kv::Feature needs = {};
    // This callback should call submit() if the log lacks something. Leave the callback empty if
    // the topic's owner decides by itself when to write.
    //
    // The callback is polled in each event-loop turn while this node is up to date, the feature
    // `needs` is enabled, and no write of the topic is in flight. After the callback has submitted
    // a write, polling pauses for a second.
    std::function<void()> write_missing = {};
    bool begins_at_once = false;  // also call write_missing in the first turn, unconditionally
  };
  enum class TopicId : std::size_t {};
  using Done = std::function<void(const kv::Reply&)>;

  explicit OwnWrites(Context& node) : node_(node) {}

  TopicId add(Topic topic);
  TopicId add() { return add({}); }
  // REQUIRES: the words are a command that writes, with a valid number of arguments.
  void submit(TopicId topic, const std::vector<std::string>& words, Done done = {});
  std::size_t under_way(TopicId topic) const;

  // Returns true if a write was submitted since the last call.
  bool end_turn(Instant now);
  void completed(std::span<const replica::Completion> completions);

 private:
  struct TopicState {
    Topic topic;
    std::size_t under_way = 0;
    Instant paused_until = {};
  };
  struct OpenWrite {
    TopicId topic;
    Done done;
  };

  Context& node_;
  std::vector<TopicState> topics_;
  std::map<std::uint64_t, OpenWrite> open_;  // by the number of the request
  std::uint64_t last_request_ = 0;
  bool has_submitted_ = false;
};

}  // namespace holdfast::node
