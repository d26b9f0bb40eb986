#include "kv/state/runaways.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/codec.hpp"

namespace holdfast::kv {
namespace {

constexpr std::uint32_t kStopsInARowMax = 3;
constexpr std::uint32_t kStopsMax = 8;
constexpr std::size_t kRunawaysMax = 128;
constexpr std::size_t kProvenMax = 256;
constexpr std::uint64_t kThrottleDivisor = 100;

// Returns how long a script stays throttled. Afterwards the script gets the full work limit again.
// So an endless script can run up to the full limit once in each such interval.
std::uint64_t throttle_ms(const ScriptRun& run) {
  return std::max<std::uint64_t>(60'000, 12 * (run.work_max / 1'000'000));
}

bool has_credit(const ScriptRun& run, const Runaways::Record& throttle) {
  return throttle.debt_until_ms < run.now_ms + throttle_ms(run);
}

// Returns the three (script, user) pairs under which a run is counted: the exact pair, any script
// of this user, and this script for any user.
std::array<ScriptRun, 3> scopes_of(const ScriptRun& run) {
  return {run, ScriptRun{kAnyScript, run.user}, ScriptRun{run.script, kAnyUser, run.library}};
}

template <class T>
void append_within(std::vector<T>& list, T element, std::size_t size_max) {
  if (list.size() >= size_max) list.erase(list.begin());
  list.push_back(std::move(element));
}

}  // namespace

std::vector<Runaways::Record>::iterator Runaways::find(const ScriptRun& run) {
  return std::ranges::find_if(records_, [&](const Record& record) {
    return record.script == run.script && record.user == run.user &&
           record.library == run.library_checksum();
  });
}

void Runaways::forget_expired(std::uint64_t now_ms) {
  std::erase_if(records_, [&](const Record& record) { return record.kept_until_ms <= now_ms; });
}

const Runaways::Record* Runaways::find_throttle(const ScriptRun& run) {
  if (records_.empty()) return nullptr;
  forget_expired(run.now_ms);
  for (const ScriptRun& scope : scopes_of(run)) {
    const auto record = find(scope);
    if (record == records_.end() || record->throttled_until_ms <= run.now_ms) continue;
    const bool is_own = scope.script == run.script && scope.user == run.user;
    if (is_own || std::ranges::count(proven_, run.checksum_of_names()) == 0) return &*record;
  }
  return nullptr;
}

std::uint64_t Runaways::work_for(const ScriptRun& run, const Record& throttle) {
  const std::uint64_t least = std::min(kHarmlessWork, run.work_max / 10);
  return has_credit(run, throttle) ? std::max(least, run.work_max / kThrottleDivisor) : least;
}

void Runaways::note_throttled_stop(const ScriptRun& run, const Record& throttle) {
  if (!has_credit(run, throttle)) return;
  Record& record = records_.at(static_cast<std::size_t>(&throttle - records_.data()));
  record.debt_until_ms =
      std::max(record.debt_until_ms, run.now_ms) + throttle_ms(run) / kThrottleDivisor;
}

void Runaways::note_stop(const ScriptRun& run) {
  constexpr std::uint64_t kProbationPeriods = 10;
  std::erase(proven_, run.checksum_of_names());
  const bool is_new = find(run) == records_.end();
  for (const ScriptRun& scope : scopes_of(run)) {
    const bool is_own = scope.script == run.script && scope.user == run.user;
    const auto found = find(scope);
    const bool was_throttled = found != records_.end() && found->throttled_until_ms != 0;
    if (!is_own && !is_new && !was_throttled) continue;
    Record record{std::string(scope.script), std::string(scope.user), scope.library_checksum()};
    if (found != records_.end()) {
      record = std::move(*found);
      records_.erase(found);
    }
    ++record.stops;
    if (is_own) ++record.stops_in_a_row;
    record.kept_until_ms = run.now_ms + throttle_ms(run);
    if (was_throttled || record.stops >= kStopsMax || record.stops_in_a_row >= kStopsInARowMax) {
      record.throttled_until_ms = record.kept_until_ms;
      record.kept_until_ms += kProbationPeriods * throttle_ms(run);
    }
    append_within(records_, std::move(record), kRunawaysMax);
  }
}

void Runaways::note_long_success(const ScriptRun& run) {
  if (const auto record = find(run); record != records_.end()) record->stops_in_a_row = 0;
  std::erase(proven_, run.checksum_of_names());
  append_within(proven_, run.checksum_of_names(), kProvenMax);
}

// The format is described in snapshot_chunk.hpp.
std::string Runaways::encoded() const {
  std::string bytes;
  if (records_.empty() && proven_.empty()) return bytes;
  Writer out(bytes);
  out.put(static_cast<std::uint32_t>(records_.size()));
  for (const Record& record : records_) {
    out.put_bytes(record.script);
    out.put_bytes(record.user);
    out.put(record.library);
    out.put(record.stops);
    out.put(record.stops_in_a_row);
    out.put(record.throttled_until_ms);
    out.put(record.kept_until_ms);
    out.put(record.debt_until_ms);
  }
  for (const std::uint64_t proof : proven_) out.put(proof);
  return bytes;
}

bool Runaways::restore(std::string_view encoded) {
  *this = {};
  if (encoded.empty()) return true;
  Reader in(encoded);
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    records_.push_back({std::string(in.bytes()), std::string(in.bytes()), in.u64(), in.u32(),
                        in.u32(), in.u64(), in.u64(), in.u64()});
  }
  while (in.ok() && !in.at_end()) proven_.push_back(in.u64());
  return in.ok() && records_.size() <= kRunawaysMax && proven_.size() <= kProvenMax;
}

}  // namespace holdfast::kv
