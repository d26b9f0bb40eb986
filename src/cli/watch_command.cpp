#include "cli/commands.hpp"

#include <CLI/CLI.hpp>
#include <memory>

#include "cli/settings/arguments.hpp"
#include "cli/watch.hpp"

namespace holdfast::cli {

void add_watch_command(CLI::App& app) {
  CLI::App* command = app.add_subcommand("watch",
                                         "Print the keys that begin with a prefix, and then\n"
                                         "each of their changes, until Ctrl-C");
  command->footer(
      "Prints a line `state KEY VALUE` for each key, then `ready`, and then a line\n"
      "`EVENT KEY [VALUE]` for each change. After a line `reset`, forget all keys: the\n"
      "state follows again. It goes on when nodes fail.\n"
      "\n"
      "Without --feed, it creates a feed `holdfast:watch:…`, and drops it at its end.\n"
      "If it is killed, the cluster drops that feed after a minute.");
  const auto options = std::make_shared<WatchOptions>();
  command->add_option("PREFIX", options->prefix, "Any text, not a pattern; '' for all keys")
      ->required();
  command->add_option("--database", options->database, "Number of the database")
      ->type_name("N")
      ->capture_default_str();
  command
      ->add_option("--feed", options->feed,
                   "Read this feed (FEED CREATE), which needs no right\nto write")
      ->type_name("KEY");
  command->add_flag("--json", options->json, "Print each line as a JSON object");
  options->endpoints = add_endpoints(*command);
  add_timeout(*command, options->timeout_seconds,
              "Give up if no node serves within this time after\n"
              "the start: seconds, or with a unit");
  command->callback([options] { watch_prefix(*options); });
}

}  // namespace holdfast::cli
