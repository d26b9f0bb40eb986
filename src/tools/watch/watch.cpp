#include "tools/watch/watch.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/locale/utf.hpp>
#include <map>
#include <optional>
#include <ranges>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/escape.hpp"
#include "tools/common/terminal.hpp"
#include "tools/watch/feed_reader.hpp"

namespace holdfast::tools::watching {

namespace {

namespace utf = boost::locale::utf;

// Quotes `bytes` as a JSON string, or in redis-cli's syntax. If `bytes` is not valid UTF-8, the
// JSON result is the object {"hex":"…"} instead of a string.
std::string as_string(std::string_view bytes, bool json) {
  std::string text = "\"";
  for (std::string_view rest = bytes; !rest.empty();) {
    const auto* end = rest.begin();
    const utf::code_point code = utf::utf_traits<char>::decode(end, rest.end());
    const bool is_valid = code != utf::illegal && code != utf::incomplete;
    if (!is_valid && json) {
      return fmt::format(R"({{"hex":"{:02x}"}})", fmt::join(std::as_bytes(std::span(bytes)), ""));
    }
    const std::string_view character(rest.begin(), is_valid ? end : rest.begin() + 1);
    rest.remove_prefix(character.size());
    const bool is_control = code != '\n' && (code < ' ' || (code >= 0x7f && code < 0xa0));
    if (json && is_control) {
      text += fmt::format("\\u{:04x}", code);
    } else {
      text += is_valid && code >= 0xa0 ? character : with_escapes(character, "\"\\\n");
    }
  }
  return text + '"';
}

std::string text_line(const Change& change) {
  const std::string key = as_string(change.key, false);
  const bool is_plain = !change.key.empty() && key.size() == change.key.size() + 2 &&
                        change.key.find_first_of(" '") == std::string::npos;
  std::string line = change.event + " " + (is_plain ? change.key : key);
  if (change.type == "none") return line;
  if (change.type != "string" || !change.value) line += " (" + change.type + ")";
  if (!change.value) return line;
  for (const std::string& element : *change.value) line += " " + as_string(element, false);
  return line;
}

std::string json_line(const Change& change) {
  std::string line =
      fmt::format(R"({{"event":{},"key":{},"revision":{},"type":{})", as_string(change.event, true),
                  as_string(change.key, true), change.revision, as_string(change.type, true));
  if (change.value) {
    const auto quote = [](const std::string& element) { return as_string(element, true); };
    const std::string elements =
        fmt::to_string(fmt::join(*change.value | std::views::transform(quote), ","));
    const bool is_text = change.type == "string" || change.type == "ReJSON-RL";
    line += R"(,"value":)" + (is_text ? elements : "[" + elements + "]");
  }
  return line + fmt::format(R"(,"more":{}}})", change.more);
}

// Writes the lines of `holdfast watch` to stdout. They are valid UTF-8 without control characters,
// whatever the keys and values are.
class Printer {
 public:
  Printer(Environment& environment, bool json) : environment_(environment), json_(json) {}

  void print(const Change& change) {
    constexpr std::size_t kBufferBytes = 64 << 10;
    lines_ += (json_ ? json_line(change) : text_line(change)) + "\n";
    if (lines_.size() >= kBufferBytes) flush();
  }

  void print_mark(std::string_view event) {
    lines_ += json_ ? fmt::format("{{\"event\":\"{}\"}}\n", event) : std::string(event) + "\n";
  }

  // Throws OutputClosed if the reader has gone, even if there is nothing to write.
  void flush() { environment_.print(std::exchange(lines_, {})); }

