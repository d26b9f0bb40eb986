#include "tools/import/stored_indexes.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <span>

#include "kv/rdb/rdb_module.hpp"
#include "tools/import/snapshot_reader.hpp"

namespace holdfast::tools::importing {
namespace {

using StoredNumbers = std::span<const std::uint64_t>;

constexpr std::uint64_t kStoredTag = 0x08;
constexpr std::uint64_t kStoredVector = 0x10;

// Decodes a vector field's options. `numbers` has, in this order:
// - the vector's size in bytes, and the algorithm;
// - two more numbers if the algorithm is 2, which means HNSW since RediSearch 2.8;
// - the element type, the dimensions and the metric;
// - for HNSW, at the very end: M, EF_CONSTRUCTION and EF_RUNTIME.
search::VectorFormat stored_vector_format(StoredNumbers numbers) {
  using enum search::Metric;
  constexpr std::array kMetrics{kL2, kInnerProduct, kCosine};
  const std::size_t type_at = numbers.size() > 1 && numbers[1] == 2 ? 4 : 2;
  if (numbers.size() < type_at + 5 || numbers[type_at + 2] >= kMetrics.size()) return {};
  search::VectorFormat format{.dimensions = static_cast<std::uint32_t>(numbers[type_at + 1]),
                              .is_double = numbers[type_at] == 1,
                              .metric = kMetrics.at(numbers[type_at + 2]),
                              .is_hnsw = numbers[1] != 0};
  if (format.is_hnsw) {
    format.edges = static_cast<std::uint32_t>(numbers.last(3)[0]);
    format.ef_construction = static_cast<std::uint32_t>(numbers.last(3)[1]);
  }
  return format.bytes() == numbers[0] ? format : search::VectorFormat();
}

// Decodes a field's options. `numbers` has its type, its flags, its sort index, and then
// type-specific values.
search::Field stored_field(StoredNumbers numbers) {
  constexpr std::uint64_t kUnnormalized = 0x20;
  constexpr std::uint64_t kCaseSensitive = 0x01;
  search::Field field;
  field.is_unnormalized = (numbers[1] & kUnnormalized) != 0;
  field.is_case_sensitive =
      numbers[0] == kStoredTag && numbers.size() > 3 && (numbers[3] & kCaseSensitive) != 0;
  if (numbers[0] == kStoredVector) field.vector = stored_vector_format(numbers.subspan(3));
  return field;
}

}  // namespace

StoredIndexes::StoredIndexes(const File& snapshot) {
  constexpr std::size_t kHeaderBytes = 9;
  FileSource bytes(snapshot);
  Input input(bytes);
  if (!is_snapshot(input)) return;
  RdbInput in(input);
  in.pass(kHeaderBytes);
  for (unsigned opcode = in.byte(); opcode == kv::rdb::kAuxiliary || opcode == kv::rdb::kModuleData;
       opcode = in.byte()) {
    if (opcode == kv::rdb::kAuxiliary) {
      in.pass_string();
      in.pass_string();
      continue;
    }
    const bool is_of_search = kv::ModuleId{in.length()}.name() == "ft_index0";
    for (auto field = kv::read_module_field(in); field != kv::ModuleField::kEnd;
         field = kv::read_module_field(in)) {
      if (is_of_search && field == kv::ModuleField::kString) {
        const std::string text = in.string();
        items_.push_back({text.substr(0, text.find('\0'))});
        continue;
      }
      const std::uint64_t number = kv::pass_module_field(field, in);
      if (is_of_search && !items_.empty()) items_.back().numbers.push_back(number);
    }
  }
}

Words StoredIndexes::strings() const {
  std::set<std::string> distinct;
  for (const Item& item : items_) distinct.insert(item.text);
  distinct.erase("");
  return {distinct.begin(), distinct.end()};
}

// RediSearch stores an index in the RDB file as its name, its flags, its number of fields, and then
// the fields. A field begins with its name. Next comes the number 1 and a path, or the number 0 for
// no path. A tag field ends with its separator.
std::optional<search::Field> StoredIndexes::find_field(const std::string& index,
                                                       const std::string& name) const {
  auto item = std::ranges::find_if(items_, [&](const Item& one) {
    return one.text == index && one.numbers.size() == 2 && one.numbers[0] > 1;
  });
  const auto advance = [&] { return ++item != items_.end() && !item->numbers.empty(); };
  for (std::uint64_t left = item == items_.end() ? 0 : item->numbers[1]; left > 0; --left) {
    if (!advance()) break;
    const bool is_wanted = item->text == name;
    const bool has_path = item->numbers[0] == 1;
    if (has_path && !advance()) break;
    const StoredNumbers numbers = StoredNumbers(item->numbers).subspan(has_path ? 0 : 1);
    if (numbers.size() < 3) break;
    if (is_wanted) return stored_field(numbers);
    if (numbers[0] == kStoredTag && ++item == items_.end()) break;
  }
  return std::nullopt;
}

}  // namespace holdfast::tools::importing
