#include "tools/import/store_importer.hpp"

#include <algorithm>

#include "frontend/local_command.hpp"

namespace holdfast::tools::importing {

StoreImporter::StoreImporter(Environment& environment, Cluster& cluster)
    : shards_(environment, cluster) {
  for (Cluster& shard : shards_) importers_.emplace_back(environment, shard);
}

int StoreImporter::run(const std::function<void()>& produce) {
  return run_from(importers_.begin(), produce);
}

// The first shard is the innermost, so it ends and reports first.
int StoreImporter::run_from(Importers::iterator first, const std::function<void()>& produce) {
  int exit_code = 0;
  const std::function<void()> with_first = [&] { exit_code = first->run(produce); };
  if (std::next(first) == importers_.end()) return with_first(), exit_code;
  const int of_others = run_from(std::next(first), with_first);
  return std::max(exit_code, of_others);
}

void StoreImporter::flush() {
  for (Importer& importer : importers_) importer.flush();
}

void StoreImporter::add(const Place& place, Args args) {
  if (shards_.size() == 1) return home().add(place, args);
  const frontend::ClientCall call = frontend::resolve(args);
  const std::string_view name = call.local == nullptr || call.once ? "" : call.local->spec.name;
  if (name == "multi" || name == "exec") return;
  if (name == "watch" || name == "discard" || name == "auth" || name == "hello" || name == "reset")
    throw Failure(place.text() + ": " + in_quotes(name) + " can't be imported into several shards");
  if (name == "select" && args.size() == 2) database_ = database_named(args[1]).value_or(0);
  const auto take = [this](std::size_t shard, const Place& at, Args part) {
    importers_[shard].add(at, part);
  };
  if (!shards_.route(place, args, database_, take))
    report_error(place.text() + ": " + in_quotes(args[0]) + " has keys of several shards");
}

}  // namespace holdfast::tools::importing
