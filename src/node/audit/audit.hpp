#pragma once

#include <set>
#include <string>

#include "node/audit/flood_limit.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Writes clients' actions to the audit log and to the server's log, with limits so that clients
// can't fill the disk.
class Audit final : public frontend::AuditLog {
 public:
  explicit Audit(const Context& node) : node_(node) {}

  void record(const frontend::AuditEntry& entry) override;
  void report_wrong_password(const std::string& address, std::string_view user) override;
  void report_missing_command(const std::string& client, std::string_view command) override;
  void report_closed_client(const std::string& address, const std::string& reason) override;

  void record_script(const replica::AuditedScript& script);
  // Records the settings that differ from `before`.
  void record_reload(const Options& before);
  void record_stop();
  void end_turn(Instant now) {
    if (now >= next_deadline()) write_sums();
  }
  Instant next_deadline() const { return floods_.minute_ends_at(); }

 private:
  void write(const frontend::AuditEntry& entry);
  void write_sums();

  const Context& node_;
  FloodLimit floods_;
  int wrong_passwords_ = 0;                              // in the current minute
  Instant wrong_passwords_until_;                        // the end of the current minute
  std::set<std::string, std::less<>> missing_commands_;  // logged by report_missing_command()
};

}  // namespace holdfast::node
