#include "toolsim/writer.hpp"

#include <utility>

namespace holdfast::sim {

using namespace std::chrono_literals;

// The deadline is long enough for the Clerk to learn the outcome of every write.
Writer::Writer(World& world, Commands commands)
    : world_(world),
      commands_(std::move(commands)),
      rng_(world.rng().fork()),
      driver_(world.cluster(), World::kClientsMax,
              {.deadline = 10min, .try_timeout = 1s, .seed = rng_.seed() | 1}),
      timers_(world.events()) {
  write();
}

void Writer::write() {
  if (is_stopped_) return;
  if (writes_.size() == acknowledged_) writes_.push_back({.begun = world_.now()});
  const auto done = [this](const client::ClerkResult& result) {
    if (!result && result.error().kind != client::ClerkError::Kind::kRefused)
      throw World::Violation("a client beside the tool has failed: " + result.error().text);
    if (result) writes_[acknowledged_++].acknowledged = world_.now();
    const Duration pause = rng_.chance(0.03) ? 1500ms : 150ms;
    timers_.after(rng_.mostly_low(1ms, pause) * (world_.has_faults() ? 2 : 4), [this] { write(); });
  };
  driver_.start(client::ClerkCore::Kind::kWrite, commands_(acknowledged_ + 1), done);
}

void Writer::stop() {
  is_stopped_ = true;
  world_.await([&] { return driver_.is_idle(); }, "a client beside the tool got no answer");
}

}  // namespace holdfast::sim
