#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "config/options.hpp"

namespace holdfast::config {

// The form of a setting's value.
enum class Type : std::uint8_t {
  kSwitch,  // yes or no; its flag needs no value
  kChoice,  // one of `choices`; a bool or enum field stores the index of the choice
  kNumber,
  kMode,         // permissions of a file, in octal
  kSize,         // bytes
  kSizeOrShare,  // bytes, or a percentage, which is stored as a negative number
  kTime,         // needs a unit
  kSeconds,      // a time whose unit may be left out, as in Redis
  kText,
  kList,  // comma-separated; the flag may be repeated, and the file may have an array
  kPath,
  kFolder,
  kAddress,
  kMembers,  // ID=HOST:PORT,…
  kServers,  // HOST:PORT,… or URLs
  kKey,      // key material, which may contain any bytes
};

enum class Owner : std::uint8_t {
  kNode,
  kCluster,  // the effective value is replicated; the field holds what this node requests
  kNobody,   // a setting of Redis that is accepted and shown, but has no effect
  kDerived,  // a setting of Redis that is only shown; its value follows from how Holdfast works
};

// The ways in which a setting can change while the node runs.
enum class Changes : std::uint8_t { kNever, kByReload, kByReloadOrCommand };

// Whether a setting is a secret, whose value is never shown. A secret can also be read from a file:
// for the setting NAME, the setting NAME-file gives the path.
enum class Secret : std::uint8_t {
  kNo,
  kYes,
  kWithoutFlag,  // has no flag of its own, only the environment variable and NAME-file
};

using Field =
    std::variant<bool*, std::uint32_t*, std::uint64_t*, std::int64_t*,
                 std::optional<std::uint64_t>*, NodeId*, Duration*, tls::Demand*, std::string*,
                 std::optional<std::string>*, OutputLimits*, Address*, std::optional<Address>*,
                 std::vector<Address>*, std::map<NodeId, Address>*>;

// The accessor for Setting::field. `kMembers` is the chain of member pointers that leads from
// Options to the field.
template <auto... kMembers>
Field at(Options& options) {
  return &(options.*....*kMembers);
}

// The context from which CONFIG GET computes its values.
struct Situation {
  const Options& options;
  const replica::Status& status;
  Address address = {};        // this node's address for clients
  std::uint32_t database = 0;  // the database that the calling client has selected
  bool is_at_shard_port = false;
};

// A parsed value, or the error message that CONFIG SET replies with.
template <class T>
using Parsed = std::expected<T, std::string>;

inline constexpr std::array<std::string_view, 2> kNoOrYes{"no", "yes"};

// A row of the table of settings. Everything about a setting is derived from its row: the flag, the
// environment variable, the key in the configuration file, the behavior on reload and in CONFIG,
// and the entries in --help, the man page and docs/settings.md.
struct Setting {
  std::string_view name;
  // Redis's or Valkey's name, if it differs. It works as a flag, in the file and in CONFIG, but not
  // as an environment variable: scripts use names such as HOLDFAST_DIR for their own purposes.
  std::string_view redis_name = {};
  Type type = Type::kText;
  Field (*field)(Options&) = nullptr;
  // The default, in the syntax of CONFIG SET. If empty, the field keeps the initial value from the
  // struct that declares it, such as replica::Config.
  std::string_view initial = {};
  // A field from which the value follows until somebody sets it. store() clears that field, and
  // copy() copies it.
  std::uint64_t Options::*follows = nullptr;
  // The range of a number, in bytes for a size, and in microseconds for a time.
  std::int64_t min = 0;
  std::uint64_t max = INT64_MAX;
  bool may_be_auto = false;  // the word `auto` stands for the memory that the process may use
  std::span<const std::string_view> choices = kNoOrYes;
  // Checks a text, and returns it in the form in which it is stored.
  Parsed<std::string> (*normalize)(std::string_view) = nullptr;
  Owner owner = Owner::kNode;
  Changes changes = Changes::kNever;
  Secret secret = Secret::kNo;
  // Whether all nodes should have the same value; `holdfast doctor` warns if they don't. For a
  // secret or a path, the nodes need only agree on whether it is set.
  bool is_shared = false;
  // Computes the value for CONFIG GET. If null, the field's value is shown.
  std::string (*in_force)(const Situation&) = nullptr;
  // Converts a value to Redis's spelling when CONFIG GET asks for the setting by `redis_name`.
  std::string (*in_words_of_redis)(const std::string&) = nullptr;
  std::string_view help = {};
  std::string_view see = {};    // a page in docs/ that explains more
  std::string_view group = {};  // the heading in --help; settings() fills it in

  Field in(Options& options) const;
  // Parses `text` as CONFIG SET does, and stores it. After an error, the field may have any value.
  // REQUIRES: the type is neither kMembers nor kServers.
  [[nodiscard]] Parsed<void> parse(std::string_view text, Options& options) const;
  // Stores a number, bytes, microseconds, or the position of a choice. A negative number is given
  // in two's complement. REQUIRES: the number is in the row's range.
  void store(std::uint64_t number, Options& options) const;
  // The value of the field as CONFIG GET shows it; empty if it has none.
  std::string text(const Options& options) const;
  // Returns the effective value, which may be the cluster's. REQUIRES: the setting is not a secret.
  std::string shown(const Situation& situation) const;
  bool is_equal(const Options& one, const Options& other) const;
  void copy(const Options& from, Options& to) const;
};

// Holdfast's own settings in the order of --help, and then those of redis_settings().
std::span<const Setting> settings();
// The settings that exist only for compatibility with Redis (Owner::kNobody and Owner::kDerived).
std::span<const Setting> redis_settings();
// Finds a row by `name` or `redis_name`, ignoring case. Returns null if there is none.
const Setting* find_setting(std::string_view name);

}  // namespace holdfast::config
