#include "node/forwarding/upstream.hpp"

#include "base/patience.hpp"
#include "base/version.hpp"
#include "config/outage_time.hpp"

namespace holdfast::node {
namespace {

constexpr Duration kAttachPause = std::chrono::milliseconds(50);
// After a leader change, the stream to the former leader stays open for outstanding answers. It is
// closed early if that node is silent for kFormerLeaderSilenceMax, or still does not know the new
// leader after kFormerLeaderPatience.
constexpr Duration kFormerLeaderSilenceMax = std::chrono::milliseconds(600);
constexpr Duration kFormerLeaderPatience = std::chrono::seconds(1);

}  // namespace

void Upstream::forward(replica::RequestKey key, const frontend::FarRequest& request,
                       kv::Routing routing) {
  using enum frontend::FarRequest::Kind;
  if (node_.shard_refusal) {
    results_.emplace_back(forwarded::Answer{.reply = *node_.shard_refusal, .key = key});
    node_.has_work = true;
    return;
  }
  if (request.kind == kLog || request.may_write) routing.source = kv::Routing::Source{self()};
  if (request.kind != kLog && request.kind != kRead) waiting_.insert(key.client);
  const std::uint64_t id = requests_.add(node_.now(), key, request.may_write, routing.source);
  send(forwarded::Request{id, key.client, key.request, request, routing.encoded()});
}

void Upstream::end_wait(std::uint64_t client) {
  if (waiting_.erase(client) > 0) send(forwarded::EndWait{client});
}

bool Upstream::receive(NodeId from, forwarded::Results&& results) {
  if (from != host_ || results.stream != stream_) return false;
  if (state_ != State::kLeaving) state_ = State::kOpen;
  refusals_ = std::max(refusals_, results.refusals);
  const Instant now = node_.now();
  bool has_written = false;
  for (forwarded::Result& result : results.all) {
    untold_bytes_ += forwarded::bytes_of(result);
    if (const auto* message = std::get_if<forwarded::Published>(&result)) received_ = message->at;
    if (const auto* progress = std::get_if<forwarded::Progress>(&result)) received_ = progress->at;
    if (auto* answer = std::get_if<forwarded::Answer>(&result)) {
      has_written |= requests_.receive(now, std::move(*answer));
    } else {
      results_.push_back(std::move(result));
    }
  }
  requests_.note_epoch(results.epoch);
  return has_written;
}

void Upstream::interrupted(NodeId from, forwarded::Interrupted message) {
  if (from != host_ || message.stream != stream_) return;
  outage_until_ = node_.now();
  requests_.end_epoch();
  node_.has_work = true;
}

bool Upstream::had_outage_since(Instant since) const {
  return outage_until_ > since ||
         node_.now() - in_touch_at_ > config::far_outage_time(node_.options);
}

void Upstream::watch_for_outage(Instant now) {
  if (now - in_touch_at_ > config::far_outage_time(node_.options)) outage_until_ = now;
  if (!is_ready(false)) return;
  in_touch_at_ = now - std::max(channels_.silence(host_), channels_.stuck_for(host_));
}

void Upstream::dropped(NodeId from, std::optional<std::uint64_t> stream) {
  if (from != host_ || stream.value_or(stream_) != stream_) return;
  close();
  due_ = node_.now() + kAttachPause;
}

void Upstream::close() {
  requests_.stream_ended();
  if (state_ != State::kAttaching) results_.emplace_back(forwarded::Gap::kStreamEnded);
  state_ = State::kClosed;
  host_ = {};
  due_ = {};
  untold_bytes_ = 0;
  waiting_.clear();
  node_.has_work = true;
}

NodeId Upstream::choose_host(Instant now, const ShardLinks& links, bool is_wanted) {
  const NodeId contact = is_wanted ? links.contact_of(shard_) : NodeId();
  const bool is_other_shard =
      contact && std::exchange(history_, links.history_of(shard_)) != links.history_of(shard_);
  if (host_ && (is_other_shard || must_leave(now, links, contact, is_wanted))) {
    send(forwarded::Detach{stream_});
    close();
  }
  if (is_other_shard) {
    requests_.forget_epoch();
    refusals_ = 0;
    if (std::exchange(received_, {}).entry) results_.emplace_back(forwarded::Gap::kMessagesMissed);
  }
  if (host_ || !contact || now < due_) return {};
  // Under older rules, a host of 0.7.0 would not record which writes it has executed.
  return are_served(links.report_of(contact)->standing.rules) ? contact : NodeId();
}

// Whether to end the stream, for example because the host is silent or another node now leads.
// Silence is measured on the channel and not by ShardReports, because a node that is busy with a
// long command sends no reports, but still sends keep-alives.
bool Upstream::must_leave(Instant now, const ShardLinks& links, NodeId contact, bool is_wanted) {
  const Duration silence = channels_.silence(host_);
  const bool is_silent = silence > config::down_after(node_.options);
  if (std::max(silence, channels_.stuck_for(host_)) >
      std::max(node_.options.replica.request_timeout, stretched(kFormerLeaderPatience)))
    return true;
  const ShardReport* own = links.report_of(host_);
  const ShardReport* other = contact == host_ ? nullptr : links.report_of(contact);
  const bool is_cut_off = own != nullptr && own->standing.is_cut_off;
  const bool has_better = other != nullptr && (other->standing.leads || is_silent || is_cut_off);
  if (is_wanted && !has_better) {
    if (state_ != State::kAttaching) state_ = is_silent ? State::kSilent : State::kOpen;
    return false;
  }
  if (requests_.is_idle() || silence > stretched(kFormerLeaderSilenceMax)) return true;
  if (std::exchange(state_, State::kLeaving) != State::kLeaving)
    due_ = now + stretched(kFormerLeaderPatience);
  return now >= due_ && (own == nullptr || own->standing.leader != node_in_shard(contact));
}

void Upstream::attach(NodeId host, forwarded::Attach message) {
  host_ = host;
  state_ = State::kAttaching;
  message.stream = ++stream_;
  message.received = received_;
  send(message);
}

void Upstream::end_turn(Instant now, ShardResults& clients) {
  watch_for_outage(now);
  if (const std::uint64_t id = host_ ? requests_.take_opening(now) : 0) {
    const std::string node = std::to_string(self().value());
    const std::string command =
        kv::encoded_command(std::array<std::string_view, 2>{kv::kOpenForwarding, node});
    send(forwarded::Request{.id = id, .how = {frontend::FarRequest::Kind::kLog, command, true}});
  }
  requests_.give_up(now - node_.options.replica.request_timeout);
  clients.deliver(now, shard_, results_);
  if (results_.empty() && untold_bytes_ >= forwarded::kWindowBytes / 4)
    send(forwarded::ResultsTaken{std::exchange(untold_bytes_, 0)});
}

}  // namespace holdfast::node
