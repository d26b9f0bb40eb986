#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "config/options.hpp"
#include "kv/core/rules.hpp"

namespace holdfast::config {

// The form of a setting's value.
enum class Type : std::uint8_t {
  kSwitch,  // yes or no; its flag needs no value
  kChoice,  // one of `choices`; a bool or an enum gets the position of the word
  kNumber,
  kMode,         // permissions of a file, in octal
  kSize,         // bytes
  kSizeOrShare,  // bytes, or a percentage, which is stored as a negative number
  kTime,         // needs a unit
  kSeconds,      // a time whose unit may be left out, as in Redis
  kText,
  kList,  // a text with commas; its flag may be repeated, and the file may have an array
  kPath,
  kFolder,
  kAddress,
  kMembers,  // ID=HOST:PORT,…
  kServers,  // HOST:PORT,… or URLs
  kKey,      // a text that nobody types, so it may have any bytes
};

enum class Owner : std::uint8_t {
  kNode,
  kCluster,  // the value in force is replicated; the field has the one that this node wants
  kNobody,   // a setting of Redis that is accepted and shown, but has no effect
  kDerived,  // a setting of Redis that is only shown; its value follows from how Holdfast works
};

// The ways in which a setting can change while the node runs.
enum class Changes : std::uint8_t { kNever, kByReload, kByReloadOrCommand };

// A secret is never shown. The setting NAME-file names a file that has it.
enum class Secret : std::uint8_t {
  kNo,
  kYes,
  kWithoutFlag,  // the secret itself can only be given by its variable
};

using Field =
    std::variant<bool*, std::uint32_t*, std::uint64_t*, std::int64_t*,
                 std::optional<std::uint64_t>*, NodeId*, Duration*, tls::Demand*, std::string*,
                 std::optional<std::string>*, OutputLimits*, Address*, std::optional<Address>*,
                 std::vector<Address>*, std::map<NodeId, Address>*>;

// Names a field of Options for a row, by the members that lead to it.
template <auto... kMembers>
Field at(Options& options) {
  return &(options.*....*kMembers);
}

// The facts from which CONFIG GET takes its values.
struct Situation {
  const Options& options;
  const replica::Status& status;
  Address address = {};        // at which clients reach this node
  std::uint32_t database = 0;  // of the client that asks
  bool is_at_shard_port = false;
};

// The error is the reason as CONFIG SET gives it.
template <class T>
using Parsed = std::expected<T, std::string>;

inline constexpr std::array<std::string_view, 2> kNoOrYes{"no", "yes"};

// A row of the table of settings. The flag, the variable, the key in the file, a reload, CONFIG GET
// and SET, --help, the man page and docs/settings.md all follow from it.
struct Setting {
  std::string_view name;
  // Redis's or Valkey's name, if it differs. It works as a flag, in the file and in CONFIG. It has
  // no variable, because scripts use names such as HOLDFAST_DIR for their own purposes.
  std::string_view redis_name = {};
  Type type = Type::kText;
  Field (*field)(Options&) = nullptr;
  // The default, as CONFIG SET would take it. If it is empty, the field keeps the default of its
  // own type, such as replica::Config.
  std::string_view initial = {};
  // The range of a number, in bytes for a size, and in microseconds for a time.
  std::int64_t min = 0;
  std::uint64_t max = INT64_MAX;
  bool may_be_auto = false;  // the word `auto` stands for the memory that the process may use
  std::span<const std::string_view> choices = kNoOrYes;
  // Checks a text, and returns it in the form in which it is stored.
  Parsed<std::string> (*normalize)(std::string_view) = nullptr;
  Owner owner = Owner::kNode;
  kv::Feature feature = {};  // without which the cluster can't have this setting
  Changes changes = Changes::kNever;
  Secret secret = Secret::kNo;
  // The doctor warns if the nodes differ in it; for a secret, in whether it is set.
  bool is_shared = false;
  // The value for CONFIG GET, if it is not that of the field.
  std::string (*in_force)(const Situation&) = nullptr;
  // Translates a value for CONFIG GET of `redis_name`, if Redis has other words for it.
  std::string (*in_words_of_redis)(const std::string&) = nullptr;
  std::string_view help = {};
  std::string_view see = {};    // a page in docs/ that explains more
  std::string_view group = {};  // the heading in --help; settings() fills it in

  Field in(Options& options) const;
  // Stores a value as CONFIG SET takes it. After an error, the field may have any value.
  // REQUIRES: the type is neither kMembers nor kServers.
  [[nodiscard]] Parsed<void> parse(std::string_view text, Options& options) const;
  // Stores a number, bytes, microseconds, or the position of a choice. A negative number is given
  // in two's complement. REQUIRES: the number is in the row's range.
  void store(std::uint64_t number, Options& options) const;
  // The value of the field as CONFIG GET shows it; empty if it has none.
  std::string text(const Options& options) const;
  // The value that counts, which may be the cluster's. REQUIRES: the setting is no secret.
  std::string shown(const Situation& situation) const;
  bool is_equal(const Options& one, const Options& other) const;
  void copy(const Options& from, Options& to) const;
};

// Holdfast's own settings in the order of --help, and then those of redis_settings().
std::span<const Setting> settings();
// The rows whose owner is kNobody or kDerived.
std::span<const Setting> redis_settings();
// Finds a row by either of its names, in any case. Returns null if there is none.
const Setting* find_setting(std::string_view name);

}  // namespace holdfast::config
