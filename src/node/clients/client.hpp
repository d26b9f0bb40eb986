#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "frontend/connection.hpp"
#include "node/clients/buffer_limit.hpp"
#include "node/clients/input_backlog.hpp"
#include "node/core/environment.hpp"

namespace holdfast::node {

class Clients;

// One client's connection, as the node sees it. The client's stream calls it when bytes arrive.
// It outlives the stream until the writes that the client has sent have ended.
class Client {
 public:
  Client(std::uint64_t id, std::string address, const frontend::Settings& settings,
         frontend::NodeServices& services, ClientStream& stream, Clients& clients, Instant now);
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // Events of the stream:
  void received(Instant now, std::string_view bytes);
  // The client has closed its side. Its remaining input follows, and then ended() or closed(). A
  // stream that can't tell this early need not call it.
  void hung_up(Instant now) { connection_.note_hang_up(now); }
  // The client will send nothing more. It still gets its replies.
  void ended();
  // The kernel has taken all bytes of the last ClientStream::send().
  void sent(Instant now);
  // The connection is broken. The stream must not use the object afterwards.
  void closed();
  // See frontend::ClientState::sees_true_role.
  void show_true_role() { connection_.show_true_role(); }
  void serve_at_shard_port() { connection_.serve_at_shard_port(); }
  std::uint64_t id() const { return connection_.id(); }

 private:
  friend class Clients;

  const frontend::ClientState& state() const { return connection_.state(); }
  frontend::Messenger& messenger() { return connection_.messenger(); }
  bool matches(const frontend::ClientFilter& filter) const {
    return filter.matches(state(), connection_.load());
  }
  void end_input();
  void touch();
  void measure();
  void measure_output(Instant now);
  void got_output(Instant now);
  void got_message(Instant now);
  void set_reading(bool reads);
  void flush(Instant now);
  bool wants_input(Instant now) const;
  void send_output(Instant now);
  void pass_backlog(Instant now);
  void pass_end();
  void watch_stall(Instant now);
  void drain();
  void linger(Instant now);
  void finish_if_done();
  void end();
  void abort();

  frontend::Connection connection_;
  ClientStream& stream_;
  Clients& clients_;
  BufferLimit::Account& account_;
  InputBacklog backlog_;
  bool is_open_ = true;       // it has its stream
  bool is_finished_ = false;  // it is in Clients::closed_
  bool is_touched_ = false;   // has something to do at the end of the turn
  bool is_sending_ = false;   // ClientStream::send() has not finished yet
  bool is_reading_ = true;
  bool has_messages_ = false;      // is in Clients::receivers_
  bool is_draining_ = false;       // no further requests are read
  bool has_ended_ = false;         // nothing follows the backlog
  bool is_writing_first_ = false;  // has read nothing for InputBacklog::kPatience
  bool is_told_to_move_ = false;
  bool is_killed_ = false;
  Instant sent_at_;              // of the last ClientStream::send()
  std::size_t spare_bytes_ = 0;  // see ConnectionMemory::spare; as of the last measure()
};

}  // namespace holdfast::node
