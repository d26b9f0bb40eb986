// The man page and the completion for bash, which are made from the definition of the command line.

#include <absl/strings/str_replace.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>

#include "cli/commands.hpp"

namespace holdfast::cli {

namespace {

constexpr std::string_view kManualEnd = R"roff(.SH ENVIRONMENT
Each option of \fBholdfast server\fR can also come from a variable.
Its name is \fBHOLDFAST_\fR and the name of the option, in capitals and with underscores:
\fBHOLDFAST_PEER_LISTEN\fR for \fB\-\-peer\-listen\fR.
The commands that connect to a cluster read \fBHOLDFAST_ENDPOINTS\fR and \fBHOLDFAST_PASSWORD\fR.
.SH FILES
.TP
.I /etc/holdfast/holdfast.toml
The settings of the systemd service \fBholdfast\fR.
Without \fB\-\-endpoints\fR, commands take the node's address, password and certificates from it.
.TP
.I /var/lib/holdfast
Its data folder.
.SH SEE ALSO
The full manual is in \fI/usr/share/doc/holdfast\fR or \fI/usr/local/share/doc/holdfast\fR.
.PP
.BR redis\-cli (1)
)roff";

std::string roff_escaped(const std::string& text) {
  return absl::StrReplaceAll(text, {{"\\", "\\e"}, {"-", "\\-"}, {"`", "\\(ga"}});
}

// Writes a help text as roff. The text was wrapped for the narrow column of --help, so roff is
// allowed to rewrap it. Only blank lines and the line break before "Exit code" are kept.
void write_roff_text(const std::string& help, std::ostream& out) {
  std::istringstream lines(help);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("Exit code")) out << ".br\n";
    // The prefix \& keeps roff from reading a line that begins with a dot as a command.
    out << (line.empty() ? ".sp" : "\\&" + roff_escaped(line)) << "\n";
  }
}

void write_roff_option(const CLI::Option& option, std::ostream& out) {
  out << ".TP\n\\fB" << roff_escaped(option.get_name(option.get_positional(), true)) << "\\fR";
  if (option.nonpositional() && option.get_items_expected_max() > 0) {
    std::string value = option.get_type_name();
    if (value.starts_with("TEXT:{")) value.erase(0, value.find('{'));
    out << " \\fI" << roff_escaped(value) << "\\fR";
  }
  out << "\n";
  write_roff_text(option.get_description(), out);
  if (!option.get_default_str().empty()) {
    out << ".br\nDefault: " << roff_escaped(option.get_default_str()) << "\n";
  }
}

void write_roff_options(const CLI::App& command, std::ostream& out) {
  std::string group = "Options";
  for (const CLI::Option* option : command.get_options()) {
    if (option->get_group().empty() || option == command.get_help_ptr()) continue;
    if (std::exchange(group, option->get_group()) != option->get_group()) {
      out << ".PP\n.I " << roff_escaped(group) << "\n";
    }
    write_roff_option(*option, out);
  }
}

void write_roff_subcommands(const CLI::App& parent, const std::string& words, std::ostream& out) {
  for (const CLI::App* command : parent.get_subcommands({})) {
    if (command->get_group().empty()) continue;
    const std::string name = words + " " + command->get_name();
    out << ".SS " << roff_escaped(name);
    for (const CLI::Option* option : command->get_options()) {
      if (!option->get_positional()) continue;
      const std::string argument = roff_escaped(option->get_name(true));
      out << " " << (option->get_required() ? argument : "[" + argument + "]");
    }
    out << "\n";
    write_roff_text(command->get_description(), out);
    write_roff_options(*command, out);
    write_roff_subcommands(*command, name, out);
  }
}

void write_manual(const CLI::App& app, std::ostream& out) {
  const std::string version = app.version();
  out << ".TH HOLDFAST 1 \"\" \"" << version.substr(0, version.find('\n')) << "\"\n.ad l\n.nh\n";
  out << ".SH NAME\nholdfast \\- a replicated key/value store that speaks the Redis protocol\n";
  out << ".SH SYNOPSIS\n\\fBholdfast\\fR \\fICOMMAND\\fR [\\fIOPTION\\fR...]\n";
  out << ".SH DESCRIPTION\n";
  write_roff_text(app.get_description(), out);
  out << ".SH OPTIONS\n.TP\n\\fB\\-h,\\-\\-help\\fR\nDescribe the program, or one of its "
         "commands\n";
  write_roff_options(app, out);
  out << ".SH COMMANDS\n";
  write_roff_subcommands(app, app.get_name(), out);
  out << kManualEnd;
}

// The start of the bash completion script. The script identifies a subcommand by a path, such as
// /member/add for `holdfast member add`.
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

// Returns the bash code that completes an option's value. `type` is the option's type name from
// CLI11, such as FILE, or TEXT:{one,other} for a choice.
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

// Writes the `case` branches for a command and its subcommands, and adds the subcommands to
// `paths`.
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

void add_manual_command(CLI::App& app) {
  app.add_subcommand("manual", "Print the man page. To read it:\nholdfast manual | man -l -")
      ->callback([&app] {
        write_manual(app, std::cout);
        if (!std::cout.flush()) throw std::runtime_error("can't write to the standard output");
      });
}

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
