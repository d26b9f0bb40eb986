#include "frontend/commands/modules.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "frontend/commands/rows.hpp"
#include "frontend/core/text.hpp"

namespace holdfast::frontend {
namespace {

struct BuiltInModule {
  std::string_view name;
  const kv::Group* group;
  kv::Feature feature;
};
constexpr auto kBuiltInModules = std::to_array<BuiltInModule>({
    {"bf", &kv::group::kBloom, kv::feature::kDocuments},
    {"search", &kv::group::kSearch, kv::feature::kIndexes},
    {"ReJSON", &kv::group::kJson, kv::feature::kDocuments},
});

}  // namespace

std::vector<std::string_view> usable_modules(const LocalCall& call) {
  std::vector<std::string_view> names;
  if (call.services.is_sentinel()) return names;
  const std::uint32_t rules = call.services.replica.status().rules_for_writes;
  for (const BuiltInModule& built_in : kBuiltInModules) {
    if (kv::has(rules, built_in.feature)) names.push_back(built_in.name);
  }
  return names;
}

Reply describe_modules(const LocalCall& call) {
  Reply::Array modules;
  for (const std::string_view name : usable_modules(call)) {
    Fields fields;
    fields.add("name", name);
    fields.add("ver", kModuleVersion);
    fields.add("path", "");
    fields.add("args", Reply::array({}));
    modules.push_back(fields.take());
  }
  return Reply::array(std::move(modules));
}

std::string_view module_of(const kv::Command& spec) {
  const auto* found = std::ranges::find(kBuiltInModules, spec.group, &BuiltInModule::group);
  return found == kBuiltInModules.end() ? std::string_view() : found->name;
}

bool is_of_unusable_module(const kv::Command& spec, const LocalCall& call) {
  const std::string_view name = module_of(spec);
  return !name.empty() && std::ranges::count(usable_modules(call), name) == 0;
}

}  // namespace holdfast::frontend
