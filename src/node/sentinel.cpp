#include "node/sentinel.hpp"

#include "base/check.hpp"

namespace holdfast::node {

namespace {

// The sentinel port may be open to anybody, so its clients get tight memory limits.
constexpr std::size_t kSentinelWordBytesMax = 4 << 10;
constexpr std::size_t kSentinelCommandBytesMax = 64 << 10;
constexpr std::int64_t kSentinelClientsBytesMax = 16 << 20;

// After a leader's death, events for ioredis clients are delayed by this time, to avoid a race:
// 1. The master dies, and ioredis asks a sentinel for the new one.
// 2. +switch-master arrives during that query.
// 3. ioredis closes the client for good.
// The delayed events go only to connections that already existed when the events occurred.
constexpr Duration kIoredisReconnectTime = std::chrono::seconds(2);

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

// Publishes nothing during an election. Elections are short, so clients only learn the result.
void Sentinel::publish_changes(Instant now) {
  if (node_.link == frontend::Link::kElecting) return;
  frontend::SentinelView view = frontend::view_as_sentinel(services_);
  if (!view.has_master) view.leader = published_.leader;
  if (!events_between(published_, view, settings_.sentinel_name).empty()) {
    plan_announcements(now, view);
    announce_what_is_due(now);
  }
  published_ = std::move(view);
}

void Sentinel::plan_announcements(Instant now, const frontend::SentinelView& view) {
  const auto* former = view.find(published_.leader);
  if (view.leader != published_.leader && former != nullptr && !former->state.is_up) {
    ioredis_waits_until_ = now + kIoredisReconnectTime;
  }
  // Group the clients by due time and by the host that they connected to, because the announced
  // addresses depend on that host; see SentinelView::seen_at().
  std::map<std::pair<Instant, std::string>, std::set<std::uint64_t>> audiences;
  clients_.for_each([&](const frontend::ClientState& client, const auto& /*load*/) {
    const bool waits = now < ioredis_waits_until_ && client.lib_name.starts_with("ioredis");
    audiences[{waits ? ioredis_waits_until_ : now, client.local_host()}].insert(client.id);
  });
  for (auto& [audience, clients] : audiences) {
    const auto& [due, host] = audience;
    auto events =
        events_between(published_.seen_at(host), view.seen_at(host), settings_.sentinel_name);
    announcements_.emplace(due, Announcement{std::move(events), std::move(clients)});
  }
}

void Sentinel::announce_what_is_due(Instant now) {
  while (!announcements_.empty() && announcements_.begin()->first <= now) {
    Announcement next = std::move(announcements_.extract(announcements_.begin()).mapped());
    for (auto& [channel, text] : next.events) {
      clients_.publish(now, {.channel = std::move(channel), .text = std::move(text)},
                       &next.clients);
    }
  }
}

void Sentinel::end_turn(Instant now) {
  announce_what_is_due(now);
  for (const std::uint64_t client : shared_.login_delays.take_ready(now)) {
    clients_.tell(now, client, &frontend::Connection::wake<frontend::LoginDelayGate>);
  }
  clients_.flush(now);
  // Subscriber counts of the sentinel port are not replicated, so discard their changes.
  shared_.subscriptions.take_changes();
}

Instant Sentinel::next_deadline() const {
  if (clients_.has_work()) return {};
  const Instant next = std::min(clients_.next_deadline(), shared_.login_delays.next_deadline());
  return announcements_.empty() ? next : std::min(next, announcements_.begin()->first);
}

}  // namespace holdfast::node
