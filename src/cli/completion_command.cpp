// The completion for bash, which is made from the definition of the command line.

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <string>
#include <string_view>

#include "cli/commands.hpp"

namespace holdfast::cli {

namespace {

// In the script, a command is named by its path, such as /member/add.
constexpr std::string_view kCompletionBegin = R"sh(# Completion of the program holdfast, for bash.
_holdfast() {
  local word=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD - 1]}
  local typed command='' words='' options=''
  # bash makes three words of --option=value.
  [[ $word != = ]] || word=
  [[ $before != = ]] || before=${COMP_WORDS[COMP_CWORD - 2]}
  for typed in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    [[ $_holdfast_commands != *" $command/$typed "* ]] || command+=/$typed
  done
  case "$command $before" in
)sh";

constexpr std::string_view kCompletionEnd = R"sh(  esac
  [[ $word != -* ]] || words=$options
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
}
complete -o default -F _holdfast holdfast
)sh";

// The command that completes the value of an option. CLI11 shows a choice as TEXT:{one,other}.
std::string complete_value(const std::string& type) {
  if (type.starts_with("FILE") || type.starts_with("DIR")) return "";
  const std::size_t brace = type.find('{');
  std::string choices;
  if (brace != type.npos) choices = type.substr(brace + 1, type.find('}') - brace - 1);
  if (type.contains('|')) choices = type;
  std::ranges::replace_if(
      choices, [](char c) { return c == ',' || c == '|'; }, ' ');
  return "words='" + choices + "'; compopt +o default 2>/dev/null";
}

// Writes the cases of a command and of those below it, and adds the latter to `paths`.
void write_completion_cases(const CLI::App& command, const std::string& path, std::string& paths,
                            std::ostream& out) {
  std::string options, subcommands;
  for (const CLI::Option* option : command.get_options()) {
    if (option->get_group().empty()) continue;
    for (const std::string& name : option->get_lnames()) {
      options += " --" + name;
      if (option->get_items_expected_max() == 0) continue;
      out << "    '" << path << " --" << name << "') " << complete_value(option->get_type_name())
          << " ;;\n";
    }
  }
  for (const CLI::App* subcommand : command.get_subcommands({})) {
    if (subcommand->get_group().empty()) continue;
    const std::string below = path + "/" + subcommand->get_name();
    subcommands += " " + subcommand->get_name();
    paths += below + " ";
    write_completion_cases(*subcommand, below, paths, out);
  }
  out << "    '" << path << " '*) words='" << subcommands << "' options='" << options << "' ;;\n";
}

}  // namespace

void add_completion_command(CLI::App& app) {
  app.add_subcommand("completion",
                     "Print the completion for bash. To use it:\nsource <(holdfast completion)")
      ->callback([&app] {
        std::string paths = " ";
        std::cout << kCompletionBegin;
        write_completion_cases(app, "", paths, std::cout);
        std::cout << kCompletionEnd << "_holdfast_commands='" << paths << "'\n";
        if (!std::cout.flush()) throw std::runtime_error("can't write to the standard output");
      });
}

}  // namespace holdfast::cli
