#include "kv/state/throttle.hpp"

#include <algorithm>
#include <set>

#include "base/checksum.hpp"
#include "base/codec.hpp"

namespace holdfast::kv {
namespace {

constexpr std::size_t kStopsThatThrottle = 3;
constexpr std::size_t kCountedStopsMax = 64;
constexpr std::size_t kProvenScriptsMax = 256;
// These constants limit a runaway script to a tenth of the node's time. Suppose that it takes time
// T to reach the work limit. It is then throttled for 10 T. In that period, up to ten aborted runs
// get 1% of the limit each, and later runs get almost nothing. In total, the script takes 1.1 T out
// of 11 T.
constexpr std::uint64_t kThrottledWorkDivisor = 100;
constexpr std::uint64_t kThrottledStopsMax = 10;
constexpr std::uint64_t kPausePerDuration = 10;

std::uint64_t pause_after(std::uint64_t took_ms) {
  return kPausePerDuration * std::clamp<std::uint64_t>(took_ms, 1, UINT32_MAX);
}

}  // namespace

std::uint64_t ScriptRun::library_checksum() const {
  return library.empty() ? 0 : checksum(library);
}

std::uint64_t ScriptRun::checksum_of_names() const {
  return checksum(script, checksum(user));
}

void Throttle::advance(std::uint64_t now_ms) {
  while (!stops_.empty() && pause_ms_ != 0 && pause_end_ms_ <= now_ms) {
    stops_.erase(stops_.begin());
    pause_end_ms_ += pause_ms_;
  }
}

std::optional<ThrottledCalls> Throttle::find(const ScriptRun& run) const {
  if (stops_.size() < kStopsThatThrottle) return std::nullopt;
  for (const Stop& stop : stops_) {
    if (stop.script == run.script && stop.user == run.user &&
        stop.library == run.library_checksum())
      return ThrottledCalls{stop.script, stop.user};
  }
  auto wide = find_wide_name();
  const bool is_covered = wide && (wide->script == kAnyScript || wide->script == run.script) &&
                          (wide->user == kAnyUser || wide->user == run.user);
  if (!is_covered || std::ranges::count(proven_, run.checksum_of_names()) > 0) return std::nullopt;
  return wide;
}

std::optional<ThrottledCalls> Throttle::find_wide_name() const {
  if (std::set(stops_.begin(), stops_.end()).size() < kStopsThatThrottle) return std::nullopt;
  ThrottledCalls name{stops_.front().script, stops_.front().user};
  for (const Stop& stop : stops_) {
    if (stop.script != name.script) name.script = kAnyScript;
    if (stop.user != name.user) name.user = kAnyUser;
  }
  return name;
}

std::uint64_t Throttle::work_for(const ScriptRun& throttled) const {
  const std::uint64_t least = std::min(kHarmlessWork, throttled.work_max / 10);
  if (throttled_stops_ >= kThrottledStopsMax) return least;
  return std::max(least, throttled.work_max / kThrottledWorkDivisor);
}

void Throttle::note_stop(const ScriptRun& run) {
  std::erase(proven_, run.checksum_of_names());
  if (stops_.size() == kCountedStopsMax) stops_.erase(stops_.begin());
  stops_.push_back({std::string(run.script), std::string(run.user), run.library_checksum()});
  ++counted_;
  throttled_stops_ = pause_ms_ = pause_end_ms_ = 0;
}

void Throttle::note_long_success(const ScriptRun& run) {
  std::erase(proven_, run.checksum_of_names());
  if (proven_.size() == kProvenScriptsMax) proven_.erase(proven_.begin());
  proven_.push_back(run.checksum_of_names());
}

void Throttle::forget_stops() {
  stops_.clear();
}

void Throttle::set_duration(std::uint64_t stop, std::uint64_t took_ms, std::uint64_t now_ms) {
  if (stop == 0 || stop != unmeasured_stop()) return;
  pause_ms_ = pause_after(took_ms);
  pause_end_ms_ = now_ms + pause_ms_;
}

std::vector<ThrottledCalls> Throttle::throttled(std::uint64_t now_ms,
                                                std::uint64_t estimate_ms) const {
  if (stops_.size() < kStopsThatThrottle) return {};
  const std::uint64_t pause_ms = pause_ms_ != 0 ? pause_ms_ : pause_after(estimate_ms);
  const std::uint64_t end_ms = (pause_ms_ != 0 ? pause_end_ms_ : now_ms + pause_ms) +
                               (stops_.size() - kStopsThatThrottle) * pause_ms;
  if (end_ms <= now_ms) return {};
  if (const auto wide = find_wide_name()) return {{wide->script, wide->user, end_ms - now_ms}};
  std::vector<ThrottledCalls> all;
  for (const Stop& stop : std::set(stops_.begin(), stops_.end()))
    all.push_back({stop.script, stop.user, end_ms - now_ms});
  return all;
}

// The format is described in snapshot_chunk.hpp.
std::string Throttle::encoded() const {
  std::string bytes;
  if (counted_ == 0 && proven_.empty()) return bytes;
  Writer out(bytes);
  for (const std::uint64_t number : {counted_, throttled_stops_, pause_ms_, pause_end_ms_})
    out.put(number);
  out.put(static_cast<std::uint32_t>(stops_.size()));
  for (const Stop& stop : stops_) {
    out.put_bytes(stop.script);
    out.put_bytes(stop.user);
    out.put(stop.library);
  }
  for (const std::uint64_t proof : proven_) out.put(proof);
  return bytes;
}

bool Throttle::restore(std::string_view encoded) {
  *this = {};
  if (encoded.empty()) return true;
  Reader in(encoded);
  for (std::uint64_t* number : {&counted_, &throttled_stops_, &pause_ms_, &pause_end_ms_})
    *number = in.u64();
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left)
    stops_.push_back({std::string(in.bytes()), std::string(in.bytes()), in.u64()});
  while (in.ok() && !in.at_end()) proven_.push_back(in.u64());
  return in.ok() && stops_.size() <= kCountedStopsMax && proven_.size() <= kProvenScriptsMax;
}

}  // namespace holdfast::kv
