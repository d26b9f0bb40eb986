#include "tools/import/store_importer.hpp"

#include <algorithm>

#include "frontend/local_command.hpp"

namespace holdfast::tools::importing {

StoreImporter::StoreImporter(Environment& environment, Cluster& cluster) {
  if (!cluster.shard()) {
    importers_.try_emplace(kHomeShard, environment, cluster);
    return;
  }
  for (const client::ShardMap::Shard& shard : store_.emplace(environment, cluster).map().shards)
    importers_.try_emplace(shard.id, environment, store_->at(shard.id));
}

int StoreImporter::run(const std::function<void()>& produce) {
  return run_from(importers_.begin(), produce);
}

// The first shard is the innermost, so it ends and reports first.
int StoreImporter::run_from(Importers::iterator first, const std::function<void()>& produce) {
  int exit_code = 0;
  const std::function<void()> with_first = [&] { exit_code = first->second.run(produce); };
  if (std::next(first) == importers_.end()) return with_first(), exit_code;
  const int of_others = run_from(std::next(first), with_first);
  return std::max(exit_code, of_others);
}

void StoreImporter::flush() {
  for (auto& [shard, importer] : importers_) importer.flush();
}

void StoreImporter::add(const Place& place, Args args) {
  if (!store_) return home().add(place, args);
  const frontend::ClientCall call = frontend::resolve(args);
  if (call.spec() == nullptr || call.once || (call.row != nullptr && !call.is_valid()))
    return home().add(place, args);
  const kv::Command& command = *call.spec();
  const std::string_view name = command.name;
  if (name == "multi" || name == "exec") return;
  if (name == "watch" || name == "discard" || name == "auth" || name == "hello" || name == "reset")
    throw Failure(place.text() + ": " + in_quotes(name) + " can't be imported into several shards");
  if (name == "select" && args.size() == 2) database_ = database_named(args[1]).value_or(0);
  if (name == "flushall" || (name == "flushdb" && database_ == 0) ||
      command.reach == kv::Reach::kScripts)
    return add_to_all(place, args);
  const auto head = static_cast<std::size_t>(command.keys.first);
  const auto width = static_cast<std::size_t>(command.keys.step);
  const bool is_separable = name == "del" || name == "unlink" || name == "mset" ||
                            name == "import|restore" || name == "import|release";
  if (is_separable && (args.size() - head) % width == 0)
    return add_by_key(place, args, head, width);
  std::optional<std::string_view> key;
  kv::for_each_key(command.keys, args, [&](std::size_t at) { key = key.value_or(args[at]); });
  (key ? owner_of(*key) : home()).add(place, args);
}

void StoreImporter::add_to_all(const Place& place, Args args) {
  for (auto& [shard, importer] : importers_)
    importer.add(shard == kHomeShard ? place : place.uncounted(), args);
}

void StoreImporter::add_by_key(const Place& place, Args args, std::size_t head, std::size_t width) {
  std::map<ShardId, std::vector<std::string_view>> parts;
  const Args name = args.first(head);
  for (std::size_t at = head; at < args.size(); at += width) {
    const ShardId shard = store_->owner_of(args[at], database_);
    auto& words = parts.try_emplace(shard, name.begin(), name.end()).first->second;
    std::ranges::copy(args.subspan(at, width), std::back_inserter(words));
  }
  std::size_t uncounted = place.count;
  for (const auto& [shard, words] : parts) {
    Place part = place;
    part.count = static_cast<std::uint32_t>(std::min(uncounted, (words.size() - head) / width));
    uncounted -= part.count;
    importers_.at(shard).add(part, words);
  }
}

}  // namespace holdfast::tools::importing
