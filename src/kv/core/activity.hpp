#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>

#include "kv/core/command.hpp"

namespace holdfast::kv {

// Shows other threads which request the state machine is executing. Any thread may call look(), but
// only one thread at a time may change this object.
class Activity {
 public:
  struct Seen {
    std::uint64_t request = 0;         // differs from one request to the next
    const Command* command = nullptr;  // null between two requests
    std::string script = {};           // empty unless a script is running
    std::string user = {};             // the user who runs the script
  };

  // A scope guard that marks a request as executing.
  class Request {
   public:
    Request(Activity& activity, const Command* command) : activity_(activity) {
      activity.request_.store(activity.request_.load(kRelaxed) + 1, kRelaxed);
      activity.command_.store(command, kRelaxed);
    }
    ~Request() { activity_.command_.store(nullptr, kRelaxed); }
    Request(const Request&) = delete;
    Request& operator=(const Request&) = delete;

   private:
    Activity& activity_;
  };

  void begin_script(std::string_view script, std::string_view user) {
    if (script != script_ || user != user_) {
      const std::lock_guard lock(mutex_);
      script_ = script;
      user_ = user;
    }
    is_in_script_.store(true, kRelaxed);
  }
  void end_script() { is_in_script_.store(false, kRelaxed); }

  // Returns what is being executed now. The fields are not read atomically, so they may describe
  // different requests if one request ends during the call.
  Seen look() const {
    Seen seen{request_.load(kRelaxed), command_.load(kRelaxed)};
    if (!is_in_script_.load(kRelaxed)) return seen;
    const std::lock_guard lock(mutex_);
    seen.script = script_;
    seen.user = user_;
    return seen;
  }

 private:
  static constexpr auto kRelaxed = std::memory_order_relaxed;

  std::atomic<std::uint64_t> request_ = 0;
  std::atomic<const Command*> command_ = nullptr;
  std::atomic<bool> is_in_script_ = false;
  mutable std::mutex mutex_;  // guards script_ and user_
  std::string script_;
  std::string user_;
};

}  // namespace holdfast::kv
