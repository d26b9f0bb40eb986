#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "load/dialogue.hpp"
#include "server/net/asio.hpp"

namespace holdfast::bench {

class Load;

// One connection of a load, with its requests and replies. It must live as long as the load.
class Client {
 public:
  Client(Load& load, std::uint64_t index);

  // Sends the requests that are due, as far as the pipeline has room.
  void pump();
  std::uint64_t requests_sent() const { return requests_sent_; }

 private:
  void wait_to_read();
  void read();
  void flush();

  Load& load_;
  std::uint64_t index_;
  server::tcp::socket socket_;
  std::unique_ptr<Dialogue> dialogue_;
  std::string out_;
  std::size_t bytes_sent_ = 0;  // of out_
  bool waits_to_write_ = false;
  std::uint64_t requests_sent_ = 0;
  std::uint64_t replies_awaited_ = 0;
};

}  // namespace holdfast::bench
