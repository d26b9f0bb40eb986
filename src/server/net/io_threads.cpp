#include "server/net/io_threads.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace holdfast::server {

namespace {

// The time limit for delivering reports in one event-loop turn. The rest wait for the next turn.
constexpr Duration kDeliveryTime = std::chrono::milliseconds(5);
constexpr Duration kGatheringTime = std::chrono::milliseconds(1);

}  // namespace

// A small machine gets no I/O threads, because the node's thread and the log thread need a
// processor each. The maximum is four I/O threads, which already keep the node's thread fully busy.
std::size_t default_io_threads(std::size_t processors) {
  return processors < 4 ? 0 : std::min<std::size_t>(processors / 2, 4);
}

struct IoThreads::Lane {
  explicit Lane(Waker& node) : thread(node) {}

  IoThread thread;
  std::vector<IoThread::Order> orders;  // buffered until hand_over()
  std::size_t sockets = 0;
};

class IoThreads::Stream final : public node::ClientStream {
 public:
  Stream(IoThreads& threads, Lane& lane, std::uint64_t id, const ClientSocket& socket)
      : threads_(threads),
        lane_(lane),
        id_(id),
        local_address_(socket.local_address()),
        close_watch_(threads.arrivals_, socket.fd(), Arrivals::Watch::Of::kConnection,
                     [this] { note_hang_up(); }) {
    ++lane_.sockets;
  }
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  void leave_lane() { --lane_.sockets; }
  void start(std::unique_ptr<ClientSession::Events> client) { client_ = std::move(client); }

  // Makes the I/O thread read all remaining input, and then report the end of the stream. Returns
  // false if the node already knows that the stream has ended.
  bool await_end() {
    if (!is_open_ || has_ended_) return false;
    if (!std::exchange(is_end_ordered_, true)) order(Kind::kReadToEnd);
    return true;
  }

  void deliver(const IoThread::Report& report) {
    using Reported = IoThread::Report::Kind;
    if (!is_open_) return;
    switch (report.kind) {
      case Reported::kReceivedWindow:
        order(Kind::kConfirmInput);
        [[fallthrough]];
      case Reported::kReceived:
        return client_->received(report.bytes);
      case Reported::kEnded:
        has_ended_ = true;
        return client_->ended();
      case Reported::kSent:
        std::exchange(lent_, {}).clear();
        return client_->sent();
      case Reported::kBroken:
        close(Kind::kAbort);
        [[fallthrough]];
      case Reported::kClosed:
        return client_->closed();
    }
  }

  // Queues the bytes for the I/O thread, and usually returns true as if they were already sent. For
  // flow control, it returns false after every kWindowBytes. The node must then wait until the I/O
  // thread confirms the write.
  bool send(std::string bytes) override {
    unconfirmed_bytes_ += bytes.size();
    const bool fits = unconfirmed_bytes_ < IoThread::kWindowBytes;
    if (!fits) unconfirmed_bytes_ = 0;
    order(fits ? Kind::kSend : Kind::kSendAndConfirm, SplicedText(std::move(bytes)));
    return fits;
  }
  // Like send(), but without copying large strings. The I/O thread must not free them, so it gets
  // only views, and `lent_` keeps the strings alive until they are sent.
  bool send_spliced(SplicedText bytes) override {
    if (!bytes.has_pieces()) return send(std::move(bytes.text()));
    lent_ = std::move(bytes);
    SplicedText views;
    for (const std::string_view part : lent_.parts_from(0)) views.splice(part);
    unconfirmed_bytes_ = 0;
    order(Kind::kSendAndConfirm, std::move(views));
    return false;
  }
  void set_reading(bool reads) override { order(reads ? Kind::kStartReading : Kind::kStopReading); }
  void read_arrived() override { threads_.read_arrived(id_); }
  void end() override { close(Kind::kEnd); }
  void abort() override { close(Kind::kAbort); }
  std::string local_address() const override { return local_address_; }

 private:
  using Kind = IoThread::Order::Kind;

  // The end of the input may arrive some turns later than the writes before it.
  void note_hang_up() {
    threads_.closing_.push_back(id_);
    if (is_open_ && client_ != nullptr) client_->hung_up();
  }
  void order(Kind kind, SplicedText bytes = {}) {
    lane_.orders.push_back({id_, kind, std::move(bytes)});
  }
  void close(Kind kind) {
    is_open_ = false;
    order(kind);
  }

  IoThreads& threads_;
  Lane& lane_;
  std::uint64_t id_;
  std::unique_ptr<ClientSession::Events> client_;
  SplicedText lent_;  // kept alive until the I/O thread has sent it or closed the socket
  std::size_t unconfirmed_bytes_ = 0;
  bool is_open_ = true;  // the node has not closed the stream
  bool has_ended_ = false;
  bool is_end_ordered_ = false;
  std::string local_address_;
  Arrivals::Watch close_watch_;
};

