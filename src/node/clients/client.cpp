#include "node/clients/client.hpp"

#include <algorithm>
#include <utility>

#include "node/clients/clients.hpp"

namespace holdfast::node {

namespace {

constexpr std::size_t kGatheredBytesMax = 64 << 10;  // see Clients::touch_receivers()

}  // namespace

Client::Client(std::uint64_t id, std::string address, const frontend::Settings& settings,
               frontend::NodeServices& services, ClientStream& stream, Clients& clients,
               Instant now)
    : connection_(id, std::move(address), settings, services, now),
      stream_(stream),
      clients_(clients),
      account_(clients.buffers_.open(id)) {}

Client::~Client() {
  clients_.buffers_.close(account_);
}

void Client::received(Instant now, std::string_view bytes) {
  if (is_draining_ || !is_open_) return;
  if (backlog_.empty() && connection_.wants_read()) {
    connection_.receive(now, bytes);
    if (is_writing_first_) connection_.allow_more_output(now, bytes.size());
  } else {
    backlog_.push(bytes);
    connection_.set_backlog(now, backlog_.bytes());
  }
  // flush() resumes reading when there is room again.
  if (!wants_input(now)) set_reading(false);
  touch();
}

void Client::ended() {
  if (!is_draining_) connection_.suspect_departure();
  connection_.note_hang_up();
  end_input();
}

void Client::end_input() {
  has_ended_ = true;
  connection_.note_close(backlog_.chunks());
  pass_end();
  set_reading(false);
  touch();
}

void Client::sent(Instant now) {
  is_sending_ = is_writing_first_ = false;
  backlog_.set_stalled(now, false);
  connection_.resume(now);
  touch();
}

void Client::closed() {
  if (!std::exchange(is_open_, false)) return;
  has_ended_ = true;
  is_sending_ = false;
  connection_.note_hang_up();
  connection_.disconnect();
  connection_.note_close(backlog_.chunks());
  clients_.buffers_.update(account_, {});
  clients_.spare_bytes_ -= std::exchange(spare_bytes_, 0);
  --clients_.open_;
  clients_.strangers_.erase(connection_.id());
  finish_if_done();
  touch();
}

void Client::finish_if_done() {
  if (connection_.has_abandoned_writes() || std::exchange(is_finished_, true)) return;
  clients_.buffers_.update(account_, {});
  clients_.closed_.push_back(connection_.id());
}

// Takes the place of flush() when the stream is gone.
void Client::linger(Instant now) {
  connection_.end_turn(now);
  connection_.resume(now);
  pass_backlog(now);
  pass_end();
  if (!state().closing) clients_.buffers_.update(account_, {.input = connection_.memory().total});
  finish_if_done();
}

void Client::touch() {
  if (is_touched_ || is_finished_) return;
  is_touched_ = true;
  clients_.touched_.push_back(this);
}

// Connections keep their buffers for the next request, but all of them together only a few.
void Client::measure() {
  constexpr std::size_t kSpareBytesMax = 8 << 20, kSpareDivisor = 128;
  if (!is_open_) return;
  const frontend::ConnectionMemory memory = connection_.memory();
  const std::size_t subscribed = clients_.services_.shared.subscriptions.bytes_of(account_.client);
  clients_.buffers_.update(account_, {.input = memory.total - memory.unread,
                                      .upload = memory.upload,
                                      .output = memory.unread - memory.common,
                                      .common = memory.common,
                                      .sending_since = is_sending_ ? sent_at_ : Instant::max(),
                                      .is_kept = state().is_kept,
                                      .subscriptions = subscribed});
  const std::uint64_t maxmemory = clients_.settings_.maxmemory;
  const std::size_t spare_max =
      maxmemory == 0 ? kSpareBytesMax : std::min(kSpareBytesMax, maxmemory / kSpareDivisor);
  clients_.spare_bytes_ -= spare_bytes_;
  spare_bytes_ = memory.spare;
  if (clients_.spare_bytes_ + spare_bytes_ > spare_max) spare_bytes_ = connection_.release_spare();
  clients_.spare_bytes_ += spare_bytes_;
}

// One turn can give many clients a large reply each, so the limit can't wait for its end.
void Client::measure_output(Instant now) {
  constexpr std::size_t kUnmeasuredBytesMax = 1 << 10;
  const std::size_t measured = account_.usage.output + account_.usage.common;
  if (connection_.unread_bytes() <= measured + kUnmeasuredBytesMax) return;
  const std::size_t before = account_.usage.output;
  measure();
  if (account_.usage.output > before && clients_.buffers_.is_overrun()) clients_.limit_memory(now);
}

void Client::got_output(Instant now) {
  touch();
  measure_output(now);
}

void Client::got_message(Instant now) {
  const bool may_wait = connection_.has_output() && connection_.unread_bytes() <= kGatheredBytesMax;
  if (!may_wait) return got_output(now);
  measure_output(now);
  if (!std::exchange(has_messages_, true)) clients_.receivers_.push_back(connection_.id());
}

void Client::set_reading(bool reads) {
  if (is_open_ && std::exchange(is_reading_, reads) != reads) stream_.set_reading(reads);
}

void Client::flush(Instant now) {
  is_touched_ = false;
  if (is_finished_) return;
  if (!is_open_) return linger(now);
  if (state().authenticated) clients_.strangers_.erase(connection_.id());
  if (!is_killed_) connection_.end_turn(now);
  if (connection_.overflowed() || is_killed_) return abort();
  if (!is_sending_) send_output(now);
  if (is_open_) pass_backlog(now);
  if (is_open_) pass_end();
  if (is_open_) watch_stall(now);
  measure();
  set_reading(wants_input(now));
}

// While the connection only waits for the cluster, the client must wait too.
bool Client::wants_input(Instant now) const {
  if (has_ended_ || account_.turn == BufferLimit::Account::Turn::kWaits) return false;
  if (backlog_.empty() && connection_.wants_read()) return true;
  return backlog_.wants_more(now) && state().authenticated;
}

void Client::send_output(Instant now) {
  SplicedText output = connection_.is_output_early() ? SplicedText() : connection_.take_output();
  const bool had_output = !output.empty();
  if (had_output) {
    backlog_.set_stalled(now, false);
    sent_at_ = now;
    is_sending_ = !stream_.send_spliced(std::move(output));
  }
  if (!is_open_ || is_sending_) return;
  const bool goes_on = had_output && connection_.has_input();
  connection_.resume(now);
  // A client with a long pipeline gets one portion of its replies in a turn, so that it does not
  // delay the others.
  if (goes_on || connection_.has_output()) return touch();
  if (connection_.should_close()) end();
}

// The connection gets one chunk in a turn, as from a socket, so that it does not delay the others.
void Client::pass_backlog(Instant now) {
  if (backlog_.empty()) return;
  if (state().closing) {
    backlog_.clear();
  } else if (connection_.wants_read()) {
    const std::string chunk = backlog_.pop();
    connection_.set_backlog(now, backlog_.bytes());
    connection_.receive(now, chunk);
    if (is_writing_first_) connection_.allow_more_output(now, chunk.size());
  } else {
    return;
  }
  connection_.set_backlog(now, backlog_.bytes());
  touch();
}

// The end of the input follows all other input. But a client that waits for an element is probably
// gone, and must not get one.
void Client::pass_end() {
  const bool is_due = (backlog_.empty() && connection_.wants_read()) || connection_.is_blocked();
  if (!has_ended_ || !is_due) return;
  connection_.end_of_input();
  touch();
}

// If a client does not read, the node must keep either its requests or their replies. It keeps what
// is smaller: each byte of requests that the connection takes allows one more byte of output. So a
// pipeline of writes is executed as it arrives, and one of large reads waits in the backlog.
void Client::watch_stall(Instant now) {
  constexpr std::size_t kFirstAllowance = 1 << 20;
  const bool is_unread = is_sending_ && (connection_.is_output_full() || state().closing);
  const bool waits = connection_.waits_for_others() && !connection_.wants_read();
  backlog_.set_stalled(now, is_unread || waits);
  if (now < backlog_.patience_ends_at()) {
    clients_.stall_check_at_ = std::min(clients_.stall_check_at_, backlog_.patience_ends_at());
  } else if (is_unread && !state().authenticated) {
    clients_.services_.audit.report_closed_client(
        state().address, "it has not authenticated, and does not read its replies");
    abort();
  } else if (is_unread && is_writing_first_ && connection_.is_input_awaited()) {
    connection_.drop_input();  // its writes stand behind replies that nobody reads
    touch();
  } else if (is_unread && !std::exchange(is_writing_first_, true)) {
    connection_.allow_more_output(now, kFirstAllowance);
    touch();
  }
}

void Client::drain() {
  if (!is_open_ || is_draining_) return;
  // The client sent these requests before it could know that this node is stopping.
  if (connection_.wants_read()) stream_.read_arrived();
  is_draining_ = true;
  if (backlog_.empty()) connection_.end_of_input();
  end_input();
}

void Client::end() {
  closed();
  stream_.end();
}

void Client::abort() {
  connection_.drop_input();
  clients_.buffers_.update(account_, {});
  touch();
  if (!is_open_) return;
  closed();
  stream_.abort();
}

}  // namespace holdfast::node
