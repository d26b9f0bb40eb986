#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "cli/backup/archive_format.hpp"
#include "cli/endpoints.hpp"
#include "client/connection.hpp"

namespace holdfast::cli {

// Gets the entries that continue an archive from the nodes of a cluster. It stays with one node
// until that fails, and tells on stderr what happens.
class EntrySource {
 public:
  struct Delivery {
    std::string entries;            // those after ArchiveHead::last
    std::uint64_t complete_ms = 0;  // if not zero, no further entry is before this time
    // If not zero, no node has the next entry any more, or the archive is new. It can continue
    // with this entry of this cluster.
    Index skip_to;
    std::uint64_t cluster = 0;
  };

  explicit EntrySource(const Endpoints& endpoints);

  // Asks one node once, and returns nothing new if that fails. With `confirms`, it also tries to
  // find out `complete_ms`. Throws BackupError if further calls can't help.
  Delivery poll(const ArchiveHead& head, bool confirms);
  // The given addresses, and those of the other members.
  Endpoints known_endpoints() const;

 private:
  // The reply to RAFT ENTRIES; see replica::EntryReads.
  struct Answer {
    std::uint64_t cluster = 0;
    Index first_in_log;
    Index commit;
    std::uint64_t unix_ms = 0;
    std::string entries;
    Index last;  // of these entries
  };
  struct Failure : std::runtime_error {
    enum class Kind : std::uint8_t {
      kPassing,
      kLasting,  // somebody must change something
      kGone,     // the node has dropped the next entry
    };
    Failure(Kind failure_kind, const std::string& text) : runtime_error(text), kind(failure_kind) {}
    static Failure of_error(const std::string& text);

    Kind kind;
  };

  void connect(const ArchiveHead& head);
  Delivery read(const ArchiveHead& head, bool confirms);
  Answer ask(Index first, const ArchiveHead& head);
  resp::Value call(const std::vector<std::string>& args, Duration time);
  void learn_members();
  Delivery give_up_node(const Failure& failure);

  const Endpoints& given_;
  std::deque<Address> addresses_;  // the first one is in use
  std::optional<client::Connection> connection_;
  bool is_caught_up_ = false;  // on this connection
  bool is_announced_ = false;  // stderr has said that this connection works
  bool has_worked_ = false;    // any connection
  Duration answer_time_;
  client::Clock::time_point members_due_;
  std::map<std::string, Failure::Kind> failures_;  // by address, in this round
  std::map<std::string, std::string> reported_;    // by address, since a connection has worked
  std::optional<client::Clock::time_point> gone_since_;
  Delivery after_gap_;
};

}  // namespace holdfast::cli
