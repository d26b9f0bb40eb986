#include "frontend/commands/rows.hpp"
#include "frontend/core/text.hpp"
#include "health/verdict.hpp"

namespace holdfast::frontend {
namespace {

// RAFT HEALTH [RAW]: RAW returns the encoded health::View, for `holdfast doctor`.
Reply do_raft_health(LocalCall& call) {
  const bool is_raw = call.args.size() == 3 && same_word(call.args[2], "RAW");
  if (call.args.size() > 2 && !is_raw) return syntax_error();
  const health::View view = call.services.cluster.health_view();
  if (is_raw) return Reply::bulk(health::encode(view));
  const health::Verdict verdict = health::judge(view);
  Reply::Array problems;
  for (const health::Problem& problem : verdict.problems) {
    Fields fields;
    fields.add("check", problem.check);
    fields.add("severity", problem.severity_name());
    fields.add("node", problem.node.value());
    fields.add("text", problem.text);
    fields.add("advice", problem.advice);
    if (problem.shard != 0) fields.add("shard", problem.shard);
    problems.push_back(fields.take());
  }
  Fields fields;
  fields.add("ready", health::is_ready(health::readiness(view)) ? 1 : 0);
  fields.add("summary", verdict.summary);
  fields.add("problems", Reply::array(std::move(problems)));
  return fields.take();
}

}  // namespace

// clang-format off
constexpr LocalCommand kHealthTable[] = {
    {.spec = {.name = "raft|health", .arity = -2, .flags = kAdmin, .since = "7.2.0",
     .syntax = "[RAW]", .summary = "Returns the problems that this node sees in the cluster."},
     .run = do_raft_health, .kind = Kind::kNeverPaused},
};
// clang-format on
constexpr LocalRows kHealthRows{group::kRaft, kHealthTable};

}  // namespace holdfast::frontend
