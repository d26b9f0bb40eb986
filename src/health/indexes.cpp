#include "health/indexes.hpp"

#include <fmt/format.h>

#include "health/text.hpp"

namespace holdfast::health {
namespace {

void check_backlog(NodeId node, const IndexFacts& indexes, std::vector<Problem>& found) {
  constexpr std::uint64_t kBacklogMsMax = 2000;
  if (indexes.backlog_ms < kBacklogMsMax || indexes.is_rebuilding) return;
  found.push_back(
      {"index_backlog", Problem::Severity::kWarning, node,
       fmt::format(
           "The indexes of node {} have a backlog of {} changed keys, so its searches wait. "
           "The oldest change is {} s old.",
           node.value(), indexes.backlog, indexes.backlog_ms / 1000),
       "Change fewer or shorter documents in one request, or index fewer fields. INFO search "
       "names the index."});
}

}  // namespace

void check_indexes(const View& view, std::vector<Problem>& found) {
  for (const Member& member : view.reporting()) {
    check_backlog(member.id, member.facts->indexes, found);
    if (member.facts->indexes.without_memory.empty()) continue;
    found.push_back(
        {"index_memory", Problem::Severity::kCritical, member.id,
         fmt::format(
             "The index {} does not fit into the memory of node {}, so its searches get OOM.",
             member.facts->indexes.without_memory, member.id.value()),
         "Raise --memory-limit, delete keys, or drop an index. The node builds the index again "
         "when it has room."});
  }
}

void note_indexes(const View& view, std::vector<std::string>& notes) {
  IndexFacts furthest{.percent = 0};
  for (const Member& member : view.reporting()) {
    if (member.facts->indexes.count == 0) continue;
    const IndexFacts& own = member.facts->indexes;
    if (own.percent >= furthest.percent) furthest = own;
    if (own.backlog > 0) {
      notes.push_back(fmt::format("The indexes of node {} have a backlog of {} changed keys.",
                                  member.id.value(), own.backlog));
    }
    if (own.percent == 100 || own.is_rebuilding) continue;
    notes.push_back(fmt::format("Node {} has built {} % of an index, whose searches wait for that.",
                                member.id.value(), own.percent));
  }
  if (furthest.count == 0) return;
  notes.push_back(fmt::format("Search indexes: {}, with {} documents in {}.", furthest.count,
                              furthest.documents, size_text(furthest.bytes)));
  if (furthest.failures == 0) return;
  notes.push_back(
      fmt::format("Documents that could not be indexed: {}, most of them for the index {}. FT.INFO "
                  "names the last one, and the reason.",
                  furthest.failures, furthest.most_failures));
}

}  // namespace holdfast::health
