#include "frontend/shards/split_request.hpp"

#include <map>

#include "resp/errors.hpp"

namespace holdfast::frontend {

// Checks that each key has all its arguments, and then runs the command's own check. The arity
// check alone would accept "MSET a 1 b".
std::optional<kv::Reply> SplitRequest::find_error(const kv::Call& call) {
  const kv::Command& row = *call.row;
  if ((call.args.size() - 1) % static_cast<std::size_t>(row.keys.step) != 0)
    return kv::wrong_arity(row.name);
  return row.find_error == nullptr ? std::nullopt : row.find_error(call.args);
}

SplitRequest::SplitRequest(const kv::Call& call) : is_write_(call.row->is_write()) {
  const auto step = static_cast<std::size_t>(call.row->keys.step);
  // Each part repeats the words after the keys, such as the path of JSON.MGET.
  const kv::Args tail = call.args.last(static_cast<std::size_t>(-1 - call.row->keys.last));
  std::map<std::uint16_t, std::vector<std::size_t>> by_slot;
  for (std::size_t at = 1; at < call.args.size() - tail.size(); at += step)
    by_slot[key_slot(call.args[at])].push_back(keys_++);

  std::vector<std::string_view> words;
  for (auto& [slot, keys] : by_slot) {
    words.assign(1, call.args[0]);
    for (const std::size_t key : keys)
      std::ranges::copy(call.args.subspan(1 + key * step, step), std::back_inserter(words));
    std::ranges::copy(tail, std::back_inserter(words));
    kv::Call part = call;
    part.words = part.args = words;
    parts_.push_back({slot, kv::encoded_command(kv::LoggedWords(part).words()), std::move(keys)});
  }
}

bool SplitRequest::add(std::size_t part, kv::Reply reply) {
  may_have_written_ |=
      is_write_ && (!reply.is_error() || reply.is_error(resp::ErrorCode::kUnknownOutcome));
  if (reply.is_error()) {
    if (!error_) error_ = std::move(reply);
  } else if (auto* values = std::get_if<kv::Reply::Array>(&reply.value)) {
    if (whole_.is_null()) whole_ = kv::Reply::array(kv::Reply::Array(keys_));
    auto& all = std::get<kv::Reply::Array>(whole_.value);
    for (std::size_t at = 0; const std::size_t key : parts_[part].keys)
      all[key] = std::move(values->at(at++));
  } else if (auto* sum = std::get_if<std::int64_t>(&whole_.value)) {
    *sum += std::get<std::int64_t>(reply.value);
  } else {
    whole_ = std::move(reply);
  }
  return ++answered_ == parts_.size();
}

kv::Reply SplitRequest::outcome() {
  if (!error_) return std::move(whole_);
  if (!may_have_written_) return std::move(*error_);
  return kv::Reply::error(resp::ErrorCode::kUnknownOutcome,
                          {"the command may have changed only some of its keys. One slot got: " +
                           std::get<kv::Reply::Error>(error_->value).text});
}

}  // namespace holdfast::frontend
