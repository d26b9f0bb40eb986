#include "frontend/local_command.hpp"

#include <algorithm>
#include <string>

#include "frontend/text.hpp"

namespace holdfast::frontend {

namespace {

// In bytes. No command has a longer name, so a longer argument is refused before it is copied.
constexpr std::size_t kNameMax = 64;

const LocalCommand* find_exact(const std::string& name) {
  const auto rows = local_commands();
  const auto by_name = [](const LocalCommand& row) { return row.spec.name; };
  const auto at = std::ranges::lower_bound(rows, std::string_view(name), {}, by_name);
  return at != rows.end() && at->spec.name == name ? &*at : nullptr;
}

}  // namespace

const LocalCommand* find_local(std::string_view name) {
  if (name.size() > kNameMax || name.find('|') != std::string_view::npos) return nullptr;
  return find_exact(lower(name));
}

const LocalCommand* find_local(std::string_view container, std::string_view subcommand) {
  if (subcommand.size() > kNameMax) return nullptr;
  return find_exact(lower(container) + "|" + lower(subcommand));
}

Specs all_specs() {
  Specs specs;
  for (const kv::Command& row : kv::all_commands()) specs.push_back(&row);
  for (const LocalCommand& row : local_commands()) specs.push_back(&row.spec);
  std::ranges::sort(specs, {}, &kv::Command::name);
  return specs;
}

Specs top_specs() {
  Specs specs = all_specs();
  std::erase_if(specs, [](const kv::Command* spec) { return spec->is_subcommand(); });
  return specs;
}

Specs subcommands(const kv::Command& container) {
  const std::string prefix = std::string(container.name) + "|";
  Specs specs = all_specs();
  std::erase_if(specs, [&](const auto* spec) { return !spec->name.starts_with(prefix); });
  return specs;
}

const kv::Command* find_spec(std::string_view name) {
  const Specs specs = all_specs();
  const auto at = std::ranges::lower_bound(specs, lower(name), {}, &kv::Command::name);
  return at != specs.end() && same_word((*at)->name, name) ? *at : nullptr;
}

ClientCall resolve(kv::Args words) {
  ClientCall call{kv::parse_call(words)};
  if (call.row != nullptr) return call;
  call.first = call.local = find_local(call.args[0]);
  const bool is_container =
      call.first != nullptr && call.first->kind == LocalCommand::Kind::kContainer;
  if (is_container && call.args.size() > 1) call.local = find_local(call.args[0], call.args[1]);
  return call;
}

kv::Reply unknown_subcommand(const LocalCommand& container, std::string_view subcommand) {
  return kv::Reply::error("ERR unknown subcommand " + quoted(subcommand) + ". Try " +
                          shown_name(container.spec.name) + " HELP.");
}

}  // namespace holdfast::frontend
