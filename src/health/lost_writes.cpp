#include "health/lost_writes.hpp"

#include <fmt/format.h>

#include "health/text.hpp"

namespace holdfast::health {

Problem lost_writes_at(NodeId node, const std::string& folder) {
  return {"lost_writes", Problem::Severity::kCritical, node,
          fmt::format("Acknowledged writes are lost, probably because a disk was put back to an "
                      "earlier state. Node {} has set them aside in {}.",
                      node.value(), folder),
          fmt::format("On that node's machine, `holdfast log {0}` lists the last writes, `holdfast "
                      "backup lost.backup --data {0}` saves the data with them, and `holdfast "
                      "export lost.backup` prints it as commands. Repeat the writes that you need, "
                      "and then delete that folder or move it away.",
                      for_the_shell(folder))};
}

}  // namespace holdfast::health
