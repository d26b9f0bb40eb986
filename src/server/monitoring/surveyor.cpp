#include "server/monitoring/surveyor.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "node/node.hpp"

namespace holdfast::server {

namespace {

constexpr Duration kSurveyStep = std::chrono::microseconds(250);
constexpr int kPausePerStep = 9;
// After each slice of scanning, the survey pauses for kPausePerStep times as long as the slice
// took. The pause is capped, because a slice can take very long if the thread is descheduled.
constexpr Duration kSurveyPauseMax = std::chrono::milliseconds(100);
constexpr Duration kSurveyRestMin = std::chrono::seconds(2);
constexpr int kRestPerSurvey = 4;
constexpr Duration kViewerPatience = std::chrono::seconds(15);
constexpr std::size_t kViewersMax = 8;

}  // namespace

KeyReport Surveyor::report(const kv::StateMachine& machine, const kv::User& user) {
  const Instant time = now();
  std::vector<std::string> rules = user.rules();
  auto viewer = std::ranges::find(viewers_, rules, &Viewer::rules);
  if (viewer == viewers_.end()) {
    if (viewers_.size() == kViewersMax) {
      viewers_.erase(std::ranges::min_element(viewers_, {}, &Viewer::asked_at));
    }
    viewer = viewers_.insert(viewers_.end(), Viewer{std::move(rules)});
  }
  viewer->asked_at = time;
  if (!viewer->running && time >= viewer->rests_until) viewer->running.emplace(machine, user, time);
  if (!std::exchange(is_stepping_, true)) step_after(Duration());
  return (viewer->finished ? viewer->finished : viewer->running)->report(machine, time);
}

void Surveyor::step(const kv::StateMachine& machine) {
  const Instant begin = now();
  viewers_.remove_if(
      [&](const Viewer& viewer) { return begin - viewer.asked_at > kViewerPatience; });
  is_stepping_ = !viewers_.empty();
  if (!is_stepping_) return;
  const auto viewer =
      std::ranges::find_if(viewers_, [](const Viewer& one) { return one.running.has_value(); });
  if (viewer == viewers_.end()) return step_after(kSurveyPauseMax);
  viewers_.splice(viewers_.end(), viewers_, viewer);
  KeySurvey& survey = *viewer->running;
  while (!survey.is_done()) {
    survey.advance(machine);
    if (now() - begin >= kSurveyStep) break;
  }
  const Instant end = now();
  if (survey.is_done()) {
    viewer->rests_until = end + std::max(kSurveyRestMin, kRestPerSurvey * (end - survey.began()));
    viewer->finished = std::exchange(viewer->running, std::nullopt);
  }
  step_after(std::min(kPausePerStep * (end - begin), kSurveyPauseMax));
}

void Surveyor::step_after(Duration pause) {
  const auto timer = std::make_shared<asio::steady_timer>(io_, pause);
  timer->async_wait([this, timer](const ErrorCode&) {
    mailbox_.post([this](node::Node& node) { step(node.replica().machine()); });
  });
}

}  // namespace holdfast::server
