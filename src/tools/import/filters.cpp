#include "tools/import/filters.hpp"

#include "frontend/core/local_command.hpp"
#include "kv/rdb/rdb_value.hpp"
#include "tools/common/terminal.hpp"
#include "tools/import/export_form.hpp"

namespace holdfast::tools::importing {
namespace {

std::string_view name_of(const kv::Call& call) {
  return call.is_valid() ? call.row->name : "";
}

// Returns the index of the argument that names the target database of MOVE or COPY … DB, or zero.
std::size_t find_target_database(const kv::Call& call) {
  if (name_of(call) == "move") return 2;
  for (std::size_t at = 3; name_of(call) == "copy" && at + 1 < call.args.size(); ++at) {
    if (kv::same_word(call.args[at], "db")) return at + 1;
  }
  return 0;
}

}  // namespace

bool is_about_scripts(std::string_view name) {
  return name.starts_with("function|") || name.starts_with("script|");
}

std::size_t only_key_of(const kv::Call& call) {
  std::size_t keys = 0;
  std::size_t last = 0;
  if (call.is_valid()) {
    kv::for_each_key(call.row->keys, call.args, [&](std::size_t at) { ++keys, last = at; });
  }
  return keys == 1 ? last : 0;
}

bool is_stream_payload(std::string_view payload) {
  return !payload.empty() &&
         kv::holdfast_type_of(static_cast<unsigned char>(payload[0])) == kv::Type::kStream;
}

std::optional<std::uint32_t> target_database_of(const kv::Call& call) {
  const std::size_t at = find_target_database(call);
  return at == 0 ? std::nullopt : database_named(call.args[at], INT32_MAX);
}

std::string DatabaseChoice::text() const {
  if (!source && !target) return "without --source-database";
  return "with" + (source ? " --source-database " + std::to_string(*source) : "") +
         (target ? " --target-database " + std::to_string(*target) : "");
}

void DatabaseChoice::leave_out_others() const {
  if (!must_be_only) return;
  throw Failure(
      "the source has data in other databases than 0, and --target-database takes only one. Choose "
      "it with --source-database");
}

void OneDatabase::begin(Destination& next) const {
  if (choice_.target) select({}, is_selected_, next);
}

bool OneDatabase::passes(const Place& place, Args args, Destination& next) {
  if (!choice_.source) return true;
  const auto is_ours = [&](std::string_view word) {
    const auto database = database_named(word, INT32_MAX);
    if (!database) throw Failure(place.text() + ": " + in_quotes(word) + " is no database");
    return database == choice_.source;
  };
  if (args.size() == 2 && kv::same_word(args[0], "select")) {
    is_selected_ = is_ours(args[1]);
    select(is_selected_ ? place : place.uncounted(), is_selected_, next);
    return false;
  }
  const frontend::ClientCall call = frontend::resolve(args);
  const std::string_view name = name_of(call);
  const auto written = target_database_of(call);
  if (name == "swapdb" ? is_ours(call.args[1]) != is_ours(call.args[2])
                       : !is_selected_ && written == choice_.source) {
    throw Failure(place.text() + ": " + in_quotes(call.args[0]) + " brings data of another " +
                  "database into database " + std::to_string(*choice_.source) +
                  ". Import all databases, or begin anew with a later snapshot");
  }
  if (name == "swapdb") return false;
  if (is_selected_ && written) {
    add_transfer(place, call, args, next);
  } else if (name == "flushall" || is_about_scripts(name) ||
             (!is_selected_ && (call.first != nullptr || call.has(kv::flag::kPubsub)))) {
    select(place.uncounted(), true, next);
    add_global(place, call, args, next);
    select(place.uncounted(), is_selected_, next);
  } else if (is_selected_) {
    return true;
  } else if (name != "flushdb") {
    choice_.leave_out_others();
  }
  return false;
}

// Handles a MOVE or COPY … DB that runs in the imported database. If its target database is not
// imported, a MOVE becomes a deletion and a COPY is dropped.
void OneDatabase::add_transfer(const Place& place, const kv::Call& call, Args args,
                               Destination& next) const {
  if (target_database_of(call) != choice_.source) {
    choice_.leave_out_others();
    if (name_of(call) == "move") next.add_words(place, {"UNLINK", call.args[1]});
    return;
  }
  const std::string number = std::to_string(target());
  std::vector<std::string_view> words(args.begin(), args.end());
  words[args.size() - call.args.size() + find_target_database(call)] = number;
  next.add(place, words);
}

// Handles a command that is not tied to a database. With --target-database, the functions of other
// applications in the target must survive. So in that case FUNCTION FLUSH is dropped, and FUNCTION
// RESTORE replaces only libraries of the same name.
void OneDatabase::add_global(const Place& place, const kv::Call& call, Args args,
                             Destination& next) const {
  const std::string_view name = name_of(call);
  if (name == "flushall") return next.add_words(place, {"FLUSHDB"});
  if (!choice_.target) return next.add(place, args);
  if (name == "function|load") {
    next.add_words(place, {"FUNCTION", "LOAD", "REPLACE", args.back()});
  } else if (name == "function|restore") {
    next.add_words(place, {"FUNCTION", "RESTORE", call.args[2], "REPLACE"});
  } else if (name != "function|flush" && name != "script|flush") {
    next.add(place, args);
  }
}

// Sends a SELECT to the target. If the source has selected the imported database (`is_ours`), this
// selects the target database. Otherwise it selects a different database, which gets no commands.
//
// The second case serves --follow, where the target remembers the selected database. If a resumed
// import finds a database other than target() selected, it skips all commands up to the source's
// next SELECT.
void OneDatabase::select(const Place& place, bool is_ours, Destination& next) const {
  const std::uint32_t ours = target();
  const std::uint32_t other = ours == 0 ? 1 : 0;
  next.add_words(place, {"SELECT", std::to_string(is_ours ? ours : other)});
}

LiveFeeds::LiveFeeds(Environment& environment, Cluster& cluster) : environment_(environment) {
  for (const Fields& feed : Fields::of_rows(cluster.call({"FEED", "LIST"}))) {
    feeds_[{static_cast<std::uint32_t>(feed.number("database")), feed.text("key")}] = false;
  }
}

bool LiveFeeds::is_feed(std::uint32_t database, std::string_view key, bool is_replaced) {
  const auto found = feeds_.find({database, std::string(key)});
  if (found == feeds_.end()) return false;
  if (is_replaced && !std::exchange(found->second, true)) {
    environment_.notice(in_quotes(key) + " is the stream of a feed, and is left as it is");
  }
  return found->second;
}

// Drops the commands that would overwrite a change feed's stream with an imported stream. Other
// conflicts, such as a SET or EXPIRE on the feed's key, are passed on for the target to report.
std::optional<LiveFeeds::Commands> LiveFeeds::replace(Args args, std::uint32_t database) {
  if (feeds_.empty()) return std::nullopt;
  const kv::Call call = kv::parse_call(args);
  if (!call.is_valid() || call.once) return std::nullopt;
  const std::string_view name = call.row->name;
  const bool restores = restores_keys(name);
  if (restores || name == "del" || name == "unlink") {
    const std::size_t width = restores ? 3 : 1;
    const Args head = args.first(restores ? kFirstRestoredKey : 1);
    Commands commands(1, {head.begin(), head.end()});
    for (std::size_t at = head.size(); at + width <= args.size(); at += width) {
      const bool is_of_feed = is_feed(database, args[at], true);
      if (is_of_feed && (!restores || is_stream_payload(args[at + 2]))) continue;
      // The target will reject a feed's key. Send that key separately, so the other keys succeed.
      auto& words = is_of_feed ? commands.emplace_back(head.begin(), head.end()) : commands[0];
      for (const std::string_view word : args.subspan(at, width)) words.push_back(word);
    }
    if (commands[0].size() == head.size()) commands.erase(commands.begin());
    return commands;
  }
  const bool renames = name == "rename" || name == "renamenx" || name == "copy";
  const std::size_t at = renames ? 2 : only_key_of(call);
  const bool replaces = renames || name == "xadd" || name == "xsetid" ||
                        (name == "restore" && is_stream_payload(args[3])) ||
                        (name == "import|append" && is_stream_payload(args[4]));
  // Once the input has tried to overwrite a feed's stream, its other commands for that key, such as
  // XGROUP, are meant for the imported stream. That stream was left out, so drop them too.
  const bool may_belong = name.starts_with('x') || name == "persist" || name == "import|xnack";
  if (at == 0 || !(replaces || may_belong)) return std::nullopt;
  const bool is_left_out = is_feed(target_database_of(call).value_or(database), args[at], replaces);
  return is_left_out ? std::optional(Commands()) : std::nullopt;
}

}  // namespace holdfast::tools::importing
