#include "kv/core/command.hpp"

#include "resp/errors.hpp"

namespace holdfast::kv {

Categories categories_of(const Command& row) {
  const Categories speed = row.has(flag::kFast) ? categories({"fast"}) : categories({"slow"});
  if (row.categories) return *row.categories | speed;
  Categories all = row.group->categories | speed;
  if (row.has(flag::kReadonly)) all |= categories({"read"});
  if (row.is_write()) all |= categories({"write"});
  if (row.has(flag::kBlocking)) all |= categories({"blocking"});
  if (row.has(flag::kAdmin)) all |= categories({"admin", "dangerous"});
  return all;
}

std::vector<std::string_view> without_passwords(const Command* row, Args args) {
  std::vector<std::string_view> words(args.begin(), args.end());
  for (std::size_t at = 2; row != nullptr && row->is_secret && at < words.size(); ++at) {
    if (row->is_secret(args, at)) words[at] = kRedacted;
  }
  return words;
}

Reply wrong_arity(std::string_view lower_case_name) {
  return Reply::error("ERR wrong number of arguments for '" + std::string(lower_case_name) +
                      "' command");
}

Reply unknown_command(Args args) {
  constexpr std::size_t kShownMax = 128;
  std::string shown;
  for (const std::string_view arg : args.subspan(1)) {
    if (shown.size() >= kShownMax) break;
    shown += "'" + printable(arg, kShownMax - shown.size()) + "' ";
  }
  return Reply::error(resp::ErrorCode::kUnknownCommand, {"'" + printable(args[0], kShownMax) +
                                                         "', with args beginning with: " + shown});
}

Reply not_in_force(std::string_view first_word) {
  return Reply::error(resp::ErrorCode::kNotInForce, {printable(first_word, 128)});
}

}  // namespace holdfast::kv
