#include "frontend/requests/index_steps.hpp"

#include <utility>

#include "frontend/requests/data_checks.hpp"
#include "frontend/requests/reporting.hpp"

namespace holdfast::frontend {

// Returns the current command's last step, or null. If another reply was queued after `step_`, that
// step is left over from an earlier command, and is dropped.
IndexSteps::Step* IndexSteps::last() {
  if (step_ && step_->request + 1 != c_.out.replies.next_number()) step_.reset();
  return step_.get();
}

Verdict IndexSteps::begin(const ClientCall& held) {
  if (!c_.out.replies.empty()) return c_.earlier.hold_for_all();
  auto refusal = refuse_data(c_, held, true);
  if (!refusal) return Verdict::pass();
  step_.reset();
  c_.note_command(*held.row);
  return c_.reject(held.row->name, std::move(*refusal));
}

Verdict IndexSteps::send(kv::Args words, int stage, kv::SearchForm form) {
  if (!c_.out.replies.empty()) return c_.earlier.hold_for_all();
  ClientCall call{kv::parse_logged_call(words)};
  call.database = c_.client.database;
  call.search_form = form;
  if (!c_.executor->admits(call)) return Verdict::hold(*c_.executor);

  const bool writes = call.row->is_write();
  const std::uint64_t request =
      expect(writes ? ReplyQueue::Path::kLog : ReplyQueue::Path::kRead, *call.row);
  if (!c_.executor->take(request, call, writes)) {
    c_.services.replica.submit({c_.client.id, request},
                               writes ? Request(Write{call}) : Request(Read{call, c_.max_stale()}));
  }
  return note_sent(request, stage);
}

Verdict IndexSteps::ask(const AskPeers& question, const kv::Command& row, int stage) {
  const std::uint64_t request = expect(ReplyQueue::Path::kRead, row);
  c_.services.replica.submit({c_.client.id, request}, question);
  return note_sent(request, stage);
}

Verdict IndexSteps::run(kv::DetachedRead work, const kv::Command& row, int stage) {
  const replica::RequestKey key{c_.client.id, expect(ReplyQueue::Path::kRead, row)};
  replica::LongRead job{std::move(work), nullptr, {key}, {}};
  c_.services.replica.submit(key, LongMerge{job});
  return note_sent(key.request, stage);
}

std::uint64_t IndexSteps::expect(ReplyQueue::Path path, const kv::Command& row) {
  last();
  const std::uint64_t request = c_.out.replies.expect(path, {c_.client.protocol, true}, 0, row);
  c_.out.replies.purpose_of(request).kind = ReplyQueue::IndexStep();
  return request;
}

Verdict IndexSteps::note_sent(std::uint64_t request, int stage) {
  replica::Timings first = step_ ? std::move(step_->timings) : replica::Timings();
  step_ = std::make_unique<Step>(request, stage, kv::Reply(), std::move(first));
  return c_.earlier.hold_for_all();
}

void IndexSteps::answered(replica::Completion& completion) {
  step_->reply = std::move(completion.reply);
  if (step_->timings.asked == Instant()) step_->timings = std::move(completion.timings);
}

Verdict IndexSteps::finish(const ClientCall& held, kv::Reply reply) {
  const replica::Timings timings = step_ ? std::move(step_->timings) : replica::Timings();
  step_.reset();
  c_.note_command(*held.row);
  count_request(c_, *held.row, reply, timings, &held);
  return c_.answer(std::move(reply));
}

}  // namespace holdfast::frontend
