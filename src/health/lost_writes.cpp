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

Problem blocked_by_put_back(const std::vector<NodeId>& suspects, const std::vector<NodeId>& down) {
  const std::string cause = fmt::format(
      "The disk of {} was put back to an earlier state, and may lack acknowledged writes.",
      nodes_text(suspects));
  const std::string way_out = "accept the loss of these writes with `holdfast member accept-loss`.";
  if (down.empty()) {
    return Problem::critical(
        "no_majority", cause + " No voter with an intact disk is left, so the cluster waits.",
        "Start the nodes with their newest disks. If those are gone, " + way_out);
  }
  return Problem::critical(
      "no_majority",
      fmt::format("{0} Perhaps only {1} can supply them, so the cluster waits for {1}.", cause,
                  nodes_text(down)),
      fmt::format("Start {} with its data; the others then catch up by themselves. If that "
                  "data is gone for good, {}",
                  nodes_text(down), way_out));
}

Problem lost_files_at(NodeId node, const std::string& loss) {
  return {"lost_files", Problem::Severity::kCritical, node,
          fmt::format("Files in the data folder of node {} are gone: {}. A restart would lose "
                      "data, so the node refuses writes with MISCONF.",
                      node.value(), loss),
          "Stop no node before `holdfast backup FILE` has saved the data. If a majority still has "
          "its files, then restart this node with an empty folder. Otherwise restore that backup; "
          "see \"A data folder that was deleted\" in docs/disasters.md."};
}

}  // namespace holdfast::health
