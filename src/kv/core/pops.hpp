#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/number_set.hpp"
#include "kv/core/batch.hpp"

// A pop removes elements and delivers them, but the log has only the removal. These types carry the
// evidence about the delivery; see docs/internals/pops.md. Malformed bytes put the Reader of each
// decode() into its error state.
namespace holdfast::kv {

// The end of a list, or of a sorted set, at which elements are popped: LEFT or RIGHT, MIN or MAX.
enum class End : bool { kFirst, kLast };

// Identifies one attempt to pop. In the log, it precedes the request; see LoggedWords.
struct Pop {
  NodeId node;                // the client's node, as an id made by far_node()
  std::uint64_t process = 0;  // a random number that differs at each start of that node
  std::uint64_t number = 0;   // counts the pops of the process, from 1
  std::uint64_t note = 0;     // the serial of the last PopNote that the process made before the pop

  using Bytes = std::array<char, 4 * sizeof(std::uint64_t)>;
  Bytes encoded() const;
  static std::optional<Pop> decode(std::string_view bytes);
};

// A process makes a note before it sends the reply to a pop. The note says which replies have not
// left.
struct PopNote {
  std::uint64_t serial = 0;  // counts the notes of the process; zero if no note is known
  NumberSet unsent = {};     // includes the numbers that the process has not used yet

  void encode(Writer& out) const;
  static PopNote decode(Reader& in);
  bool operator==(const PopNote&) const = default;
};

// Decides what happens to the elements that the pops of one process have taken. A settlement stays
// true for ever, so it may be executed late, twice, and at any shard.
struct Settlement {
  enum class Fate : std::uint8_t {
    kOpen,      // the process may still send the reply
    kSent,      // the reply may have left, so the pop stands
    kReturned,  // the reply was never sent, so the elements go back
    kInDoubt,   // the note is too old to tell, so the pop stands
  };

  std::uint64_t process = 0;
  NumberSet open = {};  // is empty if the process has ended
  PopNote note = {};

  Fate fate_of(std::uint64_t number, std::uint64_t note_before) const;
  bool may_return() const { return !note.unsent.empty(); }

  // The command is `|settle-pops process open note`. Its reply is an encoded SlotSet with the slots
  // for which the shard has done all returns.
  static constexpr std::string_view kName = "|settle-pops";
  std::vector<std::string> words() const;
  static std::optional<Settlement> parse(Args words);
};

// The last note that a member has heard from a process that is gone.
struct Testimony {
  std::uint64_t process = 0;
  PopNote note = {};

  static constexpr std::string_view kName = "|pops-heard";  // `|pops-heard process note`
  std::vector<std::string> words() const;
  static std::optional<Testimony> parse(Args words);
};

// Counts the held elements that settlements have not treated as delivered.
struct PopCounts {
  std::uint64_t returned = 0;  // they went back to their keys
  std::uint64_t in_doubt = 0;  // they stayed popped for lack of evidence

  bool operator==(const PopCounts&) const = default;
};

// Keeps the newest Testimony about each process that has recently ended.
class Testimonies {
 public:
  static constexpr std::size_t kProcessesMax = 64;

  // Has no effect if a later note of the process is known.
  void add(Testimony testimony);
  // Removes the testimony if it is older than the note with this serial.
  void forget_before(std::uint64_t process, std::uint64_t serial);
  // Returns a note with the serial zero if there is no testimony.
  const PopNote& note_of(std::uint64_t process) const;

  bool empty() const { return all_.empty(); }
  void encode(Writer& out) const;
  static Testimonies decode(Reader& in);

 private:
  std::vector<Testimony> all_;  // the oldest first
};

}  // namespace holdfast::kv
