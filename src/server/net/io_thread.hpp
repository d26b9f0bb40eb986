#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "server/net/client_sessions.hpp"
#include "server/net/waker.hpp"

namespace holdfast::server {

// A thread that owns some sockets of clients, with their TLS. It only moves bytes. The node's
// thread gives it batches of orders, and takes batches of reports.
class IoThread {
 public:
  // Flow control between the two threads: about this many bytes may be in flight per connection and
  // direction before the sender waits for a confirmation.
  static constexpr std::size_t kWindowBytes = 128 << 10;

  struct Order {
    enum class Kind : std::uint8_t {
      kOpen,
      kSend,
      kSendAndConfirm,  // is answered by Report::Kind::kSent
      kConfirmInput,
      kStartReading,
      kStopReading,
      kReadToEnd,  // the client has closed; read all remaining input
      kEnd,
      kAbort,
    };
    std::uint64_t id;
    Kind kind;
    SplicedText bytes = {};
    std::unique_ptr<ClientSocket> socket = {};  // for kOpen
  };
  struct Report {
    enum class Kind : std::uint8_t {
      kReceived,
      kReceivedWindow,  // nothing more is read before Order::Kind::kConfirmInput
      kEnded,
      kSent,
      kBroken,  // must be answered by Order::Kind::kAbort
      kClosed,  // is the last report about each connection
    };
    std::uint64_t id;
    Kind kind;
    std::string bytes = {};
  };

  // The thread calls `node`.wake() when it has reports. REQUIRES: `node` outlives this object.
  explicit IoThread(Waker& node);
  // Waits until the thread has executed its pending orders.
  ~IoThread();
  IoThread(const IoThread&) = delete;
  IoThread& operator=(const IoThread&) = delete;

  // Passes the orders to the thread, and leaves `orders` empty.
  void give(std::vector<Order>& orders);
  // Appends the new reports.
  void take(std::vector<Report>& reports);
  bool has_reports();
  // Waits until the thread has executed its orders, read each socket that has input, and reported.
  void catch_up();

 private:
  class Reporter;

  void run();
  void end_turn();
  void execute(Order& order);

  Waker& node_;
  EventLoop loop_;
  // These four members are used only by the I/O thread.
  ClientSessions sessions_{loop_};
  std::vector<Order> executing_;
  std::vector<Report> reporting_;
  bool is_stopping_ = false;

  std::mutex mutex_;  // guards `orders_` and `reports_`
  std::vector<Order> orders_;
  std::vector<Report> reports_;
  std::thread thread_;
};

}  // namespace holdfast::server