 private:
  Environment& environment_;
  bool json_;
  std::string lines_;
};

constexpr std::size_t kElementsMax = 100;  // larger collections are shown without their elements
constexpr std::size_t kKeysAtOnce = 500;

// Returns a SCAN pattern for the keys with `prefix`. Patterns have a length limit, so a long prefix
// is truncated, and the pattern may then match other keys too.
std::string pattern_for(std::string_view prefix) {
  constexpr std::size_t kUsedBytes = 400;
  std::string pattern;
  for (const char c : prefix.substr(0, kUsedBytes)) pattern += {'\\', c};
  return pattern + "*";
}

// Returns the command that reads the key's value; empty for a stream, Bloom filter or missing key.
Words command_for_value(const Change& change) {
  const std::string most = std::to_string(kElementsMax);
  const std::string beyond = std::to_string(kElementsMax + 1);
  if (change.type == "string") return {"GET", change.key};
  if (change.type == "ReJSON-RL") return {"JSON.GET", change.key};
  if (change.type == "hash") return {"HSCAN", change.key, "0", "COUNT", beyond};
  if (change.type == "set") return {"SSCAN", change.key, "0", "COUNT", beyond};
  if (change.type == "list") return {"LRANGE", change.key, "0", most};
  if (change.type == "zset") return {"ZRANGE", change.key, "0", most, "WITHSCORES"};
  return {};
}

std::optional<Words> value_in(const resp::Value& reply, const std::string& type) {
  if (type == "string" || type == "ReJSON-RL") return Words{text_in(reply)};
  const bool is_scan = type == "hash" || type == "set";
  if (is_scan && text_in(items_in(reply).at(0)) != "0") return std::nullopt;
  Words elements = texts_in(is_scan ? items_in(reply).at(1) : reply);
  const std::size_t most = type == "hash" || type == "zset" ? 2 * kElementsMax : kElementsMax;
  return elements.size() <= most ? std::optional(std::move(elements)) : std::nullopt;
}

bool has_one_owner(const WatchOptions& options) {
  return options.database != 0 || !hash_tag_of(options.prefix).empty();
}

class KeyWatcher {
 public:
  KeyWatcher(Environment& environment, Nodes& node, const WatchOptions& options)
      : environment_(environment),
        options_(options),
        node_(node),
        feed_(environment, node, options),
        printer_(environment, options.json) {}

  [[noreturn]] void run() {
    for (bool has_printed = false;;) {
      try {
        print_state();
        has_printed = true;
        while (true) print_changes();
      } catch (const FeedGap& lost) {
        environment_.notice(std::string(lost.what()) + "; reading the state again");
        if (std::exchange(has_printed, false)) printer_.print_mark("reset");
        printer_.flush();
      } catch (const HasShards&) {
        // The store has shards. Rethrow, so that watch_prefix() restarts the watch at the shard
        // that owns the keys.
        if (has_printed && has_one_owner(options_)) printer_.print_mark("reset");
        printer_.flush();
        throw;
      }
    }
  }

 private:
  using Keys = std::map<std::string, Change>;

  // Prints a consistent snapshot of the keys. They may change during the scan, so the feed's
  // entries from that period are applied on top of the scan's result.
  void print_state() {
    feed_.begin_now();
    Keys keys = scan();
    feed_.note_end();
    std::map<std::string, Change> changed;
    while (feed_.is_behind() || feed_.is_inside_request()) {
      for (Change& change : feed_.read()) changed[change.key] = change;
    }
    std::vector<Change*> remaining;
    for (auto& [key, change] : changed) {
      keys.erase(key);
      if (change.type != "none") remaining.push_back(&(keys[key] = std::move(change)));
    }
    fetch_values(remaining);
    for (auto& [key, change] : keys) {
      change.event = "state";
      change.more = 0;
      printer_.print(change);
    }
    printer_.print_mark("ready");
    printer_.flush();
  }

  Keys scan() {
    Keys keys;
    StatusLine status(environment_);
    const std::string pattern = pattern_for(options_.prefix);
    for (std::string cursor; cursor != "0";) {
      feed_.keep_alive();
      if (status.is_due()) status.show("scanning: " + std::to_string(keys.size()) + " keys so far");
      const resp::Value page = node_.call_at_owner(
          {"SCAN", cursor.empty() ? "0" : cursor, "MATCH", pattern, "COUNT", "1000"});
      cursor = text_in(items_in(page).at(0));
      Words names;
      for (const resp::Value& item : items_in(items_in(page).at(1))) {
        std::string name = text_in(item);
        if (name.starts_with(options_.prefix) && !feed_.is_stream(name)) {
          names.push_back(std::move(name));
        }
      }
      if (!names.empty()) add_keys(names, keys);
    }
    return keys;
  }

