#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace holdfast::search {
struct Definition;
}

namespace holdfast::kv {

// The replicated part of the search indexes: their definitions and aliases. In a sharded store they
// are part of the Catalog. Each node builds the contents of the indexes itself; see Indexer.
class IndexDefinitions {
 public:
  static constexpr std::size_t kCountMax = 1024;  // applies to indexes and aliases separately
  static constexpr std::size_t kBytesMax = 4 << 20;

  using Name = std::pair<std::uint32_t, std::string>;  // database number and name
  struct Defined {
    std::shared_ptr<const search::Definition> definition;
    std::uint64_t digest = 0;  // is never zero
    std::size_t bytes = 0;
  };

  const std::map<Name, Defined>& all() const { return indexes_; }
  const std::map<Name, std::string>& aliases() const { return aliases_; }  // alias to index name
  bool empty() const { return indexes_.empty(); }
  // Finds an index by its name or an alias. Returns null if there is none.
  const Defined* find(std::uint32_t database, std::string_view name) const;
  // Returns the commands that recreate an index: FT.CREATE, and an FT.ALIASADD for each alias.
  // REQUIRES: the index exists.
  std::vector<std::vector<std::string>> commands_of(const Name& index) const;

  // Adds or replaces an index. REQUIRES: no alias has its name.
  void put(std::uint32_t database, search::Definition definition);
  // REQUIRES: the index exists, and no index has the name of the alias.
  void put_alias(Name alias, std::string index);
  void drop(const Name& name);  // drops an alias, or an index with its aliases
  void drop_database(std::uint32_t database);

  // These three are zero or empty if there is no index.
  std::size_t bytes() const { return bytes_; }
  std::uint64_t digest() const { return digest_; }
  std::string encoded() const;
  bool restore(std::string_view encoded);  // returns false if the bytes are malformed

 private:
  void recount();

  std::map<Name, Defined> indexes_;
  std::map<Name, std::string> aliases_;
  std::size_t bytes_ = 0;
  std::uint64_t digest_ = 0;
};

}  // namespace holdfast::kv
