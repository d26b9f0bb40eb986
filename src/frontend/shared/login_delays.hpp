#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.hpp"

namespace holdfast::frontend {

// Slows down clients that guess passwords.
//
// After a wrong password, the next logins from the same host must wait: 0.1 s after one wrong
// password, and 2 s after twenty or more. One of them is forgotten in each second. So a program
// with an old password can't keep others on its host out: the right password gets in after
// 2 s. Other hosts notice nothing.
class LoginDelays {
 public:
  // `address` is that of the client, HOST:PORT.
  void add_wrong_password(Instant now, std::string_view address);
  // How long a login that arrives now must wait. Logins that wait are also 10 ms apart, so that
  // many connections don't get many more attempts.
  Duration delay(Instant now, std::string_view address);

  // Remembers that the login of this client waits until then.
  void wait(std::uint64_t client, Instant until) { waiting_.emplace(until, client); }
  // Returns the clients that have waited long enough, each once. Some may have disconnected.
  std::vector<std::uint64_t> take_ready(Instant now);
  Instant next_deadline() const {  // Instant::max() if nobody waits
    return waiting_.empty() ? Instant::max() : waiting_.begin()->first;
  }

 private:
  struct Host {
    Instant forgotten_at;  // when all its wrong passwords are forgotten
    Instant last_login_at;
  };

  std::map<std::string, Host> hosts_;
  std::set<std::pair<Instant, std::uint64_t>> waiting_;  // with the client
};

}  // namespace holdfast::frontend
