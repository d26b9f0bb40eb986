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

// A connection to one Holdfast or Redis server. It keeps receiving while it sends, so even a very
// long pipeline can't deadlock. Its functions may throw Interrupted or LinkLost. After LinkLost,
// the link must not be used again.
class Link {
 public:
  // The default timeout: a wait fails after this long without a byte sent or received.
  static constexpr Duration kSilenceMax = std::chrono::minutes(2);

  // Connects and logs in. Throws Failure if the login is refused.
  Link(Environment& environment, const Server& server,
       Duration connect_time = std::chrono::seconds(10));
  void log_in(const Access& access);

  // Enables hang detection: after `time` without traffic, the link sends PING on a second
  // connection, and gives up unless that is answered within `time`. `while_waiting` is called
  // several times a second during each wait, and may throw.
  void notice_hangs(Duration time, std::function<void()> while_waiting);

  void send(std::string_view requests);
  void send_command(const Words& words);
  resp::Value receive(Duration silence_max = kSilenceMax);
  resp::Value call(const Words& words, Duration silence_max = kSilenceMax);
  // Like call(), but throws for an error reply: LinkLost if it is transient, and otherwise Failure.
  resp::Value demand(const Words& words, Duration silence_max = kSilenceMax);
  // Throws as demand() does if `reply` is an error.
  void throw_if_error(const resp::Value& reply, std::string_view command) const;
  // Throws LinkLost if `reply` is a transient error.
  void throw_if_passing(const resp::Value& reply) const;
  // Waits up to `time` for raw bytes, such as a replication stream, and returns the first that
  // arrive. Returns an empty string on timeout.
  std::string receive_bytes(Duration time);

  const Address& address() const { return server_.address; }
  std::string name() const { return address().to_string(); }

 private:
  bool transfer(Instant until);
  // Blocks until some bytes were sent or received.
  void wait(Duration silence_max);
  bool is_alive() const;
  LinkLost lost(const std::string& reason, bool is_silence) const;

  Environment* environment_;
  Server server_;
  std::unique_ptr<Stream> stream_;
  std::string arrived_;  // received bytes that the parser has not seen yet
  // The limit is huge because Redis does not limit the size of a collection's DUMP.
  resp::ReplyParser parser_{resp::ReplyLimits{.bulk_bytes_max = std::int64_t{1} << 40}};
  std::string command_;  // the name of the command whose reply call() is waiting for
  Duration hang_time_ = Duration::max();
  std::function<void()> while_waiting_;
};

}  // namespace holdfast::client
