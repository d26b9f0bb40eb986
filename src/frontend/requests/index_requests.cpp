#include "frontend/requests/index_requests.hpp"

#include <array>
#include <utility>

#include "frontend/requests/data_checks.hpp"
#include "kv/core/text.hpp"
#include "kv/index/index_commands.hpp"
#include "kv/store/index_definitions.hpp"

namespace holdfast::frontend {

std::optional<Hold> IndexRequests::prepare(ClientCall& call) {
  if (call.once) return std::nullopt;
  // A later place among the replies shows that the step belongs to an earlier command.
  if (step_ && step_->request + 1 != c_.out.replies.next_number()) step_.reset();
  if (step_ && step_->reply.is_error()) return finish(call, std::move(step_->reply));
  if (call.row->name == "ft.create") return prepare_creation(call);
  if (call.row->name == "ft.dropindex" && call.args.size() == 3 &&
      kv::same_word(call.args[2], "dd"))
    return delete_documents(call);
  call.search_form.is_resp3 = kv::reads_indexes(*call.row) &&
                              c_.client.protocol == resp::Protocol::kResp3 &&
                              !c_.client.wants_resp2_shapes();
  return std::nullopt;
}

void IndexRequests::step_answered(kv::Reply reply) {
  step_->reply = std::move(reply);
}

std::optional<Hold> IndexRequests::prepare_creation(const ClientCall& call) {
  if (step_ && step_->reply == kv::Reply::integer(1)) return finish(call, kv::index_exists());
  const kv::IndexDefinitions& known = c_.services.machine.index_definitions();
  if (step_ || known.find(c_.client.database, call.args[1]) == nullptr) return std::nullopt;
  return send(call, std::array{kv::kIndexExists, call.args[1]});
}

std::optional<Hold> IndexRequests::delete_documents(ClientCall& call) {
  const auto* keys = step_ ? std::get_if<kv::Reply::Array>(&step_->reply.value) : nullptr;
  if ((step_ && step_->is_last) || (keys != nullptr && keys->empty())) {
    call.words = call.args = call.args.first(2);
    return std::nullopt;
  }
  if (keys == nullptr) return send(call, std::array{kv::kIndexedKeys, call.args[1]});
  std::vector<std::string_view> words{kv::kDeleteIndexed, call.args[1]};
  std::size_t bytes = 0;
  for (const kv::Reply& key : *keys)
    bytes += words.emplace_back(std::get<kv::Reply::Bulk>(key.value).bytes.view()).size();
  return send(call, words, !kv::is_full_batch(keys->size(), bytes));
}

Hold IndexRequests::send(const ClientCall& held, kv::Args words, bool is_last) {
  ReplyQueue& replies = c_.out.replies;
  if (!replies.empty()) return Hold::kUntilAllAnswered;
  if (auto refusal = refuse_data(c_, held, true)) return finish(held, std::move(*refusal));
  ClientCall call{kv::parse_logged_call(words)};
  call.database = c_.client.database;
  if (!c_.executor->admits(call)) return Hold::kUntilAdmitted;

  const bool writes = call.row->is_write();
  const auto path = writes ? ReplyQueue::Path::kLog : ReplyQueue::Path::kRead;
  const std::uint64_t request = replies.expect(path, {c_.client.protocol, true}, 0, *call.row);
  replies.purpose_of(request).kind = ReplyQueue::IndexStep();
  if (!c_.executor->take(request, call, writes)) {
    c_.services.replica.submit({c_.client.id, request},
                               writes ? Request(Write{call}) : Request(Read{call}));
  }
  // The words may point into the reply of the previous step, so that is replaced last.
  step_ = std::make_unique<Step>(Step{.request = request, .is_last = is_last});
  return Hold::kUntilAllAnswered;
}

Hold IndexRequests::finish(const ClientCall& held, kv::Reply reply) {
  step_.reset();
  c_.note_command(*held.row);
  c_.reject(held.row->name, std::move(reply));
  return Hold::kNone;
}

}  // namespace holdfast::frontend
