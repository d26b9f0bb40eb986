#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "tools/import/destination.hpp"
#include "tools/import/input.hpp"

namespace holdfast::tools::importing {

// The argument with which a command sets an expiry.
struct DeadlineArgument {
  std::size_t at = 0;
  std::uint64_t number = 0;  // the argument's value, which is positive
  std::uint64_t unit_ms = 1;
  bool is_relative = false;
  bool is_of_fields = false;
};
// REQUIRES: the call is valid.
std::optional<DeadlineArgument> find_deadline(const kv::Call& call);

// Keeps keys and hash fields from expiring during an import, because a later command of the input
// may extend their TTL. Stopping the target's clock would affect other clients. So each deadline
// is "held" instead: it is shifted into the far future (kv::DeadlineShift), until release() shifts
// it back.
class HeldDeadlines : public Destination {
 public:
  HeldDeadlines(Environment& environment, Destination& next, const Target& target)
      : environment_(environment), next_(next), can_hold_(target.takes_import_commands) {}

  bool is_on = true;  // false while no later command can extend a TTL, as in an export
  // Whether relative TTLs, such as EX 60, are shifted too. False if the input is a pipe: a pipe may
  // never end, and the keys would then never expire. (Files written by Redis use absolute times.)
  bool holds_relative = true;
  // True if the input is handwritten commands. The time in EXPIRE … GT or LT is then not shifted.
  // The key may have existed before the import, with an unshifted expiry, and comparing a shifted
  // time with that expiry would give the wrong result.
  bool is_typed = false;

  void add(const Place& place, Args args) override;
  // Sends IMPORT RELEASE for the recorded keys, which restores their real expiry times.
  void release();

  bool has_held() const { return has_held_; }
  // The number of expiry times that had already passed and could not be shifted, so that their keys
  // or fields expired at once.
  std::uint64_t count_unheld() const { return unheld_; }

 private:
  // The hold functions shift deadlines by replacing arguments in words_.
  void hold(const DeadlineArgument& deadline);
  void hold_in_payload(std::size_t at, std::optional<unsigned> version);
  void hold_restored_keys();
  void note_copies(const kv::Call& call);
  void replace(std::size_t at, std::string text);
  void note(std::string_view key, std::uint32_t database);
  std::uint32_t& keyspace_of(std::uint32_t database);

  Environment& environment_;
  Destination& next_;
  bool can_hold_;
  bool has_held_ = false;
  std::uint64_t unheld_ = 0;
  std::uint32_t database_ = 0;
  // For each database, the number under which its contents were known before any SWAPDB. `notes_`
  // uses these stable numbers, so that it needs no update after a swap.
  std::vector<std::uint32_t> keyspaces_;
  // The keys for release(). Each record has the database's stable number (u32) and the key's name.
  // When this buffer is full, it is moved to the file `older_notes_`.
  std::string notes_;
  std::optional<File> older_notes_;
  std::vector<std::string_view> words_;  // the current command
  std::deque<std::string> replaced_;     // owns the replaced arguments in words_
};

}  // namespace holdfast::tools::importing
