#include "frontend/compat/relay_line.hpp"

#include <utility>

#include "base/planted.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {

namespace {

RelayedReply outcome_in(const resp::Value& value) {
  if (const auto* error = std::get_if<resp::Value::Error>(&value.value))
    return {kv::Reply::error(error->text)};
  const auto* bulk = std::get_if<resp::Value::Bulk>(&value.value);
  auto decoded = bulk == nullptr ? std::nullopt : RelayedReply::decode(bulk->bytes);
  if (decoded) return std::move(*decoded);
  return {kv::Reply::error(resp::ErrorCode::kUnknownOutcome, {"a shard's reply can't be read"})};
}

}  // namespace

// A guest with a mirror stays at its node, which passes writes on to the leader. Any other follows
// the leader, as soon as no request could overtake an earlier one.
bool RelayLine::prepare() {
  const bool stays = c_.client.tracking.is_on || mirror::is_needed(c_);
  const bool must_leave = tunnel_ != 0 && !stays && !tunnels().is_direct(tunnel_);
  if (must_leave && is_idle()) {
    tunnels().close(tunnel_);
    forget_tunnel();
  }
  if (tunnel_ == 0) {
    tunnel_ = tunnels().open(c_.client.id, shard_);
    parser_ = resp::ReplyParser({.bulk_bytes_max = UINT32_MAX, .line_bytes_max = UINT32_MAX});
    send_mirror(mirror::of_all(c_, shard_));
    if (tunnel_ != 0 && mirror_commands_ == 0) has_gap_ = false;
    if (tunnel_ == 0 && mirror::is_needed(c_)) has_gap_ = true;
  }
  const bool is_ready = tunnel_ != 0 && (!must_leave || is_idle());
  down_since_ = is_ready ? std::nullopt : std::optional(down_since_.value_or(c_.now));
  return is_ready;
}

void RelayLine::forget_tunnel() {
  tunnel_ = 0;
  static_cast<void>(std::exchange(parser_, resp::ReplyParser()));  // frees half a reply
  unconfirmed_bytes_ = mirror_commands_ = 0;
}

void RelayLine::send(ForwardedRequest forwarded, std::uint64_t slots) {
  ClientState& client = c_.client;
  if (forwarded.may_write && shard_ != c_.services.machine.shards().own)
    client.note_write_at(shard_);
  const bool is_cached =
      client.tracking.is_on && c_.out.replies.purpose_of(forwarded.request).cached_keys.has_value();
  const RelayedRequest request{.command = forwarded.command,
                               .max_stale = c_.pending_watches == 0 ? client.max_stale : Duration(),
                               .waited = c_.now - forwarded.since,
                               .slots = slots,
                               .is_no_touch = client.is_no_touch,
                               .is_cached = is_cached};
  tunnels().send(tunnel_, request.encoded());
  under_way_.push_back(std::move(forwarded));
}

void RelayLine::send_mirror(const mirror::Commands& commands) {
  if (tunnel_ == 0) return;
  for (const std::string& command : commands) {
    tunnels().send(tunnel_, RelayedRequest{command}.encoded());
    under_way_.emplace_back();
    ++mirror_commands_;
  }
}

void RelayLine::receive(std::string_view bytes) {
  parser_.feed(bytes);
  unconfirmed_bytes_ += bytes.size();
}

std::optional<RelayLine::Answer> RelayLine::next_answer() {
  while (parser_.next() == resp::ReplyParser::Event::kReply) {
    const resp::Value value = parser_.take();
    if (const auto* push = std::get_if<resp::Value::Push>(&value.value)) {
      mirror::deliver(c_, *push);
    } else if (!is_idle()) {
      ForwardedRequest forwarded = std::move(under_way_.front());
      under_way_.pop_front();
      if (forwarded.request != 0) return Answer{std::move(forwarded), outcome_in(value)};
      if (--mirror_commands_ == 0 && std::exchange(has_gap_, false)) mirror::note_gap(c_, shard_);
    }
  }
  parser_.feed({});  // frees the buffer of a large reply
  return std::nullopt;
}

std::vector<RelayLine::Answer> RelayLine::end(TunnelEvent::Kind how) {
  const std::string doubt = "the connection to shard " + std::to_string(shard_.value()) +
                            " broke; the command may have been executed, or may still be";
  std::vector<Answer> answers;
  for (ForwardedRequest& forwarded : std::exchange(under_way_, {})) {
    if (forwarded.request == 0) continue;
    const bool is_safe = how == TunnelEvent::Kind::kEnded || !forwarded.may_write ||
                         planted(Bug::kRelayRepeatsWrite);
    answers.push_back({std::move(forwarded),
                       {kv::Reply::error(resp::ErrorCode::kUnknownOutcome, {doubt}), is_safe}});
  }
  forget_tunnel();
  has_gap_ = mirror::is_needed(c_);
  if (!planted(Bug::kRelayHidesGap)) mirror::note_gap(c_, shard_);
  return answers;
}

// The replies that pile up may all wait for the next one of this line.
void RelayLine::confirm(bool is_urgent) {
  if (unconfirmed_bytes_ < Tunnels::kWindowBytes / 2) return;
  const ReplyQueue& replies = c_.out.replies;
  const bool is_awaited =
      !is_idle() && under_way_.front().request <= replies.next_number() - replies.size();
  const bool has_room = c_.out.bytes.size() < c_.output_bytes_max() &&
                        (is_awaited || replies.reply_bytes() < c_.settings.output_bytes_pause);
  if (has_room || is_urgent) tunnels().confirm(tunnel_, std::exchange(unconfirmed_bytes_, 0));
}

}  // namespace holdfast::frontend
