#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tools/import/destination.hpp"

// The stages of an import that leave some of its commands out.
namespace holdfast::tools::importing {

bool is_about_scripts(std::string_view name);
bool is_stream_payload(std::string_view payload);
// Returns the position of the command's only key, or zero if the command has no key or several.
std::size_t only_key_of(const kv::Call& call);
// Returns the database to which MOVE or COPY … DB writes, or nullopt for any other command.
std::optional<std::uint32_t> target_database_of(const kv::Call& call);

// Which source database to import, and into which database. If `source` is unset, all are imported.
struct DatabaseChoice {
  std::optional<std::uint32_t> source = {};
  // If this is set, the import leaves the target cluster's functions and other databases alone.
  std::optional<std::uint32_t> target = {};
  // True if --target-database was given without --source-database. Data in a source database other
  // than 0 is then an error.
  bool must_be_only = false;

  std::uint32_t target_of(std::uint32_t database) const { return target.value_or(database); }
  std::string text() const;  // for example "with --source-database 1"
  // Call this when data of another database is skipped. Throws Failure if `must_be_only` is set.
  void leave_out_others() const;
};

// Keeps only the commands for the chosen source database, and sends them to the target database.
class OneDatabase {
 public:
  // `selected` is given when an import resumes. It is the database number in the last SELECT that
  // the import executed at the target.
  explicit OneDatabase(DatabaseChoice choice = {}, std::optional<std::uint32_t> selected = {})
      : choice_(choice),
        is_selected_(!choice.source || (selected ? *selected == target() : choice.source == 0U)) {}

  // Must be called before the first command.
  void begin(Destination& next) const;
  // Returns true if the caller should forward the command unchanged. Otherwise sends a replacement,
  // if any, to `next`. Throws Failure if the command moves data in from another database.
  bool passes(const Place& place, Args args, Destination& next);
  bool is_selected() const { return is_selected_; }

 private:
  std::uint32_t target() const { return choice_.target_of(choice_.source.value_or(0)); }
  void select(const Place& place, bool is_ours, Destination& next) const;
  void add_transfer(const Place& place, const kv::Call& call, Args args, Destination& next) const;
  void add_global(const Place& place, const kv::Call& call, Args args, Destination& next) const;

  DatabaseChoice choice_;
  bool is_selected_;
};

// Keeps an import from overwriting the stream of a change feed (FEED CREATE) with an older copy.
class LiveFeeds {
 public:
  // Asks the target for its feeds.
  LiveFeeds(Environment& environment, Cluster& cluster);

  // Returns the commands that take the place of this one, or nullopt if it stays as it is.
  using Commands = std::vector<std::vector<std::string_view>>;
  std::optional<Commands> replace(Args args, std::uint32_t database);
  // Returns whether `key` is a feed's stream that the input tries to overwrite, either with this
  // command (`is_replaced`) or with an earlier one.
  bool is_feed(std::uint32_t database, std::string_view key, bool is_replaced);

 private:
  Environment& environment_;
  // Maps each feed's database and key to whether the input has tried to overwrite its stream.
  std::map<std::pair<std::uint32_t, std::string>, bool> feeds_;
};

}  // namespace holdfast::tools::importing
