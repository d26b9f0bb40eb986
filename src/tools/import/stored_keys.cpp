#include "tools/import/stored_keys.hpp"

#include <array>

#include "resp/reply_writer.hpp"

namespace holdfast::tools::importing {
namespace {

// Throws LinkLost for a transient error, so that the request is repeated at another node.
resp::Value unless_passing(const Link& link, resp::Value reply) {
  link.throw_if_passing(reply);
  return reply;
}

}  // namespace

// Does nothing if the target lacks the database. The Importer reports that.
void StoredKeys::at_shard(std::size_t shard, std::uint32_t database,
                          const std::function<void(Link&)>& work) {
  shards_[shard].run({}, [&](Cluster::Node& node) {
    Link& link = node.link;
    if (database == 0) return work(link);
    if (unless_passing(link, link.call({"SELECT", std::to_string(database)})).is_error()) return;
    work(link);
    link.demand({"SELECT", "0"});
  });
}

void StoredKeys::at_owners(std::uint32_t database, const Words& names, const ShardWork& work) {
  std::map<std::size_t, std::pair<Words, std::vector<std::size_t>>> owned;
  for (std::size_t at = 0; at < names.size(); ++at) {
    auto& [own_names, positions] = owned[shards_.owner_of(names[at], database)];
    own_names.push_back(names[at]);
    positions.push_back(at);
  }
  for (const auto& [shard, own] : owned)
    at_shard(shard, database, [&](Link& link) { work(link, own.first, own.second); });
}

bool StoredKeys::may_have_keys(std::uint32_t database) {
  if (const auto known = has_keys_.find(database); known != has_keys_.end()) return known->second;
  bool has_keys = false;
  for (std::size_t shard = 0; shard < shards_with(database); ++shard) {
    at_shard(shard, database, [&](Link& link) {
      const resp::Value size = unless_passing(link, link.call({"DBSIZE"}));
      has_keys |= size.is_error() || text_in(size) != "0";
    });
  }
  return has_keys_[database] = has_keys;
}

std::vector<std::size_t> StoredKeys::find(std::uint32_t database, const Words& names) {
  std::vector<bool> exists(names.size());
  const auto ask = [&](Link& link, const Words& own, const std::vector<std::size_t>& positions) {
    // Usually none of the keys exists, and one command shows that. A shard refuses that command.
    if (shards_.size() == 1 && own.size() > 1) {
      Words all{"EXISTS"};
      all.insert(all.end(), own.begin(), own.end());
      if (text_in(unless_passing(link, link.call(all))) == "0") return;
    }
    std::string requests;
    for (const std::string& name : own)
      resp::write_request(std::array<std::string_view, 2>{"EXISTS", name}, requests);
    link.send(requests);
    for (const std::size_t at : positions)
      exists[at] = text_in(unless_passing(link, link.receive())) == "1";
  };
  at_owners(database, names, ask);
  std::vector<std::size_t> found;
  for (std::size_t at = 0; at < names.size(); ++at) {
    if (exists[at]) found.push_back(at);
  }
  return found;
}

void StoredKeys::read(std::uint32_t database, const Words& names, const Take& take) {
  while (!names.empty() && feeds_.size() < shards_.size())
    feeds_.emplace_back(environment_, shards_[feeds_.size()]);
  const auto ask = [&](Link& link, const Words& own, const std::vector<std::size_t>& positions) {
    const auto pass = [&](std::size_t at, const DumpedKey& key) {
      if (!key.error.empty()) link.throw_if_passing({resp::Value::Error{key.error}});
      take(at, key);
    };
    KeyReader reader(link);
    reader.request(own);
    std::vector<std::size_t> large;
    for (const std::size_t at : positions) {
      if (const DumpedKey key = reader.next(); key.is_too_large) {
        large.push_back(at);
      } else {
        pass(at, key);
      }
    }
    for (const std::size_t at : large) pass(at, reader.read(names[at], environment_.unix_ms()));
  };
  at_owners(database, names, ask);
}

DumpedKey StoredKeys::read(std::uint32_t database, const std::string& name) {
  DumpedKey found;
  read(database, {name}, [&](std::size_t /*at*/, const DumpedKey& key) { found = key; });
  return found;
}

void StoredKeys::remove(std::uint32_t database, const std::string& name) {
  at_shard(shards_.owner_of(name, database), database, [&](Link& link) {
    link.demand({"UNLINK", name});
  });
}

const Words& StoredKeys::temporary_keys(std::uint32_t database) {
  const auto [known, is_new] = temporary_keys_.try_emplace(database);
  Words& names = known->second;
  if (!is_new || !may_have_keys(database)) return names;
  const std::string pattern = std::string(kTemporaryPrefix) + "*";
  const auto scan_all = [&](Link& link) {
    std::string cursor = "0";
    do {
      const resp::Value page =
          unless_passing(link, link.call({"SCAN", cursor, "MATCH", pattern, "COUNT", "5000"}));
      if (items_in(page).size() != 2) return;  // the user may not scan
      cursor = text_in(items_in(page)[0]);
      for (const resp::Value& name : items_in(items_in(page)[1])) names.push_back(text_in(name));
    } while (cursor != "0");
  };
  for (std::size_t shard = 0; shard < shards_with(database); ++shard)
    at_shard(shard, database, scan_all);
  return names;
}

bool StoredKeys::keeps_feed(std::uint32_t database, const std::string& name) {
  return feeds_[shards_.owner_of(name, database)].is_feed(database, name, true);
}

Words StoredKeys::libraries() {
  return libraries_in(shards_.home().call({"FUNCTION", "DUMP"}));
}

}  // namespace holdfast::tools::importing
