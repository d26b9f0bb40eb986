#include "sim/queue_client.hpp"

#include <utility>

namespace holdfast::sim {

namespace {

using std::chrono::milliseconds;

constexpr Duration kPatienceMin = milliseconds(100);
constexpr Duration kPatienceMax = std::chrono::seconds(4);
constexpr Duration kPauseMax = milliseconds(50);
constexpr const char* kPushScript = "return redis.call('rpush', KEYS[1], ARGV[1])";

}  // namespace

void Jobs::took(const std::string& job) {
  if (!taken_.insert(job).second) taken_twice_ = job;
}

void Jobs::check(const std::vector<std::string>& left, bool may_be_doubled) const {
  if (taken_twice_ && !may_be_doubled)
    throw Monitor::Violation("two clients got the job " + *taken_twice_);
  std::set<std::string> found = taken_;
  for (const std::string& job : left) {
    if (!found.insert(job).second && !may_be_doubled) {
      throw Monitor::Violation("the job " + job + " is in the queue again, or twice");
    }
  }
  for (const std::string& job : found) {
    if (!put_.contains(job) && !maybe_put_.contains(job)) {
      throw Monitor::Violation("nobody has put the job " + job + " into the queue");
    }
  }
  std::size_t missing = 0;
  std::string last;
  for (const std::string& job : put_) {
    if (found.contains(job)) continue;
    ++missing;
    last = job;
  }
  if (missing > maybe_taken_) throw Monitor::Violation("the job " + last + " is lost");
}

QueueClient::QueueClient(World& world, Recorder& recorder, Jobs& jobs, std::uint64_t client,
                         Role role, bool exactly_once, Rng rng)
    : world_(world),
      recorder_(recorder),
      jobs_(jobs),
      client_(client),
      role_(role),
      exactly_once_(exactly_once),
      rng_(rng) {}

void QueueClient::after(Duration time, void (QueueClient::*next)()) {
  timers_.cancel();
  timers_.after(time, [this, next] { (this->*next)(); });
}

void QueueClient::begin() {
  if (stopped_) return;
  ++request_;
  may_be_executed_ = false;
  if (role_ == Role::kWorker) {
    command_ = {"BLPOP", key(exactly_once_), "0.5"};
  } else {
    const std::string job = std::to_string(client_) + "." + std::to_string(++jobs_made_);
    command_ = {"RPUSH", key(exactly_once_), job};
  }
  if (exactly_once_) {
    operation_ = recorder_.began(
        role_ == Role::kWorker
            ? lincheck::collection(client_, "lpop", {command_[1]}, {}, 0)
            : lincheck::collection(client_, "rpush", {command_[1]}, {command_[2]}, 0));
  }
  send();
}

void QueueClient::send() {
  // Workers try early for a script, too, but they can't tell how many jobs it adds.
  const bool is_script = role_ == Role::kProducer && jobs_made_ % 3 == 0;
  std::vector<std::string> words = command_;
  if (is_script) words = {"EVAL", kPushScript, "1", command_[1], command_[2]};
  if (exactly_once_ && !session_) {
    words = {"SESSION", "OPEN"};
  } else if (exactly_once_) {
    const std::string request = std::to_string(request_);
    words.insert(words.begin(), {"ONCE", std::to_string(*session_), request, "ACK", request});
  }
  after(rng_.between(kPatienceMin, kPatienceMax), &QueueClient::time_out);
  const Endpoint to = world_.any_node(rng_);
  call_.emplace(*to.cluster, to.node, std::move(words),
                [this](std::optional<resp::Value> reply) { answered(std::move(reply)); });
}

void QueueClient::answered(std::optional<resp::Value> reply) {
  call_.reset();
  const Duration pause = rng_.between(Duration(0), kPauseMax);
  const std::string* error = reply ? error_text(*reply) : nullptr;
  if (exactly_once_ && !session_) {
    const auto* session = reply ? std::get_if<std::int64_t>(&reply->value) : nullptr;
    if (session != nullptr) session_ = *session;
    return after(pause, &QueueClient::send);
  }
  const bool is_unknown = !reply || (error != nullptr && is_unknown_error(*error));
  may_be_executed_ |= is_unknown;
  const bool got_nothing = reply && std::holds_alternative<resp::Value::Null>(reply->value);
  const bool is_temporary = error != nullptr && is_temporary_error(*error);
  const bool repeats = is_unknown ? exactly_once_ : is_temporary || (got_nothing && !stopped_);
  if (repeats) return after(pause, &QueueClient::send);
  const bool has_outcome = !is_unknown && error == nullptr && !got_nothing;
  if (has_outcome) {
    settle(*reply);
  } else if (may_be_executed_) {
    settle_unknown();
  } else if (exactly_once_) {
    recorder_.refused(operation_, error == nullptr ? "there was no job" : *error);
  }
  if (error != nullptr) session_.reset();  // it may have been dropped
  command_.clear();
  after(pause, &QueueClient::begin);
}

void QueueClient::settle(const resp::Value& reply) {
  const bool puts = role_ == Role::kProducer;
  const resp::Value& result = puts ? reply : std::get<resp::Value::Array>(reply.value).items.at(1);
  puts ? jobs_.put(command_.back()) : jobs_.took(std::get<resp::Value::Bulk>(result.value).bytes);
  if (exactly_once_) recorder_.answered(operation_, result);
}

void QueueClient::settle_unknown() {
  role_ == Role::kProducer ? jobs_.maybe_put(command_.back()) : jobs_.maybe_took();
  if (exactly_once_) recorder_.lost(operation_);
}

}  // namespace holdfast::sim
