#include "server/net/client_sockets.hpp"

#include <algorithm>
#include <utility>

namespace holdfast::server {

namespace {

constexpr auto kLingerTime = std::chrono::seconds(1);
// How many connections above the node's limit are accepted to send them an error reply: this many,
// but no more than a quarter of the limit, which is low if the process may open few files.
constexpr std::size_t kRefusedMax = 128;

}  // namespace

ClientSession::ClientSession(Channel channel, std::uint64_t id, Poller& poller,
                             std::vector<std::uint64_t>& closed)
    : socket_(std::move(channel)), id_(id), poller_(poller), closed_(closed) {}

void ClientSession::start(node::Client* client) {
  client_ = client;
  if (state_ != State::kOpen) return;
  watch();
  if (client_ != nullptr && socket_.has_unread()) read();
}

void ClientSession::ready(bool is_broken) {
  switch (*watched_) {
    case Poller::Interest::kInput:
      return state_ == State::kOpen ? read() : discard_input();
    case Poller::Interest::kOutput:
      return continue_sending();
    case Poller::Interest::kBoth:
      continue_sending();
      if (is_reading_) read();
      return;
    case Poller::Interest::kNothing:
      // Without an error, this event is from before watch() was called with kNothing.
      if (is_broken) fail();
  }
}

void ClientSession::continue_sending() {
  if (!write()) return;
  watch();
  if (client_ != nullptr) client_->sent(now());
}

void ClientSession::read() {
  if (state_ != State::kOpen) return;
  const auto bytes = socket_.read();
  if (bytes) {
    client_->received(now(), *bytes);
    if (socket_.has_unread()) read();
    return;
  }
  switch (bytes.error()) {
    case ClientSocket::Error::kWouldBlock:
      return;
    case ClientSocket::Error::kEnded:
      return client_->ended();
    case ClientSocket::Error::kBroken:
      return fail();
  }
}

bool ClientSession::send(std::string bytes) {
  unsent_ = std::move(bytes);
  sent_ = 0;
  if (write()) return true;
  watch();
  return false;
}

// Returns whether everything was sent.
bool ClientSession::write() {
  while (sent_ < unsent_.size()) {
    const auto size = socket_.write(std::string_view(unsent_).substr(sent_));
    if (!size) {
      if (size.error() != ClientSocket::Error::kWouldBlock) fail();
      return false;
    }
    sent_ += *size;
  }
  std::string().swap(unsent_);  // it may be large
  return true;
}

void ClientSession::set_reading(bool reads) {
  is_reading_ = reads;
  watch();
}

void ClientSession::watch() {
  if (state_ == State::kClosed) return;
  Poller::Interest interest = is_reading_ ? Poller::Interest::kInput : Poller::Interest::kNothing;
  if (!unsent_.empty())
    interest = is_reading_ ? Poller::Interest::kBoth : Poller::Interest::kOutput;
  if (watched_ == interest) return;
  if (!poller_.watch(socket_.fd(), id_, interest, !watched_)) return fail();
  watched_ = interest;
}

void ClientSession::end() {
  client_ = nullptr;
  if (state_ != State::kOpen || !socket_.end_output()) return abort();
  state_ = State::kLingering;
  linger_timer_.emplace(poller_.executor(), kLingerTime);
  linger_timer_->async_wait([weak = weak_from_this()](const ErrorCode& cancelled) {
    const auto self = weak.lock();
    if (self && !cancelled) self->abort();
  });
  set_reading(true);
}

void ClientSession::discard_input() {
  const auto bytes = socket_.read();
  if (!bytes && bytes.error() != ClientSocket::Error::kWouldBlock) abort();
}

void ClientSession::abort() {
  client_ = nullptr;
  if (std::exchange(state_, State::kClosed) == State::kClosed) return;
  linger_timer_.reset();
  socket_.close();
  closed_.push_back(id_);
}

void ClientSession::fail() {
  node::Client* client = client_;
  abort();
  if (client != nullptr) client->closed();
}

ClientSockets::ClientSockets(asio::io_context& io, tcp::acceptor acceptor,
                             std::optional<Security> security, const node::Options& options,
                             Accept accept)
    : poller_(io.get_executor(), *this),
      transport_(io, std::move(acceptor), "a client", std::move(security),
                 [this](Channel channel) { accepted(std::move(channel)); }),
      options_(options),
      accept_(std::move(accept)) {}

void ClientSockets::accepted(Channel channel) {
  const std::size_t clients_max = options_.max_clients;
  if (sessions_.size() >= clients_max + std::min(kRefusedMax, clients_max / 4 + 1)) return;
  set_keepalive(channel.socket, options_.keepalive_time);
  const std::uint64_t id = ++last_id_;
  const auto session = std::make_shared<ClientSession>(std::move(channel), id, poller_, closed_);
  sessions_.emplace(id, session);
  session->start(accept_(*session));
}

void ClientSockets::ready(std::uint64_t id, bool is_broken) {
  if (const auto found = sessions_.find(id); found != sessions_.end()) {
    found->second->ready(is_broken);
  }
}

void ClientSockets::end_turn() {
  for (const std::uint64_t id : std::exchange(closed_, {})) sessions_.erase(id);
  poller_.end_turn();
}

}  // namespace holdfast::server
