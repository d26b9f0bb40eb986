#include "cli/settings/settings.hpp"

#include <CLI/App.hpp>
#include <algorithm>
#include <iostream>
#include <ranges>
#include <utility>

#include "base/text_file.hpp"

namespace holdfast::cli {

namespace {

// Strips surrounding whitespace and quotes. They remain in a variable's value if its env file was
// saved on Windows or passed to `docker --env-file`.
std::string_view without_wrapping(std::string_view value) {
  value = without_edge_blanks(value);
  const bool is_quoted = value.size() >= 2 && value.front() == value.back() &&
                         (value.front() == '"' || value.front() == '\'');
  return is_quoted ? value.substr(1, value.size() - 2) : value;
}

std::string with_variable(const std::string& help, const std::string& name) {
  return help + "\nEnv: " + variable_of(name);
}

bool names_flag(const std::string& text, const std::string& name) {
  const std::string flag = "--" + name;
  for (auto at = text.find(flag); at != std::string::npos; at = text.find(flag, at + 1)) {
    const char next = text[at + flag.size()];
    if (next != '-' && (next < 'a' || next > 'z')) return true;
  }
  return false;
}

}  // namespace

Settings::Setting& Settings::add_setting(const std::string& name, CLI::Option* option,
                                         Reader reader) {
  return settings_.emplace_back(
      Setting{.name = name, .option = option, .reader = std::move(reader), .stands_for = name});
}

CLI::Option* Settings::add(const std::string& name, const std::string& type,
                           const std::string& help, Reader reader) {
  CLI::Option* option =
      command_.add_option("--" + name, CLI::callback_t(), with_variable(help, name))
          ->type_name(type);
  return add_setting(name, option, std::move(reader)).option;
}

CLI::Option* Settings::add_list(const std::string& name, const std::string& type,
                                const std::string& help, Reader reader) {
  CLI::Option* option = add(name, type, help, std::move(reader));
  settings_.back().is_list = true;
  return option->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
}

void Settings::add_flag(const std::string& name, const std::string& help, Reader reader) {
  add_setting(name, command_.add_flag("--" + name)->description(with_variable(help, name)),
              std::move(reader));
}

void Settings::add_flag(const std::string& name, const std::string& help, bool& is_on) {
  add_flag(name, help, [&is_on](const Given& given, Remarks&) { is_on = read_switch(given.text); });
}

CLI::Option* Settings::add_text(const std::string& name, const std::string& help,
                                std::string& text) {
  return add(name, "NAME", help, [&text](const Given& given, Remarks&) { text = given.text; });
}

void Settings::add_path(const std::string& name, const std::string& type, const std::string& help,
                        std::string& path) {
  add(name, type, help, [&path](const Given& given, Remarks& remarks) {
    path = read_path(given.text, given.file_folder, remarks);
  });
}

void Settings::add_secret(const std::string& name, SecretKind kind, const std::string& help,
                          const std::string& file_help, std::string& secret) {
  const Reader plain = [&secret, kind](const Given& given, Remarks& remarks) {
    secret = given.text;
    examine_secret(secret, kind, remarks);
    if (secret.empty() && given.source == Source::kFile) {
      remarks.emplace_back("it is empty, so there is no password");
    }
    if (given.form == FileEntry::Form::kUnquoted) {
      remarks.emplace_back(
          "it has no quotes, so it is read as a number, which may change its text");
    }
  };
  if (help.empty()) {
    add_setting(name, nullptr, plain);
  } else {
    add(name, "TEXT", help, plain);
  }
  settings_.back().is_secret = true;
  add(name + "-file", "FILE", file_help,
      [this, &secret, kind, last = SecretFile()](const Given& given, Remarks& remarks) mutable {
        files_.push_back(read_path(given.text, given.file_folder, remarks));
        secret = last.read(files_.back(), remarks);
        examine_secret(secret, kind, remarks);
      });
  Setting& file = settings_.back();
  file.stands_for = name;
  if (!help.empty()) return;
  file.option->description(file.option->get_description() + ", or the secret\nitself in " +
                           variable_of(name));
}

void Settings::add_key(const std::string& name, Reader reader) {
  add_setting(name, nullptr, std::move(reader)).is_only_in_file = true;
}

void Settings::add_other_name(const std::string& name, const std::string& other) {
  Setting& setting = *find(name);
  setting.other_name = other;
  if (setting.option == nullptr) return;
  setting.other_option = command_.add_option("--" + other, CLI::callback_t(), "")->group("");
  setting.other_option->excludes(setting.option);
  // Make the exclusion one-way, or CLI11 would mention the hidden alias in the main flag's help.
  setting.option->remove_excludes(setting.other_option);
}

void Settings::begin_group(const std::string& heading) {
  command_.option_defaults()->group(heading);
}

void Settings::collect() {
  notes_.clear();
  files_.clear();
  const auto variables = setting_variables();
  for (Setting& setting : settings_) {
    setting.given.clear();
    for (const CLI::Option* option : {setting.option, setting.other_option}) {
      if (option == nullptr || option->count() == 0) continue;
      const auto& texts = option->results();
      setting.given[Source::kFlag] = {setting.is_list ? CLI::detail::join(texts) : texts.back(),
                                      Source::kFlag, "--" + option->get_lnames().front()};
    }
    const auto variable = variables.find(setting.name);
    if (variable == variables.end() || setting.is_only_in_file) continue;
    const std::string& text = variable->second;
    setting.given[Source::kVariable] = {
        setting.is_secret ? text : std::string(without_wrapping(text)), Source::kVariable,
        variable_of(setting.name)};
  }
  const Given* config = winner("config").second;
  if (config == nullptr) return;
  read("config");  // throws if the path is not valid
  notes_.clear();  // the later read() of all settings adds these notes again
  Remarks unused;
  collect_file(read_path(config->text, {}, unused));
}

void Settings::collect_file(const std::string& path) {
  try {
    const std::filesystem::path folder = std::filesystem::path(path).parent_path();
    for (const FileEntry& entry : read_config_file(path, file_names())) {
      const std::string place = path + ":" + std::to_string(entry.line) + ": " + entry.name;
      const auto [stored, is_new] =
          find(entry.name)
              ->given.try_emplace(Source::kFile,
                                  Given{entry.text, Source::kFile, place, entry.form, folder});
      if (!is_new) {
        throw BadValue(place + " is another name of " + stored->second.place + "; remove one");
      }
    }
  } catch (const BadValue& error) {
    throw CLI::ValidationError(error.what());
  }
  files_.push_back(path);
  notes_.push_back({false, "settings are read from " + path});
}

void Settings::ignore_variable(const std::string& name, const std::string& reason) {
  if (source_of(name) != Source::kVariable) return;
  find(name)->given.erase(Source::kVariable);
  notes_.push_back({true, variable_of(name) + " is ignored: " + reason});
}

void Settings::read() {
  std::vector<std::string> variables;
  for (const Setting& setting : settings_) {
    const Given* counting = winner(setting.stands_for).second;
    for (const auto& [source, given] : setting.given) {
      if (&given != counting) {
        const bool hides_secret = source != Source::kFlag && find(setting.stands_for)->is_secret;
        notes_.push_back(
            {hides_secret, given.place + " is ignored, because " + counting->place + " is given"});
        continue;
      }
      if (source == Source::kVariable) variables.push_back(given.place);
      read_one(setting, given);
    }
  }
  if (variables.empty()) return;
  notes_.push_back({false, "settings are read from " + CLI::detail::join(variables, ", ")});
}

void Settings::read(const std::string& name) {
  if (const auto [setting, given] = winner(name); setting != nullptr) read_one(*setting, *given);
}

std::map<std::string, std::string> Settings::texts() const {
  std::map<std::string, std::string> texts;
  for (const Setting& setting : settings_) {
    const auto [source, given] = winner(setting.stands_for);
    if (source == &setting) texts[setting.stands_for] = given->text;
  }
  return texts;
}

std::vector<Given> Settings::all_given(const std::string& name) const {
  const Setting* setting = winner(name).first;
  if (setting == nullptr) return {};
  const auto given = std::views::values(setting->given);
  return {given.begin(), given.end()};
}

std::vector<std::string> Settings::ignored_in_file() const {
  std::vector<std::string> names;
  for (const Setting& setting : settings_) {
    if (setting.given.contains(Source::kFile) && source_of(setting.stands_for) != Source::kFile) {
      names.push_back(setting.name);
    }
  }
  return names;
}

void Settings::read_one(const Setting& setting, const Given& given) {
  Remarks remarks;
  try {
    const bool is_list = given.form == FileEntry::Form::kList;
    if (given.form == FileEntry::Form::kOther || (is_list && !setting.is_list)) {
      throw BadValue(setting.is_list ? "it must be a text in quotes, or an array of such texts"
                                     : "it must be a text in quotes, a number, true or false");
    }
    setting.reader(given, remarks);
  } catch (const BadValue& error) {
    std::string text = given.place + ": " + error.what();
    for (const std::string& remark : remarks) text += "\n" + remark;
    throw CLI::ValidationError(text);
  }
  for (const std::string& remark : remarks) notes_.push_back({true, given.place + ": " + remark});
}

Settings::Setting* Settings::find(const std::string& name) {
  const auto setting = std::ranges::find_if(settings_, [&](const Setting& known) {
    return known.name == name || known.other_name == name;
  });
  return setting == settings_.end() ? nullptr : &*setting;
}

std::pair<const Settings::Setting*, const Given*> Settings::winner(const std::string& name) const {
  std::pair<const Setting*, const Given*> best{};
  for (const Setting& setting : settings_) {
    if (setting.stands_for != name || setting.given.empty()) continue;
    const Given& given = setting.given.rbegin()->second;
    // Environment variables override the configuration file, except for a variable with a secret,
    // which may be meant for clients. For example, password-file in the configuration file wins
    // over HOLDFAST_PASSWORD.
    const bool is_free = best.second == nullptr ||
                         (best.first->is_secret && best.second->source == Source::kVariable);
    if (is_free || given.source >= best.second->source) best = {&setting, &given};
  }
  return best;
}

std::vector<std::string> Settings::file_names() const {
  std::vector<std::string> names;
  for (const Setting& setting : settings_) {
    if ((setting.option == nullptr && !setting.is_only_in_file) || setting.name == "config")
      continue;
    names.push_back(setting.name);
    if (!setting.other_name.empty()) names.push_back(setting.other_name);
  }
  return names;
}

bool Settings::is_given(const std::string& name, Source source) const {
  return std::ranges::any_of(settings_, [&](const Setting& setting) {
    return setting.name == name && setting.given.contains(source);
  });
}

Source Settings::source_of(const std::string& name) const {
  const Given* given = winner(name).second;
  return given == nullptr ? Source::kDefault : given->source;
}

void Settings::note_misspelled_variables() {
  std::vector<std::string> names;
  for (const Setting& setting : settings_) {
    if (!setting.is_only_in_file) names.push_back(setting.name);
  }
  for (const auto& [name, value] : setting_variables()) {
    const bool is_known = std::ranges::find(names, name) != names.end();
    const auto meant = is_known ? std::nullopt : probably_meant(name, names);
    if (!meant) continue;
    notes_.push_back({true, variable_of(name) + " is ignored: there is no such setting; did you " +
                                "mean " + variable_of(*meant) + "?"});
  }
}

void Settings::refuse(const std::string& text) const {
  std::string message = text;
  for (const Setting& setting : settings_) {
    const Given* given = winner(setting.name).second;
    if (given == nullptr || given->source == Source::kFlag) continue;
    if (names_flag(text, setting.name))
      message += "\n--" + setting.name + " is set by " + given->place;
  }
  for (const Note& note : notes_) {
    if (note.is_warning) message += "\n" + note.text;
  }
  throw CLI::ValidationError(message);
}

void read_and_warn(Settings& settings) {
  settings.collect();
  settings.read();
  for (const Settings::Note& note : settings.notes()) {
    if (note.is_warning) std::cerr << "holdfast: " << note.text << "\n";
  }
}

}  // namespace holdfast::cli
