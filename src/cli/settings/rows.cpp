#include "cli/settings/rows.hpp"

#include <CLI/App.hpp>
#include <algorithm>
#include <ranges>
#include <utility>

#include "base/integer.hpp"
#include "base/text_file.hpp"
#include "kv/core/text.hpp"
#include "server/cgroup.hpp"

namespace holdfast::cli {

namespace {

using config::Type;

// Breaks a text into lines for the right column of --help.
std::string wrapped(std::string_view text) {
  constexpr std::size_t kColumns = 50;
  std::string lines;
  std::size_t line_begin = 0;
  for (const auto word : std::views::split(text, ' ')) {
    const bool fits = lines.size() - line_begin + word.size() < kColumns;
    if (!lines.empty()) lines += fits ? ' ' : '\n';
    if (!fits) line_begin = lines.size();
    lines += std::string_view(word);
  }
  return lines;
}

bool is_time(const config::Setting& row) {
  return row.type == Type::kTime || row.type == Type::kSeconds;
}

std::string amount_as_text(const config::Setting& row, std::uint64_t amount) {
  if (is_time(row)) return time_as_text(Duration(static_cast<Duration::rep>(amount)));
  return row.type == Type::kNumber ? std::to_string(amount) : size_as_text(amount);
}

// Returns a plain number, a size in bytes or a time in microseconds, depending on `row.type`.
std::uint64_t read_amount(const config::Setting& row, std::string_view text, Remarks& remarks) {
  const auto min = static_cast<std::uint64_t>(std::max<std::int64_t>(row.min, 0));
  if (row.type == Type::kNumber) {
    const auto negative = row.min < 0 ? parse_integer(without_edge_blanks(text)) : std::nullopt;
    if (negative && *negative < 0) return static_cast<std::uint64_t>(*negative);
    return read_number(text, min, row.max);
  }
  const BareTime bare = row.type == Type::kSeconds ? BareTime::kSeconds : BareTime::kRefused;
  const std::uint64_t amount =
      is_time(row) ? static_cast<std::uint64_t>(read_time(text, bare, remarks).count())
                   : read_size(text, remarks);
  if (amount >= min && amount <= row.max) return amount;
  const std::string range = range_of(row);
  throw BadValue(shown(text) + (range.empty() ? " is too large" : " must be " + range));
}

std::uint64_t read_mode(std::string_view text, std::uint64_t max) {
  const std::string_view digits = without_edge_blanks(text);
  const auto mode =
      parse_unsigned<std::uint64_t>(digits.substr(digits.starts_with("0o") ? 2 : 0), 8);
  if (mode && *mode <= max) return *mode;
  throw BadValue(shown(text) + " is not a set of permissions in octal, such as 700 or 770");
}

// Parses a value from a flag, variable or file, which allow a more lenient syntax than CONFIG SET.
void read_row(const config::Setting& row, const Given& given, Remarks& remarks,
              config::Options& options, ServerList& members) {
  std::string text = given.text;
  if (row.may_be_auto && kv::same_word(without_edge_blanks(text), "auto")) {
    return row.store(server::usable_memory(), options);
  }
  switch (row.type) {
    case Type::kSwitch:
      return row.store(read_switch(text) ? 1 : 0, options);
    case Type::kChoice:
      text = read_choice(text, {row.choices.begin(), row.choices.end()});
      break;
    case Type::kSizeOrShare:
      if (text.ends_with('%')) break;
      [[fallthrough]];
    case Type::kNumber:
    case Type::kSize:
    case Type::kTime:
    case Type::kSeconds:
      return row.store(read_amount(row, text, remarks), options);
    case Type::kMode:
      return row.store(read_mode(text, row.max), options);
    case Type::kPath:
    case Type::kFolder:
      text = read_path(text, given.file_folder, remarks);
      break;
    case Type::kAddress:
      text = read_address(text).to_string();
      break;
    case Type::kMembers:
      *std::get<std::map<NodeId, Address>*>(row.in(options)) = read_cluster(text);
      return;
    case Type::kServers:
      members = read_servers(text);
      *std::get<std::vector<Address>*>(row.in(options)) = members.addresses;
      return;
    case Type::kList:
      // row.parse() expects CONFIG SET's syntax, with spaces between the client classes.
      if (std::holds_alternative<config::OutputLimits*>(row.in(options))) {
        std::ranges::replace(text, ',', ' ');
      }
      break;
    case Type::kText:
    case Type::kKey:
      break;
  }
  if (const auto parsed = row.parse(text, options); !parsed) throw BadValue(parsed.error());
}

std::string help_of_row(const config::Setting& row) {
  std::string help(row.help);
  if (row.owner == config::Owner::kCluster) help += ". This holds for the whole cluster";
  if (const std::string range = range_of(row); !range.empty()) help += ". It must be " + range;
  return wrapped(help);
}

void add_row(Settings& settings, const config::Setting& row, config::Options& options,
             ServerList& members) {
  const std::string name(row.name);
  const Settings::Reader reader = [&](const Given& given, Remarks& remarks) {
    read_row(row, given, remarks, options, members);
    if (row.owner != config::Owner::kNobody) return;
    remarks.emplace_back("this setting of Redis has no effect in Holdfast");
  };
  if (row.owner == config::Owner::kNobody) return settings.add_key(name, reader);
  const std::string help = help_of_row(row);
  if (row.secret != config::Secret::kNo) {
    const bool has_flag = row.secret == config::Secret::kYes;
    return settings.add_secret(
        name, row.type == Type::kKey ? SecretKind::kKey : SecretKind::kPassword,
        has_flag ? help : "", has_flag ? "File that contains --" + name : help,
        *std::get<std::string*>(row.in(options)));
  }
  if (row.type == Type::kSwitch) return settings.add_flag(name, help, reader);
  const bool is_list =
      row.type == Type::kList || row.type == Type::kMembers || row.type == Type::kServers;
  (is_list ? settings.add_list(name, form_of(row), help, reader)
           : settings.add(name, form_of(row), help, reader))
      ->default_str(default_of(row, options));
}

}  // namespace

void add_rows(Settings& settings, config::Options& options, ServerList& members) {
  for (const config::Setting& row : config::settings()) {
    if (row.owner == config::Owner::kDerived) continue;
    if (!row.group.empty()) settings.begin_group(std::string(row.group));
    add_row(settings, row, options, members);
    if (row.redis_name.empty()) continue;
    settings.add_other_name(std::string(row.name), std::string(row.redis_name));
  }
}

std::string form_of(const config::Setting& row) {
  switch (row.type) {
    case Type::kSwitch:
    case Type::kChoice:
      return CLI::detail::join(row.choices, "|");
    case Type::kNumber:
      return "N";
    case Type::kMode:
      return "MODE";
    case Type::kSize:
    case Type::kSizeOrShare:
      return row.may_be_auto ? "SIZE|auto" : "SIZE";
    case Type::kTime:
    case Type::kSeconds:
      return "TIME";
    case Type::kList:
      return "LIST";
    case Type::kPath:
      return "FILE";
    case Type::kFolder:
      return "DIR";
    case Type::kAddress:
      return "HOST:PORT";
    case Type::kMembers:
      return "ID=HOST:PORT,…";
    case Type::kServers:
      return "HOST:PORT,…";
    case Type::kText:
    case Type::kKey:
      break;
  }
  return "TEXT";
}

std::string default_of(const config::Setting& row, const config::Options& defaults) {
  if (row.secret != config::Secret::kNo) return "";
  if (row.may_be_auto || row.follows != nullptr) return "";  // it depends on the machine
  if (row.type == Type::kList) return std::string(row.initial);
  std::string text = row.shown({defaults, replica::Status()});
  Remarks unused;
  const bool has_unit = is_time(row) || row.type == Type::kSize || row.type == Type::kSizeOrShare;
  return has_unit && !text.empty() ? amount_as_text(row, read_amount(row, text, unused)) : text;
}

std::string range_of(const config::Setting& row) {
  if (row.type == Type::kMode) return "";
  const std::string min =
      row.min > 0 ? amount_as_text(row, static_cast<std::uint64_t>(row.min)) : "";
  if (row.max >= INT64_MAX) return min.empty() ? "" : "at least " + min;
  return (min.empty() ? "at most " : "from " + min + " to ") + amount_as_text(row, row.max);
}

}  // namespace holdfast::cli
