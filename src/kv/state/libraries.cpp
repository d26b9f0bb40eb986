#include "kv/state/libraries.hpp"

#include <utility>

#include "base/checksum.hpp"
#include "kv/core/text.hpp"
#include "kv/state/scripts.hpp"
#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {

void Libraries::set_rules(std::uint32_t version) {
  const script::Rules rules = script_rules(version);
  if (std::exchange(rules_, rules) == rules) return;
  const ByName before = libraries_;
  flush();
  for (const auto& [name, library] : before) restore(library->source);
}

std::expected<Libraries::Loaded, std::string> Libraries::load(std::string_view source,
                                                              script::Commands& commands) const {
  auto code = script::Library::load(source, commands, rules_);
  if (!code) return std::unexpected(std::move(code.error()));
  return std::make_shared<const Library>(std::string(source), std::move(*code));
}

std::expected<void, std::string> Libraries::add(const std::vector<Loaded>& added, Policy policy) {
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
  bytes_ = 0;
  for (const auto& [name, library] : libraries_) bytes_ += kScriptBytes + library->source.size();
  return {};
}

bool Libraries::remove(std::string_view name) {
  const auto found = libraries_.find(name);
  if (found == libraries_.end()) return false;
  for (const script::Function& function : found->second->code.functions()) {
    functions_.erase(lower_case(function.name));
  }
  bytes_ -= kScriptBytes + found->second->source.size();
  libraries_.erase(found);
  return true;
}

void Libraries::flush() {
  functions_.clear();
  libraries_.clear();
  bytes_ = 0;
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
  if (!code && rules_ == script::Rules::kRedis74) {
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
  for (const std::string_view source : sources) {
    const Loaded known = find_source(source);
    if (!(known ? next.add({known}, Policy::kAppend).has_value() : next.restore(source)))
      return false;
  }
  *this = std::move(next);
  return true;
}

}  // namespace holdfast::kv
