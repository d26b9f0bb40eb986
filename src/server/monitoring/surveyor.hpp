#pragma once

#include <list>
#include <optional>
#include <string>
#include <vector>

#include "server/monitoring/key_survey.hpp"
#include "server/monitoring/mailbox.hpp"

namespace holdfast::server {

// Runs key scans (KeySurvey) for as long as somebody keeps asking for reports. The scans run on the
// node's thread in short slices. They take at most about a tenth of that thread's time, however
// many users ask.
class Surveyor {
 public:
  // REQUIRES: `io` and `mailbox` outlive this object, and the node stops before this object is
  // destroyed.
  Surveyor(asio::io_context& io, Mailbox& mailbox) : io_(io), mailbox_(mailbox) {}

  // Reports the user's last finished survey, or the running one if none has finished. Users with
  // the same ACL rules share their surveys.
  // REQUIRES: this is called in a task of the mailbox, and the user may run SCAN.
  KeyReport report(const kv::StateMachine& machine, const kv::User& user);

 private:
  struct Viewer {
    std::vector<std::string> rules;  // the user's ACL rules
    Instant asked_at = {};
    Instant rests_until = {};
    std::optional<KeySurvey> running = {};
    std::optional<KeySurvey> finished = {};
  };

  void step(const kv::StateMachine& machine);
  void step_after(Duration pause);

  asio::io_context& io_;
  Mailbox& mailbox_;
  std::list<Viewer> viewers_;  // the first one with a running survey gets the next step
  bool is_stepping_ = false;
};

}  // namespace holdfast::server
