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

// The settings of one command. Each is an option of the command, has a HOLDFAST_… variable, and may
// stand in a configuration file. The flag takes precedence over the variable, and that over the
// file. CLI11 only collects the flags' texts; this class reads the values of all sources alike.
//
// Names have no dashes in front. What a function takes by reference must outlive the call of
// read(). Errors are thrown as CLI::ValidationError, and name the flag, the variable or the line.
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
  // The flag may be repeated, and the file may have an array. The reader gets the items with commas
  // between them.
  CLI::Option* add_list(const std::string& name, const std::string& type, const std::string& help,
                        Reader reader);
  void add_flag(const std::string& name, const std::string& help, Reader reader);
  void add_flag(const std::string& name, const std::string& help, bool& is_on);
  CLI::Option* add_text(const std::string& name, const std::string& help, std::string& text);
  void add_path(const std::string& name, const std::string& type, const std::string& help,
                std::string& path);
  // Adds two ways to give one secret: NAME and NAME-file. If one source has both, the file counts.
  // If `help` is empty, NAME is only a variable.
  void add_secret(const std::string& name, SecretKind kind, const std::string& help,
                  const std::string& file_help, std::string& secret);
  // Adds a setting that only the file can have.
  void add_key(const std::string& name, Reader reader);
  // Gives a setting a second flag and key, which --help does not show, but no second variable.
  void add_other_name(const std::string& name, const std::string& other);
  // The settings that are added next stand below this heading in --help.
  void begin_group(const std::string& heading);

  // Finds the text of each setting, also in the file that the setting `config` names, if there is
  // one. Each call begins afresh. REQUIRES: the command line is parsed.
  void collect();
  // Finds the texts in this file alone.
  void collect_file(const std::string& path);
  // Lets a setting come from the file or its default instead of its variable, and notes the reason.
  void ignore_variable(const std::string& name, const std::string& reason);
  // Passes each text to its reader. REQUIRES: collect() was called.
  void read();
  // Passes the text that counts for one setting to its reader, if there is one.
  void read(const std::string& name);

  // The text that counts for each setting that is given.
  std::map<std::string, std::string> texts() const;
  // The texts of all sources that have a setting. The one that counts comes last.
  std::vector<Given> all_given(const std::string& name) const;
  // The keys of the file over which a flag or a variable takes precedence.
  std::vector<std::string> ignored_in_file() const;
  // The configuration file and the files of secrets that were read.
  const std::vector<std::string>& files() const { return files_; }
  // Whether this source has the setting, even if another one takes precedence.
  bool is_given(const std::string& name, Source source) const;
  // The source that counts. For a secret, `name` stands for both of its forms.
  Source source_of(const std::string& name) const;
  // Notes each variable whose name is almost that of a setting.
  void note_misspelled_variables();
  void warn(std::string text) { notes_.push_back({true, std::move(text)}); }
  // These notes tell the user how the settings were read.
  const std::vector<Note>& notes() const { return notes_; }
  // Throws an error about settings that don't fit together. `text` names them as flags, so the
  // message adds where those come from that were no flags.
  [[noreturn]] void refuse(const std::string& text) const;

 private:
  struct Setting {
    std::string name;
    CLI::Option* option = nullptr;  // null: it is only a variable, or only a key of the file
    Reader reader;
    bool is_list = false;
    bool is_secret = false;
    bool is_only_in_file = false;
    std::string other_name = {};
    CLI::Option* other_option = nullptr;
    std::string stands_for;              // the name of the setting whose value it gives
    std::map<Source, Given> given = {};  // by each source that has it
  };

  Setting& add_setting(const std::string& name, CLI::Option* option, Reader reader);
  Setting* find(const std::string& name);
  // The setting and the text that count for `name`. Both are null if nothing is given.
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
