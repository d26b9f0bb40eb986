#include "load/load.hpp"

#include <stdexcept>

#include "load/zipf.hpp"

namespace holdfast::bench {

namespace {

// With a separate timer for every operation, a high rate would spend more time on timers than on
// requests.
constexpr auto kTick = std::chrono::microseconds(50);
constexpr auto kLastRepliesTimeout = std::chrono::seconds(10);  // after the end of the load

// Random printable characters, which hardly compress.
std::string make_value(Prng& prng, std::size_t bytes) {
  std::string value(bytes, ' ');
  for (char& letter : value) letter = static_cast<char>(' ' + prng.below('~' - ' '));
  return value;
}

Histogram::Time since(Clock::time_point begin, Clock::time_point end) {
  return std::chrono::round<Histogram::Time>(end - begin);
}

}  // namespace

Load::Load(const Options& options) : options_(options), prng_(options.seed) {
  if (options.fill) options_.count = options.keys;
  value_ = make_value(prng_, options.commands.empty() ? options.value_bytes : kTextBytes);
}

std::unique_ptr<Dialogue> Load::make_dialogue() {
#ifdef HOLDFAST_HAS_NGHTTP2
  if (options_.is_etcd) return make_etcd_dialogue(value_, options_.address.to_string());
#else
  if (options_.is_etcd) throw std::runtime_error("--etcd needs a build with libnghttp2");
#endif
  return options_.commands.empty() ? make_resp_dialogue(value_, options_.waits_for_replica)
                                   : make_command_dialogue(options_, value_, prng_);
}

Outcome Load::run() {
  for (std::uint64_t i = 0; i < options_.clients; ++i) {
    clients_.push_back(std::make_unique<Client>(*this, i));
  }
  begin();
  io_.run();
  outcome_.unanswered = requests_ - replies_;
  return outcome_;
}

void Load::begin() {
  begin_ = Clock::now();
  until_ =
      begin_ + std::chrono::round<Clock::duration>(std::chrono::duration<double>(options_.seconds));
  pace_.emplace(begin_, options_.count > 0 ? 0 : options_.rate, options_.clients);
  if (options_.count == 0) wait_for_end();
  if (pace_->is_open()) {
    tick();
  } else {
    for (const auto& client : clients_) client->pump();
  }
}

void Load::tick() {
  if (is_over_) return;
  const Clock::time_point now = Clock::now();
  for (; pace_->due(slot_) <= now; ++slot_) clients_[slot_ % clients_.size()]->pump();
  ticks_.expires_at(std::max(pace_->due(slot_), now + kTick));
  ticks_.async_wait([this](const server::ErrorCode&) { tick(); });
}

void Load::wait_for_end() {
  end_.expires_at(until_);
  end_.async_wait([this](const server::ErrorCode&) {
    is_over_ = true;
    outcome_.seconds = options_.seconds;
    outcome_.offered = pace_->is_open() ? pace_->slots_until(until_) : requests_;
    if (pace_->is_open()) count_unsent();
    end_.expires_after(kLastRepliesTimeout);
    end_.async_wait([this](const server::ErrorCode& error) {
      if (!error) io_.stop();
    });
    end_if_all_is_answered();
  });
}

void Load::count_unsent() {
  for (std::uint64_t client = 0; client < clients_.size(); ++client) {
    for (std::uint64_t number = clients_[client]->requests_sent();; ++number) {
      const auto due = pace_->due(client, number, until_);
      if (!due || *due == until_) break;
      outcome_.times.add(since(*due, until_));
      ++outcome_.unsent;
    }
  }
}

std::optional<Operation> Load::next(std::uint64_t client, std::uint64_t number,
                                    Clock::time_point now) {
  if (is_over_) return std::nullopt;
  if (options_.count > 0 ? requests_ == options_.count : now >= until_) return std::nullopt;
  if (options_.fill) return Operation{.key = requests_++, .due = now};
  const auto due = pace_->due(client, number, now);
  if (!due) return std::nullopt;
  ++requests_;
  return Operation{
      .is_read = prng_.below(100) < options_.read_percent,
      .key = options_.is_zipf ? scrambled_zipf(prng_, options_.keys) : prng_.below(options_.keys),
      .due = *due};
}

std::vector<Answer>& Load::cleared_answers() {
  answers_.clear();
  return answers_;
}

void Load::record(const std::vector<Answer>& answers) {
  const Clock::time_point now = Clock::now();
  for (const Answer& answer : answers) {
    outcome_.times.add(since(answer.operation.due, now));
    if (now < until_ || options_.count > 0) ++outcome_.answered;
    if (answer.is_missing) ++outcome_.misses;
    if (answer.error.empty()) continue;
    if (outcome_.errors++ == 0) outcome_.first_error = answer.error;
  }
  replies_ += answers.size();
  if (options_.count > 0 && replies_ == options_.count) {
    is_over_ = true;
    outcome_.seconds = std::chrono::duration<double>(now - begin_).count();
    outcome_.offered = requests_;
  }
  end_if_all_is_answered();
}

void Load::end_if_all_is_answered() {
  if (is_over_ && replies_ == requests_) io_.stop();
}

}  // namespace holdfast::bench
