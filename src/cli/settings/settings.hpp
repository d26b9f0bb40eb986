#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cli/settings/secrets.hpp"
#include "cli/settings/sources.hpp"
#include "cli/settings/values.hpp"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace holdfast::cli {

// The settings of one command. Each can be given as a flag, as a HOLDFAST_… variable or in a
// configuration file, in that order of precedence. CLI11 only collects the flags' raw text; this
// class parses the values of all sources in the same way.
//
// Names have no leading dashes. Output variables passed by reference must outlive read(). Errors
// are thrown as CLI::ValidationError, and name the flag, the variable or the line.
class Settings {
 public:
  // Stores a value, or throws BadValue.
  using Reader = std::function<void(const Given&, Remarks&)>;
  struct Note {
    bool is_warning;
    std::string text;
  };

  explicit Settings(CLI::App& command) : command_(command) {}

  // `type` is the word for the value in --help.
  CLI::Option* add(const std::string& name, const std::string& type, const std::string& help,
                   Reader reader);
  // Adds a setting with a list of values, given as a repeated flag or as an array in the file.
  // `reader` gets the items as one comma-separated text.
  CLI::Option* add_list(const std::string& name, const std::string& type, const std::string& help,
                        Reader reader);
  void add_flag(const std::string& name, const std::string& help, Reader reader);
  void add_flag(const std::string& name, const std::string& help, bool& is_on);
  CLI::Option* add_text(const std::string& name, const std::string& help, std::string& text);
  void add_path(const std::string& name, const std::string& type, const std::string& help,
                std::string& path);
  // Adds two ways to give one secret: NAME and NAME-file. If one source has both, NAME-file wins.
  // If `help` is empty, NAME exists only as an environment variable.
  void add_secret(const std::string& name, SecretKind kind, const std::string& help,
                  const std::string& file_help, std::string& secret);
  // Adds a setting that only the file can have.
  void add_key(const std::string& name, Reader reader);
  // Adds an alias that works as a flag and in the file, but not as a variable. --help hides it.
  void add_other_name(const std::string& name, const std::string& other);
  // Settings that are added after this call appear under `heading` in --help.
  void begin_group(const std::string& heading);

  // Gathers each setting's raw text from the flags, the variables and the --config file, discarding
  // earlier results. REQUIRES: the command line is parsed.
  void collect();
  // Like collect(), but only from this configuration file.
  void collect_file(const std::string& path);
  // Ignores the setting's environment variable, so that the file or the default applies. `reason`
  // is reported in notes().
  void ignore_variable(const std::string& name, const std::string& reason);
  // Passes each text to its reader. REQUIRES: collect() was called.
  void read();
  // Like read(), for one setting. Does nothing if the setting is not given.
  void read(const std::string& name);

  // Returns the effective raw text of each setting that is given, by name.
  std::map<std::string, std::string> texts() const;
  // Returns a setting's text from each source that has it, highest precedence last.
  std::vector<Given> all_given(const std::string& name) const;
  // Returns the settings in the configuration file that a flag or a variable overrides.
  std::vector<std::string> ignored_in_file() const;
  // The configuration file and the files of secrets that were read.
  const std::vector<std::string>& files() const { return files_; }
  // Whether this source has the setting, even if another one takes precedence.
  bool is_given(const std::string& name, Source source) const;
  // Returns the source of the effective value. A secret's value may come from NAME or NAME-file.
  Source source_of(const std::string& name) const;
  // Notes each variable whose name is almost that of a setting.
  void note_misspelled_variables();
  void warn(std::string text) { notes_.push_back({true, std::move(text)}); }
  // These notes tell the user how the settings were read.
  const std::vector<Note>& notes() const { return notes_; }
  // Throws `text` as an error about conflicting settings. `text` names the settings by their flags.
  // For a setting that came from a variable or the file, the error also names that source.
  [[noreturn]] void refuse(const std::string& text) const;

 private:
  struct Setting {
    std::string name;
    CLI::Option* option = nullptr;  // null if the setting has no command-line flag
    Reader reader;
    bool is_list = false;
    bool is_secret = false;
    bool is_only_in_file = false;
    std::string other_name = {};
    CLI::Option* other_option = nullptr;
    // The setting whose value this one supplies. Equal to `name`, except that a secret's NAME-file
    // stands for NAME.
    std::string stands_for;
    std::map<Source, Given> given = {};  // the text from each source that has one
  };

  Setting& add_setting(const std::string& name, CLI::Option* option, Reader reader);
  Setting* find(const std::string& name);
  // Returns the setting and the text with the highest precedence for `name`, or nulls if not given.
  std::pair<const Setting*, const Given*> winner(const std::string& name) const;
  std::vector<std::string> file_names() const;
  void read_one(const Setting& setting, const Given& given);

  CLI::App& command_;
  std::vector<Setting> settings_;
  std::vector<std::string> files_;
  std::vector<Note> notes_;
};

// Collects and reads the settings of a command that has no log, and prints the warnings to stderr.
void read_and_warn(Settings& settings);

}  // namespace holdfast::cli
