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
  std::uint64_t number = 0;  // above zero
  std::uint64_t unit_ms = 1;
  bool is_relative = false;
  bool is_of_fields = false;
};
// REQUIRES: the call is valid.
std::optional<DeadlineArgument> find_deadline(const kv::Call& call);

// Keeps keys and fields from expiring before the input has ended, because a later command may
// prolong their lives. The cluster may serve other clients, so its clock can't be stopped. Instead,
// this class moves each deadline into the far future (see kv::DeadlineShift), and notes the key.
class HeldDeadlines : public Destination {
 public:
  HeldDeadlines(Environment& environment, Destination& next, const Target& target)
      : environment_(environment), next_(next), can_hold_(target.takes_import_commands) {}

  // Times to live are not held for a pipe, which may never end. Redis writes none to its files.
  bool holds_relative = true;
  // In typed commands, GT and LT may refer to keys that the cluster had before.
  bool is_typed = false;

  void add(const Place& place, Args args) override;
  // Sends the commands that move the deadlines back.
  void release();

  bool has_held() const { return has_held_; }
  // The deadlines that had passed, and that the cluster could not hold.
  std::uint64_t count_unheld() const { return unheld_; }

 private:
  // Each replaces arguments in words_.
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
  // SWAPDB exchanges keyspaces, so the notes name each by the database that had it first.
  std::vector<std::uint32_t> keyspaces_;
  std::string notes_;  // the latest ones; for each key: u32 keyspace, bytes key
  std::optional<File> older_notes_;
  std::vector<std::string_view> words_;  // the current command
  std::deque<std::string> replaced_;     // the new ones among them
};

}  // namespace holdfast::tools::importing
