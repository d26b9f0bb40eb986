#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tools/import/filters.hpp"
#include "tools/import/pipeline.hpp"
#include "tools/import/servers.hpp"

namespace holdfast::tools::importing {

// A key that a command of OnlyMissing has left as it is, because it existed.
struct DeclinedKey {
  std::uint32_t database = 0;
  std::string name;
  // The imported value is either built by this command, or stored in the target under this name.
  Words command = {};
  std::string temporary = {};
};

// Sends commands to a cluster that also serves other clients. It counts errors and continues.
//
// Writes are batched into transactions (Pipeline::Step), and a session makes retries safe; see
// docs/exactly-once.md. A "bare" write is sent without a transaction or session. That happens if
// the command is not allowed in a transaction, or if the user may not use sessions. The import
// stops if the connection breaks while a bare write that changes data is in flight.
class Importer : public Destination, Pipeline::Guard {
 public:
  Importer(Environment& environment, Cluster& cluster)
      : environment_(environment),
        pipeline_(environment, cluster, *this, Attempts().patience),
        feeds_(environment, cluster),
        evictions_(environment, cluster) {}

  // Calls `produce`, which may use the functions below, and waits for all replies. Then prints the
  // outcome and returns the exit code. A Failure from `produce` is caught and printed too.
  int run(const std::function<void()>& produce);
  // add() and flush() throw Failure if the import can't go on.
  void add(const Place& place, Args args) override;
  void flush();
  // Forgets a transaction whose EXEC will not come.
  void discard_transaction() { open_ = {}; }
  void report_error(const std::string& text);
  // Moves the keys that were declined since the last call to `keys`.
  void take_declined(std::vector<DeclinedKey>& keys);
  // The number of commands with Place::is_temporary that have failed.
  std::uint64_t failed_parts() const { return failed_parts_; }

 private:
  void add_command(const Place& place, Args args);
  bool is_repeated_definition(const kv::Call& call);
  void check_database();
  void open_session(Link& link);
  template <class Work>
  void stop_on_failure(const Work& work);
  void report(Pipeline::Writes writes);
  Pipeline::Verdict settle_refused(const Pipeline::Step& step, Pipeline::Writes writes);

  void greet(Cluster::Node& node) override;
  void check_repeatable(bool is_bare) override;
  bool joins(const Pipeline::Write& write) override;
  Words exec_command() override;
  Pipeline::Verdict settle(const Pipeline::Step& step, Pipeline::Writes writes) override;

  Environment& environment_;
  Pipeline pipeline_;
  LiveFeeds feeds_;
  EvictionCheck evictions_;
  Pipeline::Write open_;  // a transaction that has no EXEC yet
  struct {
    std::string word = "0";
    Place place = {};
    std::optional<std::uint32_t> number = 0;
    std::uint32_t highest = 0;  // the highest database known to exist in the target
  } selected_;
  struct {
    std::string id = {};
    std::uint64_t request = 0;
    bool is_possible = true;
    // True while writes keep failing. Writes are then sent without a transaction or session,
    // because one failing write would abort the transaction of its whole batch.
    bool is_paused = false;
  } session_;
  // The number of writes before the first AUTH, HELLO, RESET or WATCH. After such a command, the
  // import can't reconnect, because a new connection would lack the state that the command has set.
  std::optional<std::uint64_t> tied_from_;
  std::uint64_t answered_ = 0;
  std::uint64_t errors_ = 0;
  std::uint64_t failed_parts_ = 0;
  std::vector<DeclinedKey> declined_;
  std::optional<std::string> stopped_;  // why nothing more can be sent
};

}  // namespace holdfast::tools::importing
