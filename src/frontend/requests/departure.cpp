#include "frontend/requests/departure.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/index/index_reads.hpp"

namespace holdfast::frontend {
namespace {

// Returns the rest of a reply whose first byte was sent as `probe`.
SplicedText after_probe(char probe, SplicedText output) {
  std::string text = std::move(output).joined();
  if (text.front() == probe) {
    text.erase(0, 1);
  } else {
    text.insert(0, probe == '%' ? "1\r\n+error\r\n" : "1\r\n");
  }
  return SplicedText(std::move(text));
}

}  // namespace

void Departure::cancel_searches() {
  const ReplyQueue& replies = c_.out.replies;
  const auto is_search = [&](std::uint64_t request) {
    return kv::verb_of(replies.row_of(request)).has_value();
  };
  if (std::ranges::any_of(replies.unanswered_requests(), is_search))
    c_.services.replica.cancel_searches(c_.client.id);
}

SplicedText Departure::with_probe(SplicedText output) {
  constexpr Duration kLateClose = std::chrono::milliseconds(100);
  if (!is_closed_) return output;
  const bool has_given_up =
      std::exchange(is_close_new_, false) && c_.now - c_.client.last_received_at >= kLateClose;
  if (!output.empty()) {
    if (sent_ahead_ == 0) return output;
    return after_probe(std::exchange(sent_ahead_, 0), std::move(output));
  }
  if (sent_ahead_ != 0 || !(is_delayed_ || has_given_up)) return output;
  sent_ahead_ = predict_output();
  if (sent_ahead_ != 0) output.text() += sent_ahead_;
  return output;
}

char Departure::predict_output() {
  const ClientState& client = c_.client;
  const ReplyQueue& replies = c_.out.replies;
  const bool gets_messages = client.tracking.is_on || client.is_monitor ||
                             c_.services.shared.subscriptions.has_client(client.id);
  const bool skips_replies =
      client.replies_off || client.skips_this_reply || client.skips_next_reply;
  const std::uint64_t first = replies.next_number() - replies.size();
  if (gets_messages || skips_replies || c_.out.untaken() > 0 ||
      !replies.unanswered_requests().contains(first))
    return 0;

  const kv::Command* row = &replies.row_of(first);
  if (replies.is_silent(first)) {
    // The request is a step of the held command; see IndexSteps.
    const ClientCall held = c_.is_held() ? c_.parsed_call() : ClientCall();
    if (!held.is_valid()) return 0;
    row = held.row;
    const bool opens_cursor =
        kv::verb_of(*row) == search::Verb::kAggregate &&
        search::plan_of(search::Verb::kAggregate, held.args.subspan(1)).cursor;
    if (opens_cursor || row->name == "ft.cursor") return '*';
  }
  const auto verb = kv::verb_of(*row);
  if (verb != search::Verb::kSearch && verb != search::Verb::kAggregate) return 0;
  const bool is_map =
      replies.protocol_of(first) == resp::Protocol::kResp3 && !client.wants_resp2_shapes();
  return is_map ? '%' : '*';
}

}  // namespace holdfast::frontend
