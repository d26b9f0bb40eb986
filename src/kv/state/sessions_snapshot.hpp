#pragma once

#include <memory>
#include <string>
#include <vector>

#include "kv/store/session.hpp"

namespace holdfast::kv {

// A snapshot of the sessions at the time when the snapshot began, written while the sessions keep
// changing. It begins by listing all sessions. Each one is then written in the order of the list,
// or copied before it changes, whichever is first. So a change never waits for more than its own
// session.
//
// The extra memory is at most the size of the sessions at the beginning, and long replies are
// shared.
//
// Session::snapshot_position is above zero exactly while the snapshot still needs the session
// unchanged.
class SessionsSnapshot {
 public:
  // Sessions must be added in their order, the one that has been idle longest first. The snapshot
  // refers to the session itself until it is written, or until copy() or take() is called.
  void add(Session& session);
  // Copies the session and sets its snapshot_position to zero. Must be called before a session
  // changes whose snapshot_position is above zero.
  void copy(Session& session);
  // Like copy(), but moves from the session, which must be dropped next.
  void take(Session& session);

  // Appends about `bytes` to a chunk, or one session if that is longer. The run time depends on
  // `bytes`. Appends nothing and returns false if the snapshot is complete.
  bool put_next(std::size_t bytes, std::string& chunk);
  std::size_t bytes_waiting() const { return copied_bytes_; }

 private:
  struct Item {
    Session* live;  // null: the session is in `copy`
    std::unique_ptr<const Session> copy;
  };

  void put_copy_at(std::size_t position, Session session);

  std::vector<Item> items_;  // the element for Session::snapshot_position n has index n - 1
  std::size_t next_ = 0;     // index of the next session to write
  std::size_t copied_bytes_ = 0;
};

}  // namespace holdfast::kv
