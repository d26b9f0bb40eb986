#include "sim/backlog_client.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>
#include <utility>

#include "sim/recorder.hpp"

namespace holdfast::sim {
namespace {

using JobTexts = std::vector<std::string>;

constexpr std::size_t kJobsMax = 250;
constexpr std::size_t kJobsAtOnce = 20;
// Each job is a pair of arguments: its id, and its text.
constexpr const char* kPushJobsScript = R"(
  redis.pcall('xgroup', 'create', KEYS[2], 'group', 0, 'mkstream')
  for i = 1, #ARGV, 2 do
    redis.call('rpush', KEYS[1], ARGV[i + 1])
    redis.call('xadd', KEYS[2], ARGV[i], 'job', ARGV[i + 1])
  end
  return redis.call('llen', KEYS[1]))";
constexpr const char* kPopJobsScript = R"(
  local jobs = {}
  for i = 1, ARGV[1] do jobs[i] = redis.call('lpop', KEYS[1]) end
  return jobs)";

std::string text_of_job(std::uint64_t job) {
  return std::to_string(job) + std::string(job * 7 % 30, 'j');
}

JobTexts as_elements(std::span<const std::uint64_t> jobs) {
  JobTexts texts;
  for (const std::uint64_t job : jobs) texts.push_back(text_of_job(job));
  return texts;
}

JobTexts as_entries(std::span<const std::uint64_t> jobs, JobTexts texts = {}) {
  for (const std::uint64_t job : jobs)
    texts.insert(texts.end(), {std::to_string(job) + "-0", "job", text_of_job(job)});
  return texts;
}

void flatten(const resp::Value& value, JobTexts& texts) {
  if (const auto* array = std::get_if<resp::Value::Array>(&value.value)) {
    for (const resp::Value& item : array->items) flatten(item, texts);
  } else if (const auto* bulk = std::get_if<resp::Value::Bulk>(&value.value)) {
    texts.push_back(bulk->bytes);
  } else if (const auto* number = std::get_if<std::int64_t>(&value.value)) {
    texts.push_back(std::to_string(*number));
  }
}

// Returns up to `count` jobs from the index `first` on.
std::span<const std::uint64_t> some_of(std::span<const std::uint64_t> jobs, std::size_t first,
                                       std::size_t count) {
  return jobs.subspan(first, std::min(count, jobs.size() - first));
}

}  // namespace

BacklogClient::Request BacklogClient::push() {
  Words words{"EVAL", kPushJobsScript, "2", list(), stream()};
  for (std::uint64_t left = rng_.between(1, listed_.empty() ? kJobsMax : 2 * kJobsAtOnce); left > 0;
       --left) {
    listed_.push_back(++last_job_);
    streamed_.push_back(last_job_);
    words.insert(words.end(), {std::to_string(last_job_), text_of_job(last_job_)});
  }
  return {words, {std::to_string(listed_.size())}};
}

BacklogClient::Request BacklogClient::pop(std::size_t count, bool by_script) {
  const auto jobs = some_of(listed_, 0, count);
  Request request{{"LPOP", list(), std::to_string(count)}, as_elements(jobs)};
  if (by_script) request.words = {"EVAL", kPopJobsScript, "1", list(), std::to_string(jobs.size())};
  listed_.erase(listed_.begin(), listed_.begin() + std::ssize(jobs));
  return request;
}

BacklogClient::Request BacklogClient::use_list() {
  const std::size_t at = rng_.below(listed_.size());
  const std::size_t count = rng_.between(1, kJobsAtOnce);
  const auto chosen = listed_.begin() + static_cast<std::ptrdiff_t>(at);
  const std::string text = text_of_job(*chosen);
  switch (rng_.below(8)) {
    case 0:
      return {{"LRANGE", list(), std::to_string(at), std::to_string(at + count - 1)},
              as_elements(some_of(listed_, at, count)),
              false};
    case 1:
      return {{"LPOS", list(), text}, {std::to_string(at)}, false};
    case 2:
      *chosen = ++last_job_;
      return {{"LSET", list(), std::to_string(at), text_of_job(last_job_)}, {}};
    case 3:
      listed_.insert(chosen, ++last_job_);
      return {{"LINSERT", list(), "BEFORE", text, text_of_job(last_job_)},
              {std::to_string(listed_.size())}};
    case 4:
      listed_.erase(chosen);
      return {{"LREM", list(), "0", text}, {"1"}};
    case 5:
      listed_.resize(listed_.size() - std::min(count, listed_.size() - 1));
      listed_.erase(listed_.begin());
      return {{"LTRIM", list(), "1", std::to_string(listed_.size())}, {}};
    default:
      return pop(count, rng_.chance(0.5));
  }
}

