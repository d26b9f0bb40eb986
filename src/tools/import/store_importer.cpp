#include "tools/import/store_importer.hpp"

#include <algorithm>

#include "frontend/core/local_command.hpp"
#include "kv/core/text.hpp"

namespace holdfast::tools::importing {

StoreImporter::StoreImporter(Environment& environment, Cluster& cluster)
    : shards_(environment, cluster) {
  shards_.hold_slots(environment);
  for (Cluster& shard : shards_) importers_.emplace_back(environment, shard);
}

int StoreImporter::run(const std::function<void()>& produce) {
  return run_from(importers_.begin(), produce);
}

// Nests the Importer::run() calls of all shards around `produce`. The first shard is the innermost,
// so it finishes and reports first.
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

std::vector<DeclinedKey> StoreImporter::take_declined() {
  std::vector<DeclinedKey> keys;
  for (Importer& importer : importers_) importer.take_declined(keys);
  return keys;
}

std::uint64_t StoreImporter::failed_parts() const {
  std::uint64_t sum = 0;
  for (const Importer& importer : importers_) sum += importer.failed_parts();
  return sum;
}

void StoreImporter::discard_transaction() {
  transaction_.clear();
  home().discard_transaction();
}

void StoreImporter::add(const Place& place, Args args) {
  if (shards_.size() == 1) return home().add(place, args);
  const auto is = [](Args words, std::string_view name) {
    return words.size() == 1 && kv::same_word(words[0], name);
  };
  if (transaction_.empty() && !is(args, "multi")) return distribute(place, args);
  transaction_.emplace_back(place, Words(args.begin(), args.end()));
  if (is(kv::parse_call(args).args, "exec")) end_transaction();
}

// Sends the queued transaction. As in Redis, a malformed command discards the whole transaction. To
// get the errors reported, the home shard is then sent only MULTI, the malformed commands and EXEC.
void StoreImporter::end_transaction() {
  const auto queued = std::exchange(transaction_, {});
  const auto is_malformed = [](const auto& command) {
    const std::vector<std::string_view> args(command.second.begin(), command.second.end());
    const frontend::ClientCall call = frontend::resolve(args);
    return call.spec() == nullptr || (call.row != nullptr && !call.is_valid());
  };
  const bool is_discarded = std::ranges::any_of(queued, is_malformed);
  for (const auto& command : queued) {
    const std::vector<std::string_view> args(command.second.begin(), command.second.end());
    if (!is_discarded) {
      distribute(command.first, args);
    } else if (&command == &queued.front() || &command == &queued.back() || is_malformed(command)) {
      home().add(command.first, args);
    }
  }
}

void StoreImporter::distribute(const Place& place, Args args) {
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
