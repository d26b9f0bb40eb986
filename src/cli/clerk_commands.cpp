#include "cli/commands.hpp"

#include <unistd.h>
#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/patience.hpp"
#include "cli/endpoints.hpp"
#include "cli/settings/arguments.hpp"
#include "client/clerk.hpp"
#include "client/replies.hpp"
#include "kv/core/call.hpp"

namespace holdfast::cli {

namespace {

using client::Clerk;
using client::ClerkError;

// Called with the reason of each failed attempt. After a second, prints the reason once.
Clerk::Report delay_notice() {
  const auto due = std::chrono::steady_clock::now() + std::chrono::seconds(1);
  return [due, is_printed = false](const std::string& reason) mutable {
    if (std::chrono::steady_clock::now() < due || std::exchange(is_printed, true)) return;
    std::cerr << "holdfast: no node answers yet, trying again: " << reason << std::endl;
  };
}

struct Call {
  std::string key;
  std::string value;
  std::vector<std::string> further_keys;
  std::uint32_t database = 0;
  double timeout_seconds = 30;
  std::shared_ptr<Endpoints> endpoints;

  Clerk clerk() const {
    client::ClerkOptions options{
        .access = endpoints->access, .follows_restore = false, .database = database};
    options.deadline = Duration(static_cast<std::int64_t>(timeout_seconds * 1e6));
    options.try_timeout = stretched(options.try_timeout);
    return Clerk(endpoints->addresses, options, delay_notice());
  }
};

int report_clerk_error(const ClerkError& error) {
  using enum ClerkError::Kind;
  if (error.kind == kUnknown || error.kind == kSessionExpired) {
    std::cerr << "holdfast: the command may or may not have been executed: " << error.text << "\n";
    return 4;
  }
  const char* outcome = error.kind == kNotExecuted ? "not executed: " : "";
  std::cerr << "holdfast: " << outcome << error.text << "\n";
  return 1;
}

int put(const Call& call) {
  const auto done = call.clerk().put(call.key, call.value);
  if (!done) return report_clerk_error(done.error());
  std::cout << "OK\n";
  return 0;
}

int append(const Call& call) {
  const auto length = call.clerk().append(call.key, call.value);
  if (!length) return report_clerk_error(length.error());
  std::cout << *length << "\n";
  return 0;
}

int del(const Call& call) {
  client::Words words{"DEL", call.key};
  words.insert(words.end(), call.further_keys.begin(), call.further_keys.end());
  const auto count = call.clerk().write(std::move(words));
  if (!count) return report_clerk_error(count.error());
  std::cout << client::text_in(*count) << "\n";
  return 0;
}

// Prints the value unchanged. A newline follows only on a terminal.
int get(const Call& call) {
  const auto value = call.clerk().get(call.key);
  if (!value) return report_clerk_error(value.error());
  if (!*value) {
    std::cerr << "holdfast: there is no key '" << call.key << "'\n";
    return 3;
  }
  std::cout << **value << (::isatty(STDOUT_FILENO) ? "\n" : "") << std::flush;
  return 0;
}

enum class AfterKey : std::uint8_t { kNothing, kValue, kKeys };

void add(CLI::App& app, int& exit_code, const std::string& name, const std::string& help,
         int (*run)(const Call&), AfterKey after_key) {
  CLI::App* command = app.add_subcommand(name, help);
  const auto call = std::make_shared<Call>();
  command->add_option("KEY", call->key, "The key, any text")->required();
  if (after_key == AfterKey::kValue)
    command->add_option("VALUE", call->value, "The value, any text")->required();
  if (after_key == AfterKey::kKeys) command->add_option("KEYS", call->further_keys, "Further keys");
  as_number(command->add_option("--database", call->database, "Number of the database"), 0,
            kv::kDatabasesMax - 1)
      ->type_name("N")
      ->capture_default_str();
  call->endpoints = add_endpoints(*command);
  add_timeout(*command, call->timeout_seconds, "Give up after this time: seconds, or with a unit");
  command->callback([call, run, &exit_code] { exit_code = run(*call); });
}

}  // namespace

void add_clerk_commands(CLI::App& app, int& exit_code) {
  add(app, exit_code, "put",
      "Set a key to a value.\n"
      "Exit code 4: it may or may not have been set",
      put, AfterKey::kValue);
  add(app, exit_code, "append",
      "Append to the value of a key, exactly once, and\n"
      "print its new length in bytes.\n"
      "Exit code 4: it may or may not have been appended",
      append, AfterKey::kValue);
  add(app, exit_code, "get", "Print the value of a key.\nExit code 3: the key does not exist", get,
      AfterKey::kNothing);
  add(app, exit_code, "del",
      "Delete keys, and print how many of them existed.\n"
      "Exit code 4: they may or may not have been deleted",
      del, AfterKey::kKeys);
}

}  // namespace holdfast::cli
