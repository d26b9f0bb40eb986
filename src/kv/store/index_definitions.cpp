#include "kv/store/index_definitions.hpp"

#include "base/checksum.hpp"
#include "kv/core/call.hpp"
#include "search/definition.hpp"

namespace holdfast::kv {
namespace {

std::string encoded_definition(const search::Definition& definition) {
  const std::vector<std::string> words = search::words_of(definition);
  return encoded_command(std::vector<std::string_view>(words.begin(), words.end()));
}

IndexDefinitions::Defined defined_by(search::Definition definition) {
  const std::string bytes = encoded_definition(definition);
  return {.definition = std::make_shared<const search::Definition>(std::move(definition)),
          .digest = checksum(bytes) | 1U,
          .bytes = bytes.size()};
}

}  // namespace

const IndexDefinitions::Defined* IndexDefinitions::find(std::uint32_t database,
                                                        std::string_view name) const {
  Name wanted(database, name);
  if (const auto alias = aliases_.find(wanted); alias != aliases_.end())
    wanted.second = alias->second;
  const auto found = indexes_.find(wanted);
  return found == indexes_.end() ? nullptr : &found->second;
}

std::vector<std::vector<std::string>> IndexDefinitions::commands_of(const Name& index) const {
  std::vector<std::vector<std::string>> commands;
  auto& create = commands.emplace_back(search::words_of(*indexes_.at(index).definition));
  create.emplace(create.begin(), "FT.CREATE");
  for (const auto& [alias, target] : aliases_) {
    if (alias.first == index.first && target == index.second)
      commands.push_back({"FT.ALIASADD", alias.second, target});
  }
  return commands;
}

void IndexDefinitions::put(std::uint32_t database, search::Definition definition) {
  Name name(database, definition.name);
  indexes_.insert_or_assign(std::move(name), defined_by(std::move(definition)));
  recount();
}

void IndexDefinitions::put_alias(Name alias, std::string index) {
  aliases_.insert_or_assign(std::move(alias), std::move(index));
  recount();
}

void IndexDefinitions::drop(const Name& name) {
  std::erase_if(aliases_, [&](const auto& alias) {
    return alias.first == name || (alias.first.first == name.first && alias.second == name.second);
  });
  indexes_.erase(name);
  recount();
}

void IndexDefinitions::drop_database(std::uint32_t database) {
  const auto is_dropped = [&](const auto& named) { return named.first.first == database; };
  std::erase_if(aliases_, is_dropped);
  std::erase_if(indexes_, is_dropped);
  recount();
}

void IndexDefinitions::recount() {
  bytes_ = 0;
  digest_ = 0;
  for (const auto& [name, defined] : indexes_) {
    bytes_ += defined.bytes;
    digest_ = checksum({}, digest_ + defined.digest + name.first);
  }
  for (const auto& [alias, index] : aliases_) {
    bytes_ += alias.second.size() + index.size();
    digest_ = checksum(index, checksum(alias.second, digest_ + alias.first));
  }
}

std::string IndexDefinitions::encoded() const {
  std::string bytes;
  if (empty()) return bytes;
  Writer out(bytes);
  out.put(static_cast<std::uint32_t>(indexes_.size()));
  for (const auto& [name, defined] : indexes_) {
    out.put(name.first);
    out.put_bytes(encoded_definition(*defined.definition));
  }
  for (const auto& [alias, index] : aliases_) {
    out.put(alias.first);
    out.put_bytes(alias.second);
    out.put_bytes(index);
  }
  return bytes;
}

bool IndexDefinitions::restore(std::string_view encoded) {
  IndexDefinitions read;
  Reader in(encoded);
  std::vector<std::string_view> words;
  for (std::uint32_t left = encoded.empty() ? 0 : in.u32(); left > 0; --left) {
    const std::uint32_t database = in.u32();
    Reader command(in.bytes());
    get_command(command, words);
    if (!in.ok() || !command.finished() || words.empty() || database >= kDatabasesMax) return false;
    auto definition = search::parse_definition(words);
    if (!definition) return false;
    read.indexes_.emplace(Name(database, words[0]), defined_by(std::move(*definition)));
  }
  while (in.ok() && !in.at_end()) {
    const std::uint32_t database = in.u32();
    const Name alias(database, in.bytes());
    const Name index(database, in.bytes());
    if (read.indexes_.contains(alias) || !read.indexes_.contains(index)) return false;
    read.aliases_.emplace(alias, index.second);
  }
  if (!in.finished()) return false;
  read.recount();
  *this = std::move(read);
  return true;
}

}  // namespace holdfast::kv
