#include "server/net/io_thread.hpp"

#include <pthread.h>

#include <algorithm>
#include <future>
#include <iterator>
#include <utility>

#include "base/patience.hpp"

namespace holdfast::server {

namespace {

constexpr auto kLastFlushTime = std::chrono::seconds(1);

// Appends the items of `from` to `to`, and leaves `from` empty. Usually `to` is empty, so a swap
// suffices.
template <class Item>
void move_all(std::vector<Item>& from, std::vector<Item>& to) {
  if (to.empty()) return to.swap(from);
  std::ranges::move(from, std::back_inserter(to));
  from.clear();
}

}  // namespace

// Turns the events of one session into reports, and decides whether the session reads.
class IoThread::Reporter final : public ClientSession::Events {
 public:
  Reporter(std::uint64_t id, ClientSession& session, std::vector<Report>& reports)
      : id_(id), session_(session), reports_(reports) {}

  void send_and_confirm(SplicedText bytes) {
    is_confirmation_due_ = true;
    if (session_.send_spliced(std::move(bytes))) sent();
  }
  void confirm_input() {
    unconfirmed_bytes_ = 0;
    update_reading();
  }
  void set_wanted(bool is_wanted) {
    is_wanted_ = is_wanted;
    update_reading();
  }

  void received(std::string_view bytes) override {
    unconfirmed_bytes_ += bytes.size();
    const bool is_full = unconfirmed_bytes_ >= kWindowBytes;
    const auto kind = is_full ? Report::Kind::kReceivedWindow : Report::Kind::kReceived;
    reports_.push_back({id_, kind, std::string(bytes)});
    if (is_full) update_reading();
  }
  void ended() override {
    has_ended_ = true;
    reports_.push_back({id_, Report::Kind::kEnded});
    update_reading();
  }
  void sent() override {
    if (std::exchange(is_confirmation_due_, false)) reports_.push_back({id_, Report::Kind::kSent});
  }
  void closed() override { reports_.push_back({id_, Report::Kind::kBroken}); }
  // Keeps a broken socket open until the node orders kAbort. Closing it would discard its epoll
  // events, from which the node's thread must still learn of the disconnect; see Arrivals.
  bool aborts_later() const override { return true; }

 private:
  void update_reading() {
    session_.set_reading(is_wanted_ && !has_ended_ && unconfirmed_bytes_ < kWindowBytes);
  }

  std::uint64_t id_;
  ClientSession& session_;
  std::vector<Report>& reports_;
  std::size_t unconfirmed_bytes_ = 0;
  bool is_wanted_ = true;  // the node wants more input
  bool has_ended_ = false;
  bool is_confirmation_due_ = false;
};

IoThread::IoThread(Waker& node) : node_(node), thread_([this] { run(); }) {}

// NOLINTNEXTLINE(bugprone-exception-escape): without memory for the post, the thread can't end.
IoThread::~IoThread() {
  asio::post(loop_.executor(), [this] { is_stopping_ = true; });
  thread_.join();
}

void IoThread::give(std::vector<Order>& orders) {
  {
    const std::lock_guard lock(mutex_);
    move_all(orders, orders_);
  }
  loop_.wake();
}

void IoThread::take(std::vector<Report>& reports) {
  const std::lock_guard lock(mutex_);
  move_all(reports_, reports);
}

bool IoThread::has_reports() {
  const std::lock_guard lock(mutex_);
  return !reports_.empty();
}

void IoThread::catch_up() {
  std::packaged_task<void()> task([this] {
    end_turn();
    sessions_.poll();
    end_turn();
  });
  const auto done = task.get_future();
  asio::post(loop_.executor(), std::move(task));
  done.wait();
}

void IoThread::run() {
  ::pthread_setname_np(::pthread_self(), "holdfast-io");
  while (!is_stopping_) {
    loop_.run_until(Instant::max());
    end_turn();
  }
  // Before exiting, give slow clients some time to take their remaining replies. The node's thread
  // has not waited for that, because it counts a reply as sent once this thread has it.
  for (const Instant end = now() + stretched(kLastFlushTime);
       sessions_.is_any_flushing() && now() < end;) {
    loop_.run_until(end);
    end_turn();
  }
}

// Passes this thread's reports to the node, and then executes the node's orders. The reports go
// first, so that the node can process the new input while this thread writes to the sockets.
void IoThread::end_turn() {
  const auto exchange = [this] {
    const bool has_reports = !reporting_.empty();
    {
      const std::lock_guard lock(mutex_);
      if (has_reports) move_all(reporting_, reports_);
      move_all(orders_, executing_);
    }
    if (has_reports) node_.wake();
  };
  exchange();
  do {
    for (Order& order : executing_) execute(order);
    executing_.clear();
    for (const std::uint64_t id : sessions_.end_turn()) {
      reporting_.push_back({id, Report::Kind::kClosed});
    }
    if (!reporting_.empty()) exchange();
  } while (!executing_.empty());
}

void IoThread::execute(Order& order) {
  if (order.kind == Order::Kind::kOpen) {
    ClientSession& added = sessions_.add(order.id, std::move(order.socket));
    return added.start(std::make_unique<Reporter>(order.id, added, reporting_));
  }
  ClientSession* session = sessions_.find(order.id);
  if (session == nullptr || session->client() == nullptr) return;
  auto& reporter = static_cast<Reporter&>(*session->client());
  switch (order.kind) {
    case Order::Kind::kOpen:
      return;
    case Order::Kind::kSend:
      return static_cast<void>(session->send_spliced(std::move(order.bytes)));
    case Order::Kind::kSendAndConfirm:
      return reporter.send_and_confirm(std::move(order.bytes));
    case Order::Kind::kConfirmInput:
      return reporter.confirm_input();
    case Order::Kind::kStartReading:
    case Order::Kind::kStopReading:
      return reporter.set_wanted(order.kind == Order::Kind::kStartReading);
    case Order::Kind::kReadToEnd:
      return session->read_to_end();
    case Order::Kind::kEnd:
      return session->end();
    case Order::Kind::kAbort:
      return session->abort();
  }
}

}  // namespace holdfast::server
