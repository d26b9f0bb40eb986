#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "tools/import/source.hpp"

namespace holdfast::tools::importing {

// Makes a source server reject all writes ("fences" it), by setting min-replicas-to-write
// impossibly high. Unlike CLIENT PAUSE, that never times out. Keys still expire, and sentinels
// start no failover.
//
// A switch-over opens the target for writes only while the source is fenced. Two concurrent
// switch-overs A and B must not leave both sides writable, like this:
//  1. A sets the fence, and loses its connection to the target.
//  2. B finds the fence, and opens the target.
//  3. A gives up, and lifts the fence.
// To prevent this, switch-overs recognize each other's connections to the source by their client
// name. Before step 2, B waits for A to disconnect, or kills A's connection. A never reconnects, so
// step 3 can't follow. Also, a switch-over never lifts a fence that it did not set.
class Fence {
 public:
  // Throws Failure if the server can't be fenced.
  Fence(Environment& environment, Link link, const SourceInfo& about);

  // Waits until no other switch-over is connected. Call it before the functions below.
  void take_turn();
  // Makes writers wait. Returns false if the server can't do that, as before Redis 6.2.
  bool pause(Duration time);
  void end_pause();
  // Returns the end of the replication stream. Throws Failure if the server is a replica.
  Position position();

  // Makes the server reject writes. They fail at once from now on, even while pause() is in effect.
  void raise();
  // Before Redis 7, scripts ignore min-replicas-to-write. So stop_scripts() makes such a server a
  // read-only replica of a master that does not exist (port 0). That also cuts the import's
  // replication link, so call it only after the target has caught up.
  bool has_unchecked_scripts() const { return has_unchecked_scripts_; }
  void stop_scripts();
  // Runs CONFIG REWRITE, so that a server with a configuration file rejects writes after a restart
  // too.
  void save();
  bool is_saved() const { return is_saved_; }

  bool may_stand() const { return !undo_.empty(); }
  bool may_be_lifted() const { return is_own_; }
  void lift();
  std::string undo_text() const;  // the commands of lift(), one on each line

 private:
  resp::Value ask(const Words& words);
  resp::Value demand(const Words& words);
  std::string setting(const std::string& name);
  void change(const Words& words, Words undo);
  bool disconnect_others(bool must);

  Environment& environment_;
  Link link_;
  std::size_t replies_due_ = 0;
  bool has_unchecked_scripts_;
  bool is_own_ = false;
  bool is_paused_ = false;
  bool is_saved_ = false;
  std::string replicas_before_;
  bool ignores_lag_ = false;
  std::vector<Words> undo_;
};

}  // namespace holdfast::tools::importing
