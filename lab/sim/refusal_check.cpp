#include "sim/refusal_check.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "resp/errors.hpp"
#include "sim/state_checks.hpp"

namespace holdfast::sim {

bool is_refusal(std::string_view error) {
  using enum resp::ErrorCode;
  constexpr std::array kRefusals{kOutOfMemory, kNoKeyPermission, kNoPermission,
                                 kExecAbort,   kStepUndone,      kTooMuchWork};
  return std::ranges::find(kRefusals, resp::classify_error(error).code) != kRefusals.end();
}

RefusalCheck::RefusalCheck(const kv::Limits& limits, Counters& counters)
    : state_(limits), counters_(counters) {
  interest = {.messages = true, .changes = true};
}

std::optional<std::string> RefusalCheck::apply(Index index, std::string_view payload) {
  do {
    state_.apply(index, payload, *this, 1);
  } while (state_.is_inside_entry());
  static_cast<void>(state_.take_dropped());
  return std::exchange(violation_, {});
}

void RefusalCheck::executing() {
  data_before_ = digest_of_data(state_);
  has_notices_ = false;
}

void RefusalCheck::applied(NodeId /*source*/, Index /*epoch*/, std::uint64_t /*seq*/,
                           kv::Reply reply) {
  const auto* error = std::get_if<kv::Reply::Error>(&reply.value);
  if (error == nullptr || !is_refusal(error->text)) return;
  counters_.add_line("refused in the log: " + error->text.substr(0, error->text.find('.')));
  if (digest_of_data(state_) != data_before_) {
    violation_ = "a refused request has changed the data: " + error->text;
  } else if (has_notices_) {
    violation_ = "clients were told of a refused request: " + error->text;
  }
}

}  // namespace holdfast::sim
