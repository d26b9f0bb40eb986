#include "frontend/requests/client_pops.hpp"

#include <absl/container/inlined_vector.h>

#include <algorithm>

#include "resp/errors.hpp"

namespace holdfast::frontend {

ClientPops::~ClientPops() {
  for (const Open& pop : pops_) {
    if (pop.has_elements && may_stand_unread(pop)) {
      services_.shared.pops.let_stand(pop.number);
    } else {
      services_.shared.pops.give_back(pop.number);
    }
  }
}

// A sender may write LPOP and close without reading, only to shorten the list. But if the node was
// in trouble, the client has more likely given up waiting.
bool ClientPops::may_stand_unread(const Open& pop) const {
  return !pop.is_blocking && !is_dismissed_ && !client_.are_writes_withdrawn && !is_after_trouble_;
}

void ClientPops::mark_pop(std::uint64_t request, kv::Call& call) {
  if (call.once || !call.is_valid() || !services_.shared.pops.is_on() ||
      replies_.is_silent(request))
    return;
  const kv::Pop pop = services_.shared.pops.begin(now_);
  pops_.push_back({request, pop.number, call.has(kv::flag::kBlocking)});
  ++unanswered_;
  marker_ = pop.encoded();
  call.pop = {marker_.data(), marker_.size()};
}

std::vector<ClientPops::Open>::iterator ClientPops::find_unanswered(std::uint64_t request) {
  const auto found = std::ranges::lower_bound(pops_, request, {}, &Open::request);
  const bool is_found = found != pops_.end() && found->request == request && !found->has_elements;
  return is_found ? found : pops_.end();
}

bool ClientPops::note_result(std::uint64_t request, const kv::Reply& reply) {
  const auto pop = find_unanswered(request);
  if (pop == pops_.end()) return true;
  if (reply.is_error(resp::ErrorCode::kUnknownOutcome)) {
    give_back(request);
  } else if (reply.is_error() || reply.is_null()) {
    services_.shared.pops.close(pop->number);
    pops_.erase(pop);
    --unanswered_;
  } else if (request < first_trusted_ || (client_.has_hung_up && !may_stand_unread(*pop))) {
    give_back(request);
    return false;
  } else {
    services_.shared.pops.expect_sending(pop->number);
    pop->has_elements = true;
    --unanswered_;
  }
  return true;
}

bool ClientPops::give_back(std::uint64_t request) {
  const auto pop = find_unanswered(request);
  if (pop == pops_.end()) return false;
  services_.shared.pops.give_back(pop->number);
  pops_.erase(pop);
  --unanswered_;
  return true;
}

void ClientPops::note_sending(std::uint64_t end_request) {
  const auto end = std::ranges::lower_bound(pops_, end_request, {}, &Open::request);
  absl::InlinedVector<std::uint64_t, 16> numbers;
  for (auto pop = pops_.begin(); pop != end; ++pop) numbers.push_back(pop->number);
  pops_.erase(pops_.begin(), end);
  if (!numbers.empty()) services_.shared.pops.send(now_, numbers);
}

}  // namespace holdfast::frontend