IoThreads::IoThreads(EventLoop& loop, Arrivals& arrivals, std::size_t count)
    : waker_(loop.poller()), arrivals_(arrivals) {
  while (lanes_.size() < count) lanes_.push_back(std::make_unique<Lane>(waker_));
}

IoThreads::~IoThreads() {
  hand_over();
  lanes_.clear();  // join the threads first: they may be sending bytes that the streams own
}

void IoThreads::add(std::unique_ptr<ClientSocket> socket, const Accept& accept) {
  Lane& lane = **std::ranges::min_element(lanes_, {}, &Lane::sockets);
  const std::uint64_t id = ++last_id_;
  auto owned = std::make_unique<Stream>(*this, lane, id, *socket);
  Stream& stream = *streams_.emplace(id, std::move(owned)).first->second;
  lane.orders.push_back({id, IoThread::Order::Kind::kOpen, {}, std::move(socket)});
  stream.start(accept(stream));
}

// While the node is under load and awaits a peer's reply, new client requests do not wake it. It
// sleeps until that reply arrives, or for kGatheringTime at most. Most requests would have to wait
// for the reply anyway, and this way they are handled in fewer, larger turns.
Instant IoThreads::prepare_wait(bool expects_answers) {
  if (!reports_.empty() && closing_.empty()) return {};
  if (is_busy_ && expects_answers && closing_.empty()) return now() + kGatheringTime;
  waker_.unmute();
  const bool has_reports =
      std::ranges::any_of(lanes_, [](const auto& lane) { return lane->thread.has_reports(); });
  return has_reports ? Instant() : Instant::max();
}

void IoThreads::deliver() {
  has_caught_up_ = false;
  waker_.mute();
  collect();
  is_busy_ = !reports_.empty();
  if (cleared_ == 0 && is_busy_) {
    cleared_ = reports_.size();
    arrivals_.report_closes();
  }
  deliver_closes();
  if (!closing_.empty()) return;
  for (const Instant end = now() + kDeliveryTime; delivered_ < cleared_ && now() < end;) {
    deliver(std::move(reports_[delivered_++]));
  }
  cleared_ -= delivered_;
  const auto delivered = static_cast<std::ptrdiff_t>(std::exchange(delivered_, 0));
  reports_.erase(reports_.begin(), reports_.begin() + delivered);
}

// Delivers the remaining reports of the connections that clients have closed (`closing_`), in
// order. Stops at the first connection that its I/O thread has not yet read to EOF.
void IoThreads::deliver_closes() {
  if (closing_.empty()) return;
  boost::unordered_flat_map<std::uint64_t, std::vector<std::size_t>> positions;
  for (const std::uint64_t id : closing_) positions[id];
  for (std::size_t at = 0; at < reports_.size(); ++at) {
    const auto found = positions.find(reports_[at].id);
    if (found != positions.end()) found->second.push_back(at);
  }
  const auto awaits_end = [this](std::uint64_t id) {
    const auto stream = streams_.find(id);
    return stream != streams_.end() && stream->second->await_end();
  };
  for (; !closing_.empty(); closing_.pop_front()) {
    for (const std::size_t at : positions[closing_.front()])
      deliver(std::exchange(reports_[at], {.id = 0, .kind = {}}));
    if (awaits_end(closing_.front())) break;
  }
  // Make the I/O threads start reading the remaining connections in `closing_` to EOF.
  std::ranges::for_each(closing_, awaits_end);
}

void IoThreads::collect() {
  for (const auto& lane : lanes_) lane->thread.take(reports_);
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): reports_ may grow during the call.
void IoThreads::deliver(IoThread::Report report) {
  const auto found = streams_.find(report.id);
  if (found == streams_.end()) return;
  found->second->deliver(report);
  if (report.kind != IoThread::Report::Kind::kClosed) return;
  streams_.at(report.id)->leave_lane();
  streams_.erase(report.id);
}

void IoThreads::hand_over() {
  for (const auto& lane : lanes_) {
    if (!lane->orders.empty()) lane->thread.give(lane->orders);
  }
}

// Delivers the input that has already arrived on connection `id`. A kBroken or kClosed report stays
// queued, because the caller is still using the stream.
//
// A stopping node calls this for every client. To keep that fast, only the first call of a turn
// waits for the I/O threads.
void IoThreads::read_arrived(std::uint64_t id) {
  if (!std::exchange(has_caught_up_, true)) {
    hand_over();
    for (const auto& lane : lanes_) lane->thread.catch_up();
    collect();
  }
  for (std::size_t i = delivered_; i < reports_.size(); ++i) {
    const IoThread::Report::Kind kind = reports_[i].kind;
    if (reports_[i].id != id || kind == IoThread::Report::Kind::kBroken ||
        kind == IoThread::Report::Kind::kClosed)
      continue;
    deliver(std::exchange(reports_[i], {.id = 0, .kind = {}}));
  }
}

}  // namespace holdfast::server
