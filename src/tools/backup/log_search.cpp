#include "tools/backup/log_search.hpp"

#include <absl/strings/ascii.h>

#include <algorithm>

#include "kv/index/index_commands.hpp"
#include "kv/request/transaction.hpp"
#include "script/sha1.hpp"

namespace holdfast::tools {

namespace {

constexpr kv::Categories kScriptingCategory = kv::categories({"scripting"});
// A command that is in both categories and has no keys changes whole databases, as FLUSHALL does.
constexpr kv::Categories kDangerousForKeys = kv::categories({"keyspace", "dangerous"});

bool has_word(std::string_view text, std::string_view word) {
  const auto is_in_word = [&](std::size_t at) {
    return at < text.size() &&
           (absl::ascii_isalnum(static_cast<unsigned char>(text[at])) || text[at] == '_');
  };
  for (auto at = text.find(word); at != std::string_view::npos; at = text.find(word, at + 1)) {
    if ((at == 0 || !is_in_word(at - 1)) && !is_in_word(at + word.size())) return true;
  }
  return false;
}

// Whether `row` is the command `name` or one of its subcommands.
bool is_called(const kv::Command* row, std::string_view name) {
  return row != nullptr && row->name.starts_with(name) &&
         (row->name.size() == name.size() || row->name[name.size()] == '|');
}

void visit_batch(const kv::CommandBatch& batch,
                 const std::function<void(const LoggedRequest&)>& visit) {
  Reader in(batch.commands);
  std::vector<std::string_view> words;
  LoggedRequest request{.source = batch.source, .call = {}, .commands = {}};
  for (std::uint32_t i = 0; i < batch.count; ++i) {
    kv::get_command(in, words);
    request.seq = batch.first_seq + i;
    request.call = kv::parse_logged_call(words);
    request.commands.clear();
    if (!request.is_transaction()) {
      request.commands.push_back(request.call);
    } else if (const auto transaction = kv::parse_transaction(request.call.args)) {
      for (const kv::Args inner : transaction->commands) {
        request.commands.push_back(kv::parse_logged_call(inner));
      }
    }
    visit(request);
  }
}

}  // namespace

bool visit_requests(const replica::EntryView& entry,
                    const std::function<void(const LoggedRequest&)>& visit) {
  if (entry.kind != raft::EntryKind::kCommand || entry.payload.empty()) return true;
  Reader in(entry.payload);
  if (!kv::get_entry_header(in)) return false;
  while (!in.at_end()) {
    const auto batch = kv::get_batch(in);
    if (!batch) return false;
    if (const auto* commands = std::get_if<kv::CommandBatch>(&*batch))
      visit_batch(*commands, visit);
  }
  return true;
}

LogSearch::LogSearch(const std::vector<std::string>& commands,
                     const std::vector<std::string>& keys) {
  for (const std::string& command : commands) {
    std::ranges::replace(commands_.emplace_back(kv::lower_case(command)), ' ', '|');
  }
  for (const std::string& key : keys)
    keys_.push_back({key, kv::Glob::parse(key, kv::Case::kExact)});
}

void LogSearch::note_script(std::string_view source, bool is_library) {
  if (!names_command(source)) return;
  if (is_library) libraries_.emplace(source);
  script_hashes_.emplace(script::Sha1Hex(source).view());
}

bool LogSearch::matches(const LoggedRequest& request) {
  bool is_found = false;
  for (const kv::Call& call : request.commands) {
    if (!call.is_valid()) continue;
    if (call.has(kv::flag::kRunsScript)) {
      note_script(call.args[1], false);
    } else if ((kv::categories_of(*call.row) & kScriptingCategory) != 0) {
      note_script(call.args.back(), call.args.back().starts_with("#!"));
    }
    is_found = is_found || (has_command(call) && has_key(call));
  }
  return is_found;
}

bool LogSearch::names_command(std::string_view text) const {
  if (commands_.empty()) return false;
  const std::string lower = kv::lower_case(text);
  return std::ranges::any_of(commands_, [&](const auto& name) { return has_word(lower, name); });
}

bool LogSearch::has_command(const kv::Call& call) const {
  const auto is_this = [&](const std::string& name) {
    return is_called(call.row, name) || is_called(call.row->checked_as, name);
  };
  if (commands_.empty() || std::ranges::any_of(commands_, is_this)) return true;
  if (!call.has(kv::flag::kRunsScript)) return false;
  const std::string_view script = call.args[1];  // a source, a hash, or the name of a function
  const auto has_function = [&](const std::string& library) { return has_word(library, script); };
  return script_hashes_.contains(kv::lower_case(script)) ||
         std::ranges::any_of(libraries_, has_function) ||
         std::ranges::any_of(call.args.subspan(1), [this](auto arg) { return names_command(arg); });
}

bool LogSearch::has_key(const kv::Call& call) const {
  if (keys_.empty()) return true;
  const auto is_wanted = [this](std::string_view word) {
    return std::ranges::any_of(keys_, [&](const Key& key) {
      return word == key.name || (key.pattern && key.pattern->matches(word));
    });
  };
  // A script may use keys that it has not declared, so search all its arguments and its source.
  if (call.has(kv::flag::kRunsScript)) {
    const auto is_in_source = [&](const Key& key) { return has_word(call.args[1], key.name); };
    return std::ranges::any_of(call.args.subspan(3), is_wanted) ||
           std::ranges::any_of(keys_, is_in_source);
  }
  if (call.row->name == kv::kDeleteIndexed)
    return std::ranges::any_of(call.args.subspan(2), is_wanted);
  // Skip IMPORT SPAN, the only command with kOwnSlots. It changes nothing, but has the ACL
  // categories of FLUSHALL, so the test below would take it to affect every key.
  if (call.row->reach == kv::Reach::kOwnSlots) return false;
  bool has_keys = false, is_found = false;
  kv::for_each_key(call.row->keys, call.args, [&](std::size_t at) {
    has_keys = true;
    is_found = is_found || is_wanted(call.args[at]);
  });
  if (has_keys) return is_found;
  return call.row->is_write() &&
         (kv::categories_of(*call.row) & kDangerousForKeys) == kDangerousForKeys;
}

}  // namespace holdfast::tools
