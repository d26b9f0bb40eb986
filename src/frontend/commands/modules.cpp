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
};
constexpr auto kBuiltInModules = std::to_array<BuiltInModule>({
    {"bf", &kv::group::kBloom},
    {"search", &kv::group::kSearch},
    {"ReJSON", &kv::group::kJson},
});

}  // namespace

std::vector<std::string_view> usable_modules(const LocalCall& call) {
  if (call.services.is_sentinel()) return {};
  return kBuiltInModules | std::views::transform(&BuiltInModule::name) |
         std::ranges::to<std::vector>();
}

Reply describe_modules(LocalCall& call) {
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

}  // namespace holdfast::frontend
