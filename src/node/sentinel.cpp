#include "node/sentinel.hpp"

#include "base/check.hpp"

namespace holdfast::node {

namespace {

// Anybody may be able to connect, so a client gets little memory.
constexpr std::size_t kSentinelWordBytesMax = 4 << 10;
constexpr std::size_t kSentinelCommandBytesMax = 64 << 10;
constexpr std::int64_t kSentinelClientsBytesMax = 16 << 20;

frontend::Settings sentinel_settings(const Options& options) {
  frontend::Settings settings = make_settings(options);
  settings.password = options.sentinel_password;
  settings.key_bytes_max = settings.value_bytes_max = kSentinelWordBytesMax;
  settings.command_bytes_max = settings.pending_bytes_max = kSentinelCommandBytesMax;
  settings.maxmemory_clients = kSentinelClientsBytesMax;
  settings.output_bytes_pause = kSentinelCommandBytesMax;
  return settings;
}

}  // namespace

Sentinel::Sentinel(Context& node, const frontend::DataPort& data, PeerQuestions& questions)
    : node_(node),
      questions_(questions),
      data_(data),
      settings_(sentinel_settings(node.options)),
      services_{.machine = no_data_,
                .shared = shared_,
                .replica = *this,
                .cluster = data.services.cluster,
                .process = data.services.process,
                .clients = clients_,
                .audit = data.services.audit,
                .data = &data_} {}

void Sentinel::options_changed() {
  settings_ = sentinel_settings(node_.options);
}

void Sentinel::submit(replica::RequestKey key, const frontend::Request& request) {
  const auto* question = std::get_if<frontend::AskPeers>(&request);
  CHECK_MSG(question != nullptr, "a command of the sentinel port has asked for data");
  questions_.ask(clients_, key, *question);
}

// An election is over within moments, so only its result is published.
void Sentinel::publish_changes(Instant now) {
  if (node_.link == frontend::Link::kElecting) return;
  frontend::SentinelView view = frontend::view_as_sentinel(services_);
  if (!view.has_master) view.leader = published_.leader;
  const std::string& name = settings_.sentinel_name;
  std::set<std::string> hosts;  // see SentinelView::seen_at()
  if (!events_between(published_, view, name).empty()) {
    clients_.for_each([&](const frontend::ClientState& client, const auto& /*load*/) {
      hosts.insert(client.local_host());
    });
  }
  for (const std::string& host : hosts) {
    for (auto& [channel, text] :
         events_between(published_.seen_at(host), view.seen_at(host), name)) {
      clients_.publish(now, {.channel = std::move(channel), .text = std::move(text)}, &host);
    }
  }
  published_ = std::move(view);
}

void Sentinel::end_turn(Instant now) {
  for (const std::uint64_t client : shared_.login_delays.take_ready(now)) {
    clients_.end_login_delay(now, client);
  }
  clients_.flush(now);
  shared_.subscriptions.take_changes();  // no other node counts these subscribers
}

Instant Sentinel::next_deadline() const {
  if (clients_.has_work()) return {};
  return std::min(clients_.next_deadline(), shared_.login_delays.next_deadline());
}

}  // namespace holdfast::node
