#include "cli/settings/redis_conf.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <glob.h>
#include <toml++/toml.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <map>
#include <ranges>
#include <sstream>

#include "base/integer.hpp"
#include "base/text_file.hpp"
#include "cli/settings/values.hpp"
#include "config/redis_settings.hpp"
#include "config/setting.hpp"
#include "kv/core/text.hpp"
#include "node/core/options.hpp"
#include "tools/import/redis_text.hpp"

namespace holdfast::cli {
namespace {

// A line of a redis.conf.
struct Directive {
  std::string place;  // FILE:LINE
  std::string name;   // in lower case
  std::vector<std::string> words;
  bool is_taken = false;
  std::string note = {};
  bool is_harmless = false;  // the note needs no action, and clients will see no difference

  std::string value() const { return fmt::to_string(fmt::join(words, " ")); }
};

// Returns the files that an `include` pattern matches, which may be none, as in Redis. Redis
// resolves a relative pattern against its working directory, which is unknown here. So this tries
// the directory of the including file first, and then the current directory.
std::vector<std::string> included_files(const std::string& pattern, const std::string& includer) {
  const std::string beside = std::filesystem::path(includer).parent_path() / pattern;
  for (const std::string& tried : {beside, pattern}) {
    glob_t found{};
    ::glob(tried.c_str(), 0, nullptr, &found);
    std::vector<std::string> paths(found.gl_pathv, found.gl_pathv + found.gl_pathc);
    ::globfree(&found);
    if (!paths.empty()) return paths;
  }
  if (pattern.find_first_of("*?[") == std::string::npos) return {beside};
  return {};
}

void read_directives(const std::string& path, std::vector<Directive>& all, int depth = 0) {
  constexpr int kDepthMax = 32;
  const auto text = read_small_file(path == "-" ? "/dev/stdin" : path).and_then(plain_text);
  if (!text) throw BadValue("can't read " + path + ": " + text.error());
  if (depth > kDepthMax) throw BadValue(path + " includes itself");
  for (const tools::importing::TextLine& line : tools::importing::text_lines(*text)) {
    const std::string place = fmt::format("{}:{}", path, line.number);
    const std::vector<std::string> words = line.words();
    if (words.empty()) throw BadValue(place + ": the line has unbalanced quotes");
    Directive directive{place, kv::lower_case(words[0]), {words.begin() + 1, words.end()}};
    const bool is_name = directive.name.find_first_not_of(
                             "abcdefghijklmnopqrstuvwxyz0123456789-_.") == std::string::npos;
    if (!is_name || (words.size() == 1 ? directive.name != "save" : words[1] == "="))
      throw BadValue(place + ": a line of a redis.conf has the form NAME VALUE");
    if (directive.name == "include") {
      const std::vector<std::string> files = included_files(directive.value(), path);
      for (const std::string& file : files) read_directives(file, all, depth + 1);
      directive.is_taken = true;
      if (files.empty()) directive.note = "no file matches";
    }
    all.push_back(std::move(directive));
  }
}

std::string as_toml_string(std::string_view text) {
  std::ostringstream quoted;
  quoted << toml::toml_formatter(toml::value<std::string>(text),
                                 toml::format_flags::allow_unicode_strings);
  return quoted.str();
}

// Values of Redis settings that Holdfast spells differently or only approximates.
struct OtherValue {
  std::string_view name;
  std::string_view theirs;
  std::string_view ours;
};
constexpr OtherValue kOtherValues[] = {
    {"io-threads", "1", "0"},
    {"loglevel", "nothing", "error"},
    {"log-format", "legacy", "text"},
    {"log-format", "logfmt", "text"},
    {"enable-debug-command", "local", "no"},
};

// Redis settings that Holdfast does not need. The user gets a note that says why each was dropped.
// That note is marked as harmless, because it calls for no action.
constexpr std::string_view kNeedless[] = {
    "save",    "appendonly", "appendfsync",           "daemonize",
    "pidfile", "supervised", "min-replicas-to-write", "min-replicas-max-lag",
};

// Translates a redis.conf into a Holdfast configuration file. Each value is parsed and formatted
// again, because a redis.conf has the syntax of CONFIG SET, which differs from that of our file.
class RedisConf {
 public:
  explicit RedisConf(const std::string& path) {
    read_directives(path, directives_);
    if (directives_.empty()) throw BadValue(path + " has no settings");
  }

