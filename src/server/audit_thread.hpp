#pragma once

#include <memory>

#include "health/facts.hpp"
#include "node/audit/audit_lines.hpp"
#include "server/audit_file.hpp"

namespace holdfast::server {

// Writes the audit log on a thread of its own, so that a full or hanging disk stops no node. Lines
// that can't be written are counted, and the file gets their number when it works again.
class AuditThread {
 public:
  explicit AuditThread(AuditFile file);
  // Writes the lines that wait. If the disk hangs, it leaves the thread behind after some seconds.
  ~AuditThread();
  AuditThread(const AuditThread&) = delete;
  AuditThread& operator=(const AuditThread&) = delete;

  // These two never wait for the disk.
  void write(const frontend::AuditEntry& entry, const node::AuditStamp& stamp);
  health::AuditFacts facts() const;

 private:
  class Writer;

  std::unique_ptr<Writer> writer_;
};

}  // namespace holdfast::server
