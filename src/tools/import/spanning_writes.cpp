#include "tools/import/spanning_writes.hpp"

#include "frontend/core/local_command.hpp"
#include "frontend/core/text.hpp"
#include "health/store_checks.hpp"
#include "kv/core/request_limits.hpp"

namespace holdfast::tools::importing {
namespace {

constexpr const char* kSpanningWrites =
    "the source has executed writes that span slots, which the store will refuse after the "
    "switch-over. ";

void give_spanning_advice(Environment& environment, Cluster& home, const std::string& finding,
                          kv::SpanningExamples examples, Attempts attempts = {}) {
  if (examples.empty()) return;
  const std::string setting(kv::kCrossSlotSetting);
  if (Fields::of_pairs(home.call({"CONFIG", "GET", setting}, attempts)).text(setting) == "split")
    examples.splittable.clear();
  if (examples.empty()) return;
  environment.notice(
      finding + health::spanning_advice(examples.splittable, examples.atomic) +
      (examples.atomic.empty()
           ? ""
           : " The data gets into another database only by an import with --target-database."));
}

// Lists the multi-key read commands that the source has executed, according to INFO commandstats.
// Whether their keys spanned slots is unknown, because reads don't appear in the replication
// stream.
kv::SpanningExamples reads_of_several_keys(Link& server) {
  const Fields called = Fields::of_info(server.call({"INFO", "commandstats"}));
  kv::SpanningExamples examples;
  for (const kv::Command* row : frontend::top_specs()) {
    const bool takes_several =
        row->keys.last != row->keys.first || row->has(kv::flag::kMovableKeys);
    if (!takes_several || row->is_write() ||
        !called.fields.contains("cmdstat_" + std::string(row->name)))
      continue;
    std::string& list = row->has(kv::flag::kSplits) ? examples.splittable : examples.atomic;
    list += (list.empty() ? "" : ", ") + frontend::shown_name(row->name);
  }
  return examples;
}

}  // namespace

void SpanningWrites::add(Args args, std::uint32_t database) {
  if (shards_.size() == 1) return;
  if (kv::same_word(args[0], "multi")) {
    transaction_.emplace(0);
  } else if (!transaction_) {
    kv::Call call = kv::parse_call(args);
    call.database = database;
    seen_.note(call);
  } else if (kv::same_word(args[0], "exec")) {
    const auto words = frontend::views(transaction_->words());
    seen_.note(kv::parse_logged_call(words));
    transaction_.reset();
  } else {
    transaction_->command(args, database);
  }
}

// Warns about writes that span slots. IMPORT NOTE stores examples of them in the target, so that
// the switch-over can repeat the warning.
void SpanningWrites::report() {
  const Attempts patiently{.patience = Attempts::kForever};
  const kv::SpanningExamples& examples = seen_.examples();
  shards_.home().call({"IMPORT", "NOTE", examples.splittable, examples.atomic}, patiently);
  give_spanning_advice(environment_, shards_.home(), kSpanningWrites, examples, patiently);
  reported_size_ = examples_size();
}

void warn_of_spanning_writes(Environment& environment, TargetShards& shards) {
  if (shards.size() == 1) return;
  const Fields noted = Fields::of_pairs(shards.home().call({"IMPORT", "STATUS"}));
  give_spanning_advice(environment, shards.home(), kSpanningWrites,
                       {noted.text("spanning-splittable"), noted.text("spanning-atomic")});
}

void warn_of_spanning_reads(Environment& environment, SourceView& source, TargetShards& shards,
                            const DatabaseChoice& databases) {
  if (shards.size() == 1) return;
  SourceView::Master& first = source.masters.front();
  if (first.about.is_cluster || databases.target.value_or(databases.source.value_or(0)) != 0)
    return;
  give_spanning_advice(environment, shards.home(),
                       "the source has served reads whose keys the import can't see. In database "
                       "0, they will fail if they span slots. ",
                       reads_of_several_keys(*first.link));
}

}  // namespace holdfast::tools::importing