  RedisTranslation translate() {
    set("data", "/var/lib/holdfast");
    if (Directive* dir = take("dir"))
      dir->note = "Holdfast needs a folder of its own; check `data`";
    translate_mode();
    translate_listener();
    translate_password();
    for (Directive& directive : directives_) {
      if (!directive.is_taken) translate_by_row(directive);
    }
    std::ranges::stable_partition(directives_, std::not_fn(&Directive::is_harmless));
    for (const Directive& directive : directives_) {
      if (!directive.note.empty()) result_.notes.push_back(about(directive, directive.note));
    }
    if (options_.replica.pending_bytes_max < 2 * options_.value_bytes_max)
      set("max-pending-bytes", std::to_string(2 * options_.value_bytes_max));
    if (const auto error = node::check(options_))
      result_.mistakes.push_back("a node does not start with these settings: " + *error);
    result_.toml = "# A cluster of one node. For several, add id, peer-listen and cluster.\n";
    for (const std::string& line : std::views::values(lines_)) result_.toml += line;
    return std::move(result_);
  }

 private:
  static std::string about(const Directive& directive, const std::string& text) {
    return fmt::format("{}: {}: {}", directive.place, directive.name, text);
  }
  void refuse(const Directive& directive, const std::string& reason) {
    result_.mistakes.push_back(about(directive, "the value is left out: " + reason));
  }

  // Marks all lines with this name as handled. Returns the last one, which Redis would use, or
  // null.
  Directive* take(std::string_view name) {
    Directive* last = nullptr;
    for (Directive& directive : directives_) {
      if (directive.name != name) continue;
      directive.is_taken = true;
      last = &directive;
    }
    return last;
  }
  std::uint16_t take_port(std::string_view name, std::uint16_t usual) {
    const Directive* directive = take(name);
    if (directive == nullptr) return usual;
    const auto port = parse_unsigned<std::uint16_t>(directive->value());
    if (!port) refuse(*directive, "it is no port");
    return port.value_or(usual);
  }
  // Drops the lines that begin with `prefix`. They have no effect, because they depend on another
  // setting that is not enabled. `missing` is the name of that setting.
  void skip(std::string_view prefix, std::string_view missing) {
    for (Directive& directive : directives_) {
      if (!directive.name.starts_with(prefix) || std::exchange(directive.is_taken, true)) continue;
      directive.note = fmt::format("left out, because it has no effect without {}", missing);
      directive.is_harmless = true;
    }
  }

  void set(std::string_view name, const std::string& value, const Directive* origin = nullptr) {
    const config::Setting& row = *config::find_setting(name);
    config::Options changed = options_;
    if (const auto parsed = row.parse(value, changed); !parsed) {
      if (origin != nullptr) return refuse(*origin, parsed.error());
      return result_.mistakes.push_back(fmt::format("{} is left out: {}", name, parsed.error()));
    }
    options_ = std::move(changed);
    std::string text = row.text(options_);
    const bool is_size = row.type == config::Type::kSize || row.type == config::Type::kSizeOrShare;
    if (const auto bytes = parse_unsigned<std::uint64_t>(text); bytes && is_size)
      text = size_as_text(*bytes);
    lines_[&row] = text.empty() ? ""
                                : fmt::format("{} = {}\n", row.name,
                                              parse_integer(text) ? text : as_toml_string(text));
  }

  void translate_mode() {
    Directive* enabled = take("cluster-enabled");
    const bool is_cluster = enabled != nullptr && kv::same_word(enabled->value(), "yes");
    set("redis-mode", is_cluster ? "cluster" : "standalone");
    if (!is_cluster) return skip("cluster-", "cluster-enabled");
    enabled->note = "one cluster of Holdfast has all slots, until `holdfast shard add` adds others";
  }

  // Returns the one host to listen on, chosen from Redis's `bind` list. Without `bind`, Redis
  // listens on all interfaces. A leading '-', which marks an address as optional in Redis, is
  // dropped.
  std::string take_host() {
    Directive* bind = take("bind");
    if (bind == nullptr) return "0.0.0.0";
    Address chosen;
    for (std::string host : bind->words) {
      if (host.starts_with('-')) host.erase(0, 1);
      if (host == "*") host = "0.0.0.0";
      if (host == "::*") host = "::";
      if (chosen.host.empty() || (chosen.is_loopback() && !Address{host}.is_loopback()))
        chosen.host = host;
    }
    if (chosen.host.empty()) chosen.host = "127.0.0.1";
    if (bind->words.size() > 1) bind->note = "a node listens at one address, here " + chosen.host;
    return chosen.host;
  }