  void add_keys(const Words& names, Keys& keys) {
    std::vector<Words> commands;
    for (const std::string& name : names) {
      commands.push_back({"REVISION", name});
      commands.push_back({"TYPE", name});
    }
    const auto replies = node_.call_all(commands);
    std::vector<Change*> added;
    for (std::size_t i = 0; i < names.size(); ++i) {
      const auto* type = std::get_if<resp::Value::Status>(&replies[2 * i + 1].value);
      if (type == nullptr || type->text == "none") continue;
      keys[names[i]] = {.event = {},
                        .key = names[i],
                        .revision = number_in(replies[2 * i]).value_or(0),
                        .type = type->text};
      added.push_back(&keys[names[i]]);
    }
    fetch_values(added);
  }

  void fetch_values(const std::vector<Change*>& changes) {
    std::vector<Change*> lacking;
    for (Change* change : changes) {
      if (!change->value && !command_for_value(*change).empty()) lacking.push_back(change);
    }
    for (std::size_t at = 0; at < lacking.size(); at += kKeysAtOnce) {
      fetch_some_values(std::span(lacking).subspan(at, std::min(kKeysAtOnce, lacking.size() - at)));
    }
  }

  // Reads the values of the changed keys. A value is used only if its key still has the change's
  // revision afterwards. Otherwise the change gets no value, and the feed will deliver a newer one.
  void fetch_some_values(std::span<Change* const> changes) {
    feed_.keep_alive();
    std::vector<Words> commands;
    for (const Change* change : changes) {
      commands.push_back(command_for_value(*change));
      commands.push_back({"REVISION", change->key});
    }
    const auto replies = node_.call_all(commands);
    for (std::size_t i = 0; i < changes.size(); ++i) {
      Change& change = *changes[i];
      if (number_in(replies[2 * i + 1]).value_or(0) == change.revision &&
          !replies[2 * i].is_error()) {
        change.value = value_in(replies[2 * i], change.type);
      }
    }
  }

  void print_changes() {
    std::vector<Change> changes = feed_.read();
    std::map<std::string_view, Change*> last_by_key;
    for (Change& change : changes) last_by_key[change.key] = &change;
    std::vector<Change*> newest;
    newest.reserve(last_by_key.size());
    for (const auto& [key, change] : last_by_key) newest.push_back(change);
    fetch_values(newest);
    for (const Change& change : changes) printer_.print(change);
    printer_.flush();
  }

  Environment& environment_;
  const WatchOptions& options_;
  Nodes& node_;
  FeedReader feed_;
  Printer printer_;
};

}  // namespace

}  // namespace holdfast::tools::watching

int holdfast::tools::watch_prefix(Environment& environment, Cluster& cluster,
                                  const WatchOptions& options, Duration timeout) {
  watching::Nodes nodes(environment, cluster, options, timeout);
  try {
    watching::KeyWatcher(environment, nodes, options).run();
  } catch (const Interrupted&) {
    return 0;
  } catch (const OutputClosed&) {
    return 0;
  } catch (const HasShards&) {
    WatchOptions in_slot = options;
    in_slot.feed_suffix = hash_tag_of(options.prefix);
    if (!watching::has_one_owner(options)) {
      throw Failure(
          "the store has several shards, so in database 0 the prefix needs a hash tag, such as "
          "'{config}'");
    }
    Store store(environment, cluster, {.patience = timeout});
    return watch_prefix(environment, store.at(store.owner_of(options.prefix, options.database)),
                        in_slot, timeout);
  }
}
