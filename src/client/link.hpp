#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "client/access.hpp"
#include "client/environment.hpp"
#include "client/failure.hpp"
#include "client/replies.hpp"
#include "resp/reply_parser.hpp"

namespace holdfast::client {

struct Server {
  Address address;
  Access access = {};

  std::string url() const { return (access.tls ? "rediss://" : "redis://") + address.to_string(); }
};

// A connection to one server, of Holdfast or of Redis. It takes replies in while it sends, so a
// pipeline may have any length. Its functions throw LinkLost, after which it must not be used any
// more, and Interrupted.
class Link {
 public:
  // A wait ends after this time without a byte in either direction, unless it names another time.
  static constexpr Duration kSilenceMax = std::chrono::minutes(2);

  // Connects and logs in. Throws Failure if the login is refused.
  Link(Environment& environment, const Server& server,
       Duration connect_time = std::chrono::seconds(10));
  void log_in(const Access& access);

  // From now on, a silence of `time` makes the link ask the server on a second connection whether
  // it is alive, and give up if it does not say so within the same time. `while_waiting` is called
  // several times a second during each wait, and may throw.
  void notice_hangs(Duration time, std::function<void()> while_waiting);

  void send(std::string_view requests);
  void send_command(const Words& words);
  resp::Value receive(Duration silence_max = kSilenceMax);
  resp::Value call(const Words& words, Duration silence_max = kSilenceMax);
  // Like call(), but throws an error reply: as LinkLost if it is passing, and otherwise as Failure.
  resp::Value demand(const Words& words, Duration silence_max = kSilenceMax);
  // Does the same with a reply that was received.
  void throw_if_error(const resp::Value& reply, std::string_view command) const;
  // Returns the bytes that arrive first within this time, or none. This is for bytes that are no
  // replies, such as a replication stream.
  std::string receive_bytes(Duration time);

  const Address& address() const { return server_.address; }
  std::string name() const { return address().to_string(); }

 private:
  bool transfer(Instant until);
  // Returns when bytes have moved.
  void wait(Duration silence_max);
  bool is_alive() const;
  LinkLost lost(const std::string& reason, bool is_silence) const;

  Environment* environment_;
  Server server_;
  std::unique_ptr<Stream> stream_;
  std::string arrived_;  // and not yet given to the parser
  // The dump of a collection has no limit in Redis.
  resp::ReplyParser parser_{resp::ReplyLimits{.bulk_bytes_max = std::int64_t{1} << 40}};
  std::string command_;  // the one that call() waits for
  Duration hang_time_ = Duration::max();
  std::function<void()> while_waiting_;
};

}  // namespace holdfast::client
