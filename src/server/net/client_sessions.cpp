#include "server/net/client_sessions.hpp"

#include <algorithm>
#include <utility>

#include "base/patience.hpp"

namespace holdfast::server {

namespace {

constexpr auto kLingerTime = std::chrono::seconds(1);
constexpr auto kFlushTime = std::chrono::minutes(1);

}  // namespace

ClientSession::ClientSession(std::unique_ptr<ClientSocket> socket, std::uint64_t id,
                             EventLoop& loop, std::vector<std::uint64_t>& closed)
    : socket_(std::move(socket)), id_(id), loop_(loop), closed_(closed) {
  watch_.emplace(loop.poller(), socket_->fd(), static_cast<Poller::Events&>(*this));
}

void ClientSession::start(std::unique_ptr<Events> client, Arrivals* arrivals) {
  if (state_ != State::kOpen) return;
  events_ = std::move(client);
  client_ = events_.get();
  arrivals_ = arrivals;
  if (arrivals != nullptr) {
    close_watch_.emplace(*arrivals, socket_->fd(), Arrivals::Watch::Of::kConnection,
                         [this] { read_to_end(); });
  }
  watch();
  if (client_ != nullptr && socket_->has_unread()) read();
}

void ClientSession::ready(bool is_broken) {
  switch (watch_->interest()) {
    case Poller::Interest::kInput:
    case Poller::Interest::kNewInput:
      return state_ == State::kOpen ? read() : discard_input();
    case Poller::Interest::kOutput:
      return continue_sending();
    case Poller::Interest::kBoth:
      continue_sending();
      if (is_reading_) read();
      return;
    case Poller::Interest::kHangUp:
    case Poller::Interest::kNothing:
      // Without an error, this event is from before watch() was called with kNothing.
      if (is_broken) fail();
  }
}

void ClientSession::continue_sending() {
  if (!write()) return;
  if (state_ == State::kFlushing) return end();
  watch();
  if (client_ != nullptr) client_->sent();
}

void ClientSession::read() {
  if (state_ != State::kOpen) return;
  if (arrivals_ == nullptr) return read_arrived();
  const auto bytes = socket_->read();
  if (bytes) {
    arrivals_->add(*this, *bytes);
    if (socket_->has_unread()) read();
  } else if (bytes.error() != ClientSocket::Error::kWouldBlock) {
    arrivals_->deliver();
    note_end(bytes.error());
  }
}

void ClientSession::take_input(std::string_view bytes) {
  if (client_ != nullptr) client_->received(bytes);
}

// Returns false if there is no more input for now.
bool ClientSession::read_at_once() {
  if (arrivals_ != nullptr) arrivals_->deliver_to(*this);
  if (state_ != State::kOpen) return false;
  const auto bytes = socket_->read();
  if (bytes) {
    take_input(*bytes);
  } else {
    note_end(bytes.error());
  }
  return bytes.has_value();
}

void ClientSession::read_arrived() {
  while (read_at_once() && socket_->has_unread()) {
  }
}

// A read may bring only a part of a TLS record, so only the end of the input ends the loop.
void ClientSession::read_to_end() {
  if (client_ != nullptr) client_->hung_up();
  while (state_ == State::kOpen && !has_ended_) read_at_once();
}

void ClientSession::note_end(ClientSocket::Error error) {
  if (state_ != State::kOpen || error == ClientSocket::Error::kWouldBlock) return;
  if (error == ClientSocket::Error::kBroken) return fail();
  has_ended_ = true;
  client_->ended();
}

bool ClientSession::send_spliced(SplicedText bytes) {
  if (!unsent_.empty()) {
    unsent_.append(bytes);
    return false;
  }
  unsent_ = std::move(bytes);
  sent_ = 0;
  if (write()) return true;
  watch();
  return false;
}

// Returns whether everything was sent.
bool ClientSession::write() {
  while (sent_ < unsent_.size()) {
    const auto size = unsent_.has_pieces()
                          ? socket_->write_parts(unsent_.parts_from(sent_))
                          : socket_->write(std::string_view(unsent_.text()).substr(sent_));
    if (!size) {
      if (size.error() != ClientSocket::Error::kWouldBlock) fail();
      return false;
    }
    sent_ += *size;
  }
  std::exchange(unsent_, {}).clear();  // frees the text, which may be large
  return true;
}

void ClientSession::set_reading(bool reads) {
  is_reading_ = reads;
  watch();
}

void ClientSession::watch() {
  if (!watch_) return;
  Poller::Interest interest = is_reading_ ? Poller::Interest::kInput : Poller::Interest::kNothing;
  if (!unsent_.empty())
    interest = is_reading_ ? Poller::Interest::kBoth : Poller::Interest::kOutput;
  if (!watch_->set(interest)) fail();
}

void ClientSession::end() {
  client_ = nullptr;
  if (state_ == State::kOpen && !unsent_.empty()) {
    state_ = State::kFlushing;
    abort_after(kFlushTime);
    return set_reading(false);
  }
  const bool is_open = state_ == State::kOpen || state_ == State::kFlushing;
  if (!is_open || !socket_->end_output()) return abort();
  state_ = State::kLingering;
  abort_after(stretched(kLingerTime));
  set_reading(true);
}

void ClientSession::abort_after(Duration time) {
  linger_timer_.emplace(loop_.executor(), time);
  linger_timer_->async_wait([weak = weak_from_this()](const ErrorCode& cancelled) {
    const auto self = weak.lock();
    if (self && !cancelled) self->abort();
  });
}

void ClientSession::discard_input() {
  const auto bytes = socket_->read();
  if (!bytes && bytes.error() != ClientSocket::Error::kWouldBlock) abort();
}

void ClientSession::abort() {
  client_ = nullptr;
  if (std::exchange(state_, State::kClosed) == State::kClosed) return;
  linger_timer_.reset();
  watch_.reset();
  socket_->close();
  std::exchange(unsent_, {}).clear();
  closed_.push_back(id_);
}

void ClientSession::fail() {
  if (state_ == State::kBroken) return;
  if (arrivals_ != nullptr) arrivals_->deliver_to(*this);
  Events* client = client_;
  if (client != nullptr && client->aborts_later()) {
    state_ = State::kBroken;
    watch_.reset();
  } else {
    abort();
  }
  if (client != nullptr) client->closed();
}

ClientSession& ClientSessions::add(std::uint64_t id, std::unique_ptr<ClientSocket> socket) {
  auto session = std::make_shared<ClientSession>(std::move(socket), id, loop_, closed_);
  return *sessions_.emplace(id, std::move(session)).first->second;
}

ClientSession* ClientSessions::find(std::uint64_t id) const {
  const auto found = sessions_.find(id);
  return found == sessions_.end() ? nullptr : found->second.get();
}

bool ClientSessions::is_any_flushing() const {
  return std::ranges::any_of(sessions_,
                             [](const auto& kept) { return kept.second->is_flushing(); });
}

std::vector<std::uint64_t> ClientSessions::end_turn() {
  for (const std::uint64_t id : closed_) sessions_.erase(id);
  return std::exchange(closed_, {});
}

}  // namespace holdfast::server
