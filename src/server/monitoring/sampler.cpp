#include "server/monitoring/sampler.hpp"

#include <algorithm>
#include <utility>

#include "base/patience.hpp"
#include "node/node.hpp"

namespace holdfast::server {

namespace {

constexpr Duration kSamplePause = std::chrono::milliseconds(25);
// Even without HTTP requests, a sample is taken this often. These samples fill the status history,
// and reveal a node that hangs.
constexpr Duration kIdleSamplePause = std::chrono::seconds(1);
// The maximum wait for a sample. It is below the default timeout of a Kubernetes probe, one second.
constexpr Duration kSampleWaitMax = std::chrono::milliseconds(500);

// The HTTP port shows its samples without a login, so they must not name a key. The examples of
// requests that span slots do, also those that other members have reported.
node::Sample without_keys(node::Sample sample) {
  for (health::Member& member : sample.view.members) {
    if (!member.facts) continue;
    member.facts->spans.examples.clear();
    member.facts->spans.splittable_examples.clear();
  }
  return sample;
}

}  // namespace

Sampler::Sampler(asio::io_context& io, Mailbox& mailbox) : io_(io), mailbox_(mailbox), timer_(io) {
  asio::post(io_, [this] { step(); });
}

void Sampler::refresh(std::function<void()> then) {
  if (mailbox_.open_since() == Instant::max() || busy_for() >= stretched(kSampleWaitMax))
    return then();
  waiters_.push_back({now(), std::move(then)});
  step();
}

const node::Sample* Sampler::newest() const {
  return sample_ && sampled_at_ >= mailbox_.open_since() ? &*sample_ : nullptr;
}

Duration Sampler::busy_for() const {
  const Instant since = std::max(asked_at_, mailbox_.open_since());
  const Instant time = now();
  return is_asking_ && time > since ? time - since : Duration();
}

void Sampler::step() {
  while (!waiters_.empty() && (waiters_.front().since <= sampled_at_ ||
                               waiters_.front().since + stretched(kSampleWaitMax) <= now())) {
    waiters_.front().then();
    waiters_.pop_front();
  }
  const Instant ask_at = asked_at_ + (waiters_.empty() ? kIdleSamplePause : kSamplePause);
  if (!is_asking_ && now() >= ask_at) ask();
  Instant next = is_asking_ ? now() + kIdleSamplePause : ask_at;
  if (!waiters_.empty()) next = std::min(next, waiters_.front().since + stretched(kSampleWaitMax));
  timer_.expires_after(next - now());
  timer_.async_wait([this](const ErrorCode& cancelled) {
    if (!cancelled) step();
  });
}

void Sampler::ask() {
  is_asking_ = true;
  asked_at_ = now();
  mailbox_.post([this](node::Node& node) {
    const Instant time = now();
    asio::post(io_, [this, time, sample = node.sample()]() mutable {
      is_asking_ = false;
      sample_ = without_keys(std::move(sample));
      sampled_at_ = time;
      const auto unix_time = std::chrono::system_clock::now().time_since_epoch();
      history_.add(time, static_cast<std::uint64_t>(unix_time / std::chrono::milliseconds(1)),
                   *sample_);
      step();
    });
  });
}

}  // namespace holdfast::server
