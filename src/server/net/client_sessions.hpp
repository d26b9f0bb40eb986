#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/core/environment.hpp"
#include "server/net/arrivals.hpp"
#include "server/net/client_socket.hpp"
#include "server/net/event_loop.hpp"

namespace holdfast::server {

// One client's connection.
//
//   open -> (end()) -> flushing -> lingering -> closed
//      \____________ error, abort() ____________/
//
// Flushing: the kernel has not taken the last output yet.
// Lingering: this side has ended its output, and discards what still arrives for at most a second.
// If the socket were closed with unread input, the kernel would reset the connection, and the
// client might lose the last reply, which says what was wrong.
class ClientSession final : public node::ClientStream,
                            public std::enable_shared_from_this<ClientSession>,
                            private Poller::Events,
                            private Arrivals::Receiver {
 public:
  // These functions are documented in node::Client.
  class Events {
   public:
    virtual ~Events() = default;
    virtual void received(std::string_view bytes) = 0;
    virtual void hung_up() {}
    virtual void ended() = 0;
    virtual void sent() = 0;
    virtual void closed() = 0;
    // If this is true, a broken socket stays open after closed(), until abort().
    virtual bool aborts_later() const { return false; }
  };

  // Adds its id to `closed` when it has closed its socket.
  ClientSession(std::unique_ptr<ClientSocket> socket, std::uint64_t id, EventLoop& loop,
                std::vector<std::uint64_t>& closed);

  // Reports events to `client` from now on. If that is null, the node has refused the connection.
  // On the node's thread, the input passes through `arrivals`.
  void start(std::unique_ptr<Events> client, Arrivals* arrivals = nullptr);
  // Reads all input, whether the client wants it or not. REQUIRES: the other side has closed, so
  // the kernel has all of it.
  void read_to_end();
  bool is_flushing() const { return state_ == State::kFlushing; }
  Events* client() const { return client_; }  // null unless the connection is open

  // Unlike a ClientStream, a session allows send() and end() while earlier bytes are being sent.
  bool send(std::string bytes) override { return send_spliced(SplicedText(std::move(bytes))); }
  bool send_spliced(SplicedText bytes) override;
  void set_reading(bool reads) override;
  void read_arrived() override;
  void end() override;
  void abort() override;
  std::string local_address() const override { return socket_->local_address(); }

 private:
  enum class State : std::uint8_t { kOpen, kFlushing, kLingering, kBroken, kClosed };

  void ready(bool is_broken) override;
  void take_input(std::string_view bytes) override;
  void read();
  bool read_at_once();
  void note_end(ClientSocket::Error error);
  bool write();
  void continue_sending();
  void discard_input();
  void watch();
  void abort_after(Duration time);
  void fail();

  std::unique_ptr<ClientSocket> socket_;
  std::uint64_t id_;
  EventLoop& loop_;
  std::vector<std::uint64_t>& closed_;
  std::unique_ptr<Events> events_;  // may close the session, so it lives as long as that
  Events* client_ = nullptr;
  State state_ = State::kOpen;
  bool is_reading_ = true;
  bool has_ended_ = false;                     // the end of the input was reported
  std::optional<Poller::Registration> watch_;  // until the socket is closed
  Arrivals* arrivals_ = nullptr;
  std::optional<Arrivals::Watch> close_watch_;
  SplicedText unsent_;
  std::size_t sent_ = 0;  // bytes of unsent_
  std::optional<asio::steady_timer> linger_timer_;
};

// The connections that one thread reads and writes.
class ClientSessions {
 public:
  explicit ClientSessions(EventLoop& loop) : loop_(loop) {}

  ClientSession& add(std::uint64_t id, std::unique_ptr<ClientSocket> socket);
  // Returns null if end_turn() has removed the session.
  ClientSession* find(std::uint64_t id) const;
  std::size_t size() const { return sessions_.size(); }
  bool is_any_flushing() const;
  // Serves each socket that is ready by now.
  void poll() { loop_.poller().report_all(sessions_.size()); }
  // To be called once in each turn of the event loop. Removes the closed sessions, and returns
  // their ids.
  std::vector<std::uint64_t> end_turn();

 private:
  EventLoop& loop_;
  boost::unordered_flat_map<std::uint64_t, std::shared_ptr<ClientSession>> sessions_;
  std::vector<std::uint64_t> closed_;
};

}  // namespace holdfast::server
