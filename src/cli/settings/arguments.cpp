#include "cli/settings/arguments.hpp"

#include <CLI/App.hpp>
#include <algorithm>
#include <chrono>
#include <iostream>
#include <utility>

#include "base/patience.hpp"
#include "cli/settings/secrets.hpp"
#include "config/redis_settings.hpp"

namespace holdfast::cli {

namespace {

// Makes `read` parse the option's value. CLI11 then gets the canonical text that `read` returns.
CLI::Option* read_with(CLI::Option* option,
                       std::function<std::string(const std::string&, Remarks&)> read) {
  const auto transform = [name = option->get_name(), read = std::move(read)](std::string& text) {
    Remarks remarks;
    try {
      text = read(text, remarks);
    } catch (const BadValue& error) {
      return std::string(error.what());
    }
    for (const auto& remark : remarks) std::cerr << "holdfast: " << name << ": " << remark << "\n";
    return std::string();
  };
  return option->transform(CLI::Validator(transform, ""));
}

std::string suggest(const std::string& typed, const std::vector<std::string>& names,
                    const std::string& prefix) {
  const auto meant = probably_meant(typed, names);
  return meant ? "; did you mean " + prefix + *meant + "?" : "";
}

// Builds the error message for unexpected arguments. It avoids quoting words that could be a
// password: the word after a misspelled option, or the second word of an unquoted value.
std::string explain_extras(const CLI::App& app) {
  const CLI::App* command = &app;
  while (command->remaining().empty() && !command->get_subcommands().empty()) {
    command = command->get_subcommands().front();
  }
  const std::vector<std::string> extras = command->remaining();
  const std::string first = extras.empty() ? "" : extras.front();
  std::vector<std::string> names;
  if (first.starts_with('-') && first != "--") {
    for (const CLI::Option* option : command->get_options()) {
      names.insert(names.end(), option->get_lnames().begin(), option->get_lnames().end());
    }
    const std::string name =
        first.substr(0, first.starts_with("--") ? first.find_first_of("= ") : 2);
    const std::string advice(config::advice_for_redis_setting(name.substr(name.rfind('-', 1) + 1)));
    if (command->get_name() == "server" && !advice.empty())
      return "there is no option " + name + "; " + advice;
    return "there is no option " + name + (command == &app ? " before the command" : "") +
           suggest(name, names, "--");
  }
  for (const CLI::App* known : command->get_subcommands({})) names.push_back(known->get_name());
  if (!names.empty()) return "there is no command " + shown(first) + suggest(first, names, "");
  const bool may_be_secret = std::ranges::any_of(command->parse_order(), [](const auto* option) {
    return !option->get_lnames().empty() && is_secret_flag("--" + option->get_lnames().front());
  });
  if (!may_be_secret && (first == "yes" || first == "no")) {
    return "the argument " + shown(first) +
           " is not expected; a switch takes its value after an equals sign, as in --NAME=" + first;
  }
  return (may_be_secret ? "an argument" : "the argument " + shown(first)) +
         " is not expected; a value with blanks needs quotes, and a list needs commas without "
         "blanks";
}

// Removes the user and password from a URL in an error message. For example, if the user forgets an
// option's value, CLI11 may take a URL that follows as the value, and quote it in its error.
std::string without_login(std::string text) {
  const std::size_t scheme = text.find("://");
  const std::size_t at = text.rfind('@');
  if (at == std::string::npos || scheme > at || text.contains("://USER:PASSWORD@")) return text;
  return text.replace(scheme, at - scheme, "://…");
}

}  // namespace

CLI::Option* as_number(CLI::Option* option, std::uint64_t min, std::uint64_t max) {
  return read_with(option, [min, max](const std::string& text, Remarks&) {
    return std::to_string(read_number(text, min, max));
  });
}

CLI::Option* as_path(CLI::Option* option) {
  return read_with(option, [](const std::string& text, Remarks& remarks) {
    return read_path(text, {}, remarks);
  });
}

CLI::Option* add_value(CLI::App& command, const std::string& name, const std::string& help,
                       const std::function<void(const std::string&, Remarks&)>& read) {
  CLI::Option* option = command.add_option_function<std::string>(
      name, [](const auto&) {}, help);
  return read_with(option, [read](const std::string& text, Remarks& remarks) {
    read(text, remarks);
    return text;
  });
}

void add_timeout(CLI::App& command, double& seconds, const std::string& help) {
  CLI::Option* option = command.add_option("--timeout", seconds, help);
  option->type_name("TIME")->default_str(std::to_string(static_cast<int>(seconds)) + "s");
  using Seconds = std::chrono::duration<double>;
  seconds = Seconds(stretched(std::chrono::duration_cast<Duration>(Seconds(seconds)))).count();
  read_with(option, [](const std::string& text, Remarks& remarks) {
    const Duration time = read_time(text, BareTime::kSeconds, remarks);
    if (time < std::chrono::milliseconds(1) || time > std::chrono::days(1)) {
      throw BadValue(shown(text) + " is not between 1ms and 24h");
    }
    return std::to_string(Seconds(time).count());
  });
}

void translate_help(std::vector<std::string>& args) {
  if (args.size() == 1 && args.front() == "version") args.front() = "--version";
  if (args.empty() || args.front() != "help") return;
  args.erase(args.begin());
  args.emplace_back("--help");
}

std::string explain_usage_error(const CLI::App* app, const CLI::Error& error) {
  const bool has_extras = dynamic_cast<const CLI::ExtrasError*>(&error) != nullptr;
  return "holdfast: " + (has_extras ? explain_extras(*app) : without_login(error.what())) +
         "\nRun with --help for more information.\n";
}

}  // namespace holdfast::cli
