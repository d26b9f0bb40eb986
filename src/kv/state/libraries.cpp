#include "kv/state/libraries.hpp"

#include <set>
#include <utility>

#include "base/checksum.hpp"
#include "base/work_meter.hpp"
#include "kv/core/text.hpp"
#include "kv/state/scripts.hpp"
#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {
namespace {

// Unlike a script, a library is never without its interpreter, because its source may run for long.
std::size_t memory_of_library(const Libraries::Library& library) {
  constexpr std::size_t kLibraryBytes = 2048, kFunctionBytes = 192;
  std::size_t bytes = kLibraryBytes + library.source.size() + library.code.memory_bytes();
  for (const script::Function& function : library.code.functions()) {
    bytes += kFunctionBytes + 2 * function.name.size() +
             (function.description ? function.description->size() : 0);
  }
  return bytes;
}

}  // namespace

void Libraries::set_rules(std::uint32_t version) {
  const script::Rules rules = script_rules(version);
  if (std::exchange(rules_, rules) == rules) return;
  const ByName before = libraries_;
  flush();
  for (const auto& [name, library] : before) restore(library->source);
}

std::expected<Libraries::Loaded, std::string> Libraries::load(std::string_view source,
                                                              script::Commands& commands,
                                                              std::size_t bytes_max) const {
  count_work(Effort::kCompilation);
  auto code = script::Library::load(source, commands, rules_, bytes_max);
  if (!code) return std::unexpected(std::move(code.error()));
  return std::make_shared<const Library>(std::string(source), std::move(*code));
}

std::expected<void, std::string> Libraries::add(const std::vector<Loaded>& added, Policy policy) {
  count_work(Effort::kCodeIndex, functions_.size() + libraries_.size());
  ByName libraries = policy == Policy::kFlush ? ByName() : libraries_;
  for (const Loaded& library : added) {
    const std::string& name = library->code.name();
    if (policy == Policy::kAppend && libraries.contains(name)) {
      return std::unexpected("ERR Library '" + name + "' already exists");
    }
    libraries.insert_or_assign(name, library);
  }
  decltype(functions_) functions;
  for (const auto& [name, library] : libraries) {
    for (const script::Function& function : library->code.functions()) {
      const Function found{&library->code, &function};
      const auto [known, is_new] = functions.emplace(lower_case(function.name), found);
      if (is_new) continue;
      // Both libraries may write the name differently. The error has the word of the new library.
      const bool is_added = std::ranges::find(added, library) != added.end();
      const std::string& word = is_added ? function.name : known->second.function->name;
      return std::unexpected("ERR Function " + word + " already exists");
    }
  }
  libraries_ = std::move(libraries);
  functions_ = std::move(functions);
  count_bytes();
  return {};
}

std::size_t Libraries::memory_with(const std::vector<Loaded>& added, Policy policy) const {
  std::size_t bytes = policy == Policy::kFlush ? 0 : memory_;
  std::set<std::string_view> replaced;
  for (const Loaded& library : added) {
    bytes += memory_of_library(*library);
    const auto old = libraries_.find(library->code.name());
    if (policy != Policy::kFlush && old != libraries_.end() && replaced.insert(old->first).second)
      bytes -= memory_of_library(*old->second);
  }
  return bytes;
}

void Libraries::count_bytes() {
  bytes_ = memory_ = 0;
  for (const auto& [name, library] : libraries_) {
    bytes_ += kScriptBytes + library->source.size();
    memory_ += memory_of_library(*library);
  }
  for (const auto& [name, library] : libraries_) {
    const script::Library& code = library->code;
    code.limit_excerpts(excerpt_bytes_max_ / functions_.size() * code.functions().size());
  }
}

void Libraries::limit_excerpts(std::size_t bytes) {
  if (std::exchange(excerpt_bytes_max_, bytes) != bytes) count_bytes();
}

bool Libraries::remove(std::string_view name) {
  const auto found = libraries_.find(name);
  if (found == libraries_.end()) return false;
  for (const script::Function& function : found->second->code.functions()) {
    functions_.erase(lower_case(function.name));
  }
  libraries_.erase(found);
  count_bytes();
  return true;
}

void Libraries::flush() {
  functions_.clear();
  libraries_.clear();
  count_bytes();
}

const Libraries::Function* Libraries::find_function(std::string_view name) const {
  const auto found = functions_.find(lower_case(name));
  return found == functions_.end() ? nullptr : &found->second;
}

std::uint64_t Libraries::digest() const {
  std::uint64_t sum = libraries_.size();
  for (const auto& [name, library] : libraries_) sum = checksum(library->source, sum);
  return sum;
}

bool Libraries::restore(std::string_view source) {
  auto code = script::Library::load_again(source, rules_);
  // A library that insists on the version of Redis under which it was loaded must not get lost.
  if (!code && script::is_like_redis_74(rules_)) {
    code = script::Library::load_again(source, script::Rules::kRealCost);
  }
  return code && add({std::make_shared<const Library>(std::string(source), std::move(*code))},
                     Policy::kAppend);
}

Libraries::Loaded Libraries::find_source(std::string_view source) const {
  for (const auto& [name, library] : libraries_) {
    if (library->source == source) return library;
  }
  return nullptr;
}

bool Libraries::replace_all(std::span<const std::string_view> sources) {
  Libraries next;
  next.rules_ = rules_;
  next.excerpt_bytes_max_ = excerpt_bytes_max_;
  for (const std::string_view source : sources) {
    const Loaded known = find_source(source);
    if (!(known ? next.add({known}, Policy::kAppend).has_value() : next.restore(source)))
      return false;
  }
  *this = std::move(next);
  return true;
}

}  // namespace holdfast::kv