BacklogClient::Request BacklogClient::use_stream() {
  const std::size_t at = rng_.below(streamed_.size());
  const std::size_t count = rng_.between(1, kJobsAtOnce);
  const std::string id = std::to_string(streamed_[at]);
  switch (rng_.below(5)) {
    case 0:
      return {{"XRANGE", stream(), id, "+", "COUNT", std::to_string(count)},
              as_entries(some_of(streamed_, at, count)),
              false};
    case 1:
      streamed_.erase(streamed_.begin() + static_cast<std::ptrdiff_t>(at));
      return {{"XDEL", stream(), id}, {"1"}};
    case 2:
      streamed_.erase(streamed_.begin(), streamed_.begin() + static_cast<std::ptrdiff_t>(at / 3));
      return {{"XTRIM", stream(), "MINID", std::to_string(streamed_.front())},
              {std::to_string(at / 3)}};
    default:
      const auto next = std::ranges::upper_bound(streamed_, delivered_) - streamed_.begin();
      const auto jobs = some_of(streamed_, static_cast<std::size_t>(next), count);
      if (!jobs.empty()) delivered_ = jobs.back();
      return {{"XREADGROUP", "GROUP", "group", "worker", "COUNT", std::to_string(count), "NOACK",
               "STREAMS", stream(), ">"},
              jobs.empty() ? Words() : as_entries(jobs, {stream()})};
  }
}

void BacklogClient::begin() {
  if (is_stopped_) return;
  const std::size_t shorter = std::min(listed_.size(), streamed_.size());
  const std::size_t longer = std::max(listed_.size(), streamed_.size());
  if (shorter == 0 || rng_.below(kJobsMax) > longer) {
    request_ = push();
  } else {
    request_ = rng_.below(shorter + longer) < listed_.size() ? use_list() : use_stream();
  }
  ++requests_;
  may_be_executed_ = false;
  send();
}

void BacklogClient::send() {
  Words words = request_.words;
  const std::string number = std::to_string(requests_);
  if (!session_) {
    words = {"SESSION", "OPEN"};
  } else if (request_.writes) {
    words.insert(words.begin(), {"ONCE", std::to_string(*session_), number, "ACK", number});
  }
  later(std::chrono::seconds(1), [this] { answered(std::nullopt); });
  if (!conversation_ || !conversation_->is_open())
    conversation_.emplace(world_.any_node(rng_), client_);
  conversation_->ask({std::move(words)},
                     [this](const std::optional<resp::Value>& reply) { answered(reply); });
}

void BacklogClient::answered(const std::optional<resp::Value>& reply) {
  const std::string* error = reply ? error_text(*reply) : nullptr;
  const bool has_failed = !reply || error != nullptr;
  const bool is_unknown = !reply || (error != nullptr && is_unknown_error(*error));
  if (!session_) {
    if (!has_failed) session_ = std::get<std::int64_t>(reply->value);
  } else if (!has_failed) {
    check(std::exchange(request_, {}), *reply);
  } else if (is_unknown) {
    may_be_executed_ = true;
  } else if (error->starts_with("NOSESSION") && !may_be_executed_) {
    session_.reset();
  } else if (!is_temporary_error(*error)) {
    give_up(*error);
  }
  if (has_failed || rng_.chance(0.1)) conversation_.reset();
  const Duration pause_max = std::chrono::milliseconds(has_failed ? 100 : 20);
  later(rng_.between(Duration(0), pause_max), [this] { is_idle() ? begin() : send(); });
}

void BacklogClient::give_up(const std::string& error) {
  world_.counters().add("backlogs: given up after " + error.substr(0, error.find(' ')));
  ++round_;
  listed_ = streamed_ = {};
  request_ = {};
  session_.reset();
}

void BacklogClient::check(const Request& request, const resp::Value& reply) const {
  Words texts;
  flatten(reply, texts);
  world_.counters().add("backlogs: checked replies");
  if (texts == request.reply) return;
  throw Monitor::Violation(fmt::format("the reply to {} of a backlog is {}, and not {}",
                                       request.words.front(), texts, request.reply));
}

void BacklogClient::check_contents() {
  for (const Request& request : {Request{{"LRANGE", list(), "0", "-1"}, as_elements(listed_)},
                                 Request{{"XRANGE", stream(), "-", "+"}, as_entries(streamed_)}})
    check(request, world_.insist(request.words));
}

void BacklogClient::later(Duration time, std::function<void()> then) {
  timers_.cancel();
  timers_.after(time, std::move(then));
}

}  // namespace holdfast::sim