  void translate_listener() {
    const std::uint16_t usual_port = options_.listen.port;
    const std::uint16_t plain_port = take_port("port", usual_port);
    const std::uint16_t tls_port = take_port("tls-port", 0);
    Address listen{take_host(), tls_port != 0 ? tls_port : plain_port};
    if (listen.port == 0) {
      listen = options_.listen;
      take("port")->note = "a node always has a port, here only for this machine";
    }
    set("listen", listen.to_string());
    translate_announcement(listen, tls_port != 0);
    if (tls_port == 0) return skip("tls-", "tls-port");
    set("tls-auth-clients", "yes");  // the default of Redis
    if (plain_port == 0) return;
    take("tls-port")->note = fmt::format(
        "a node has one port, so {} is closed. `allow-plaintext` admits clients without TLS at {}",
        plain_port, tls_port);
  }

  void translate_announcement(const Address& listen, bool uses_tls) {
    const bool is_cluster = !options_.is_standalone;
    const std::string prefix = is_cluster ? "cluster-announce-" : "replica-announce-";
    const Directive* host = take(prefix + "ip");
    if (host == nullptr && is_cluster) host = take(prefix + "hostname");
    Address announced = listen;
    if (host != nullptr && !host->value().empty()) announced.host = host->value();
    if (announced.is_wildcard()) return;
    std::uint16_t port = is_cluster && uses_tls ? take_port(prefix + "tls-port", 0) : 0;
    if (port == 0) port = take_port(prefix + "port", 0);
    if (port != 0) announced.port = port;
    if (announced != listen) set("advertise", announced.to_string(), host);
  }

  // Replaces `requirepass` with a password file that the user must create. The node does not start
  // without that file, so it can't run unprotected by mistake.
  void translate_password() {
    constexpr std::string_view kFile = "/etc/holdfast/password";
    Directive* password = take("requirepass");
    if (password == nullptr || password->value().empty()) return;
    lines_[config::find_setting("password")] = fmt::format("password-file = \"{}\"\n", kFile);
    password->note = fmt::format("passwords are not printed; write this one into {}", kFile);
  }

  void translate_by_row(Directive& directive) {
    const config::Setting* row = config::find_setting(directive.name);
    const bool is_own =
        row != nullptr && row->secret == config::Secret::kNo &&
        (row->owner == config::Owner::kNode || row->owner == config::Owner::kCluster) &&
        row->type != config::Type::kMembers && row->type != config::Type::kServers;
    if (!is_own) {
      std::string_view advice = config::advice_for_redis_setting(directive.name);
      const bool only_tunes = row != nullptr && row->owner == config::Owner::kNobody;
      directive.is_harmless =
          advice.empty() ? only_tunes : std::ranges::count(kNeedless, directive.name) > 0;
      if (advice.empty() && only_tunes) advice = "it only tunes Redis";
      directive.note = fmt::format("no counterpart{}{}", advice.empty() ? "" : "; ", advice);
      if (directive.name == "aclfile" ||
          (directive.name == "user" && directive.words[0] == "default"))
        directive.note += ". If `default` has a password there, set `password-file`";
      return;
    }
    std::string value = directive.value();
    for (const auto& [name, theirs, ours] : kOtherValues) {
      if (directive.name != name || !kv::same_word(value, theirs)) continue;
      value = ours;
      directive.note = fmt::format("{} becomes {}", theirs, ours);
    }
    set(row->name, value, &directive);
    if (row->name == "maxmemory" && options_.maxmemory != 0)
      directive.note = "the same data may need more memory in Holdfast";
  }

  std::vector<Directive> directives_;
  config::Options options_;
  std::map<const config::Setting*, std::string> lines_;  // in the order of config::settings()
  RedisTranslation result_;
};

}  // namespace

RedisTranslation translate_redis_conf(const std::string& path) {
  return RedisConf(path).translate();
}

}  // namespace holdfast::cli
