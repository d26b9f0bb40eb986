#include "server/net/client_sockets.hpp"

#include <algorithm>
#include <utility>

namespace holdfast::server {

namespace {

// How many connections above the node's limit are accepted to send them an error reply: this many,
// but no more than a quarter of the limit, which is low if the process may open few files.
constexpr std::size_t kRefusedMax = 128;
// A busy node has few turns in a second, and a pool of connections must not wait for one each.
constexpr int kAcceptedInTurn = 128;

class DirectEvents final : public ClientSession::Events {
 public:
  explicit DirectEvents(node::Client& client) : client_(client) {}

  void received(std::string_view bytes) override { client_.received(now(), bytes); }
  void hung_up() override { client_.hung_up(now()); }
  void ended() override { client_.ended(); }
  void sent() override { client_.sent(now()); }
  void closed() override { client_.closed(); }

 private:
  node::Client& client_;
};

std::unique_ptr<ClientSession::Events> events_for(node::Client* client) {
  return client == nullptr ? nullptr : std::make_unique<DirectEvents>(*client);
}

std::optional<Security> diverting_to(BusyResponder* responder, std::optional<Security> security) {
  if (security && responder != nullptr)
    security->divert = std::bind_front(&BusyResponder::try_take, responder);
  return security;
}

}  // namespace

ClientSockets::ClientSockets(EventLoop& loop, tcp::acceptor acceptor,
                             std::optional<Security> security, const node::Options& options,
                             IoThreads* threads, Arrivals* arrivals, const health::AskBusy& busy,
                             Accept accept)
    : sessions_(loop),
      threads_(threads),
      arrivals_(arrivals),
      responder_(busy ? std::make_unique<BusyResponder>(loop.executor(),
                                                        security ? nullptr : &acceptor, busy,
                                                        [this](Channel channel) {
                                                          accepted(std::move(channel));
                                                          tell_room();
                                                        })
                      : nullptr),
      transport_(
          loop.executor(), std::move(acceptor), "a client",
          diverting_to(responder_.get(), std::move(security)),
          [this](Channel channel) { accepted(std::move(channel)); }, kAcceptedInTurn),
      options_(options),
      accept_(std::move(accept)) {}

void ClientSockets::start() {
  tell_room();
  transport_.start();
  Listener* listener = transport_.plain_listener();
  if (listener == nullptr || arrivals_ == nullptr) return;
  listener_watch_.emplace(*arrivals_, listener->fd(), Arrivals::Watch::Of::kListener,
                          [listener] { listener->accept_all(); });
}

void ClientSockets::stop_accepting() {
  if (responder_) responder_->stop_accepting();
  transport_.stop_accepting();
}

void ClientSockets::end_turn() {
  sessions_.end_turn();
  tell_room();
}

void ClientSockets::tell_room() {
  if (responder_) responder_->set_room(room());
}

std::size_t ClientSockets::room() const {
  const std::size_t clients_max = options_.max_clients;
  const std::size_t open = threads_ != nullptr ? threads_->sockets() : sessions_.size();
  return std::max(open, clients_max + std::min(kRefusedMax, clients_max / 4 + 1)) - open;
}

void ClientSockets::accepted(Channel channel) {
  if (room() == 0) return;
  set_keepalive(channel.socket, options_.keepalive_time);
  auto socket = std::make_unique<ClientSocket>(std::move(channel));
  const auto accept = [this, address = socket->address(), name = socket->certificate_name()](
                          node::ClientStream& stream) { return accept_(address, stream, name); };
  if (threads_ != nullptr) {
    return threads_->add(std::move(socket),
                         [&](node::ClientStream& stream) { return events_for(accept(stream)); });
  }
  ClientSession& session = sessions_.add(++last_id_, std::move(socket));
  session.start(events_for(accept(session)), arrivals_);
}

}  // namespace holdfast::server
