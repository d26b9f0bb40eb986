#include "config/setting.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <type_traits>
#include <utility>

#include "base/check.hpp"
#include "base/integer.hpp"
#include "kv/core/memory_amount.hpp"
#include "kv/core/text.hpp"

namespace holdfast::config {

namespace {

constexpr std::int64_t kMicrosPerSecond = 1'000'000;
constexpr std::array<std::pair<std::string_view, std::int64_t>, 3> kUnitsOfTime{
    {{"us", 1}, {"ms", 1000}, {"s", kMicrosPerSecond}}};
constexpr std::array<std::pair<std::string_view, OutputLimit OutputLimits::*>, 3> kOutputClasses{
    {{"normal", &OutputLimits::normal},
     {"slave", &OutputLimits::replica},
     {"pubsub", &OutputLimits::subscriber}}};

// The const_cast lets readers use the same accessor as writers. Callers never write through the
// result.
Field field_to_read(const Setting& setting, const Options& options) {
  return setting.in(const_cast<Options&>(options));
}

std::optional<std::uint64_t> parse_count(std::string_view text) {
  const auto number = parse_integer(text);
  if (!number || *number < 0) return std::nullopt;
  return static_cast<std::uint64_t>(*number);
}

// The text has four words for each client class to change: CLASS HARD SOFT SECONDS.
Parsed<void> parse_output_limits(std::string_view text, OutputLimits& limits) {
  std::vector<std::string_view> words;
  for (const auto part : std::views::split(text, ' ')) {
    if (!part.empty()) words.emplace_back(part);
  }
  if (words.size() % 4 != 0) {
    return std::unexpected("Wrong number of arguments in buffer limit configuration.");
  }
  for (std::size_t at = 0; at < words.size(); at += 4) {
    const std::string_view name = kv::same_word(words[at], "replica") ? "slave" : words[at];
    const auto* known = std::ranges::find_if(
        kOutputClasses, [&](const auto& row) { return kv::same_word(name, row.first); });
    if (known == kOutputClasses.end()) {
      return std::unexpected("Invalid client class specified in buffer limit configuration.");
    }
    const auto bytes_max = kv::parse_memory(words[at + 1]);
    const auto bytes_slow = kv::parse_memory(words[at + 2]);
    const auto seconds = parse_count(words[at + 3]);
    if (!bytes_max || !bytes_slow || !seconds) {
      return std::unexpected(
          "Error in hard, soft or soft_seconds setting in buffer limit configuration.");
    }
    limits.*known->second = {*bytes_max, *bytes_slow, *seconds};
  }
  return {};
}

std::string output_limits_text(const OutputLimits& limits) {
  std::vector<std::string> classes;
  for (const auto& [name, member] : kOutputClasses) {
    const auto& [bytes_max, bytes_slow, seconds] = limits.*member;
    classes.push_back(fmt::format("{} {} {} {}", name, bytes_max, bytes_slow, seconds));
  }
  return fmt::to_string(fmt::join(classes, " "));
}

// Returns the index of `text` in the setting's choices. Also accepts Redis's names for log levels.
Parsed<std::uint64_t> parse_choice(const Setting& setting, std::string_view text) {
  for (const auto& [theirs, ours] :
       {std::pair{"verbose", "debug"}, {"notice", "info"}, {"warning", "warn"}}) {
    if (kv::same_word(text, theirs)) text = ours;
  }
  const auto found = std::ranges::find_if(
      setting.choices, [&](std::string_view choice) { return kv::same_word(text, choice); });
  if (found != setting.choices.end()) return found - setting.choices.begin();
  if (setting.type == Type::kSwitch) return std::unexpected("argument must be 'yes' or 'no'");
  return std::unexpected(fmt::format("argument(s) must be one of the following: {}",
                                     fmt::join(setting.choices, ", ")));
}

Parsed<std::uint64_t> parse_size_or_share(std::string_view text) {
  const bool is_share = text.ends_with('%');
  if (is_share) text.remove_suffix(1);
  const auto amount = is_share ? parse_count(text) : kv::parse_memory(text);
  if (!amount || *amount > INT64_MAX) {
    return std::unexpected("argument must be a memory or percent value");
  }
  if (is_share && *amount > 100) {
    return std::unexpected("percentage argument must be less or equal to 100");
  }
  return is_share ? 0 - *amount : *amount;
}

Parsed<std::uint64_t> parse_number(const Setting& setting, std::string_view text) {
  std::int64_t unit = setting.type == Type::kSeconds ? kMicrosPerSecond : 1;
  if (setting.type == Type::kTime) {
    const auto* known = std::ranges::find_if(
        kUnitsOfTime, [&](const auto& row) { return text.ends_with(row.first); });
    if (known == kUnitsOfTime.end()) return std::unexpected("argument must end with us, ms or s");
    text.remove_suffix(known->first.size());
    unit = known->second;
  }
  const auto integer = parse_integer(text);
  const bool is_negative = integer && *integer < 0;
  const auto number = setting.type == Type::kMode   ? parse_unsigned<std::uint64_t>(text, 8)
                      : setting.type == Type::kSize ? kv::parse_memory(text)
                                                    : parse_count(text);
  if (!number && !is_negative) {
    return std::unexpected("argument couldn't be parsed into an integer");
  }
  const auto factor = static_cast<std::uint64_t>(unit);
  const std::int64_t min = (setting.min + unit - 1) / unit;
  const std::uint64_t max = setting.max / factor;
  if (is_negative ? *integer < min : std::cmp_less(*number, min) || *number > max) {
    return std::unexpected(fmt::format("argument must be between {} and {} inclusive", min, max));
  }
  return is_negative ? static_cast<std::uint64_t>(*integer) : *number * factor;
}

Parsed<void> parse_text(const Setting& setting, std::string_view given, Options& options) {
  Parsed<std::string> text = std::string(given);
  if (setting.normalize != nullptr) text = setting.normalize(given);
  if (!text) return std::unexpected(text.error());
  return std::visit(
      [&]<class T>(T* field) -> Parsed<void> {
        if constexpr (std::is_same_v<T, OutputLimits>) {
          return parse_output_limits(*text, *field);
        } else if constexpr (std::is_assignable_v<T&, std::string>) {
          *field = std::move(*text);
          return {};
        } else if constexpr (std::is_assignable_v<T&, Address>) {
          const auto address = Address::parse(*text);
          if (!address) return std::unexpected("argument must be HOST:PORT");
          *field = *address;
          return {};
        } else {
          return std::unexpected("this setting takes no text");
        }
      },
      setting.in(options));
}

std::string number_text(const Setting& setting, std::uint64_t number) {
  if (setting.type == Type::kSwitch || setting.type == Type::kChoice) {
    return std::string(setting.choices[number]);
  }
  return setting.type == Type::kMode ? fmt::format("{:o}", number) : std::to_string(number);
}

std::string time_text(const Setting& setting, Duration time) {
  if (setting.type == Type::kSeconds) {
    return std::to_string(std::chrono::ceil<std::chrono::seconds>(time).count());
  }
  const auto& [name, unit] = kUnitsOfTime[time.count() % 1000 == 0 ? 1 : 0];
  return fmt::format("{}{}", time.count() / unit, name);
}

template <class T>
std::string field_text(const Setting& setting, const T& value) {
  if constexpr (requires { value.has_value(); }) {
    return value ? field_text(setting, *value) : "";
  } else if constexpr (std::is_same_v<T, std::string>) {
    return value;
  } else if constexpr (std::is_same_v<T, Address>) {
    return value.to_string();
  } else if constexpr (std::is_same_v<T, NodeId>) {
    return std::to_string(value.value());
  } else if constexpr (std::is_same_v<T, Duration>) {
    return time_text(setting, value);
  } else if constexpr (std::is_same_v<T, OutputLimits>) {
    return output_limits_text(value);
  } else if constexpr (std::is_same_v<T, std::int64_t>) {
    const bool is_share = setting.type == Type::kSizeOrShare && value < 0;
    return is_share ? std::to_string(-value) + "%" : std::to_string(value);
  } else if constexpr (std::ranges::range<T>) {
    std::string list;
    for (const auto& item : value) list += (list.empty() ? "" : ",") + field_text(setting, item);
    return list;
  } else if constexpr (requires { value.second; }) {
    return field_text(setting, value.first) + "=" + field_text(setting, value.second);
  } else {
    return number_text(setting, static_cast<std::uint64_t>(value));
  }
}

}  // namespace

Field Setting::in(Options& options) const {
  if (owner == Owner::kNobody) return &options.without_effect[name];
  CHECK_MSG(field != nullptr, "a setting without a field has no value");
  return field(options);
}

Parsed<void> Setting::parse(std::string_view text, Options& options) const {
  const auto stored = [&](const Parsed<std::uint64_t>& number) -> Parsed<void> {
    if (!number) return std::unexpected(number.error());
    store(*number, options);
    return {};
  };
  switch (type) {
    case Type::kSwitch:
    case Type::kChoice:
      return stored(parse_choice(*this, text));
    case Type::kNumber:
    case Type::kMode:
    case Type::kSize:
    case Type::kTime:
    case Type::kSeconds:
      return stored(parse_number(*this, text));
    case Type::kSizeOrShare:
      return stored(parse_size_or_share(text));
    case Type::kText:
    case Type::kList:
    case Type::kPath:
    case Type::kFolder:
    case Type::kAddress:
    case Type::kMembers:
    case Type::kServers:
    case Type::kKey:
      break;
  }
  return parse_text(*this, text, options);
}

void Setting::store(std::uint64_t number, Options& options) const {
  if (follows != nullptr) options.*follows = 0;
  std::visit(
      [&]<class T>(T* target) {
        if constexpr (std::is_same_v<T, Duration>) {
          *target = Duration(static_cast<Duration::rep>(number));
        } else if constexpr (std::is_assignable_v<T&, std::string>) {
          *target = number_text(*this, number);
        } else if constexpr (std::is_scalar_v<T> || std::is_same_v<T, NodeId> ||
                             std::is_same_v<T, std::optional<std::uint64_t>>) {
          *target = static_cast<T>(number);
        } else {
          CHECK_MSG(false, "the type of a setting does not fit its field");
        }
      },
      in(options));
}

std::string Setting::text(const Options& options) const {
  return std::visit([this](const auto* value) { return field_text(*this, *value); },
                    field_to_read(*this, options));
}

std::string Setting::shown(const Situation& situation) const {
  CHECK(secret == Secret::kNo);
  if (in_force != nullptr) return in_force(situation);
  return owner == Owner::kDerived ? std::string(initial) : text(situation.options);
}

bool Setting::is_equal(const Options& one, const Options& other) const {
  return std::visit(
      [&]<class T>(T* value) { return *value == *std::get<T*>(field_to_read(*this, other)); },
      field_to_read(*this, one));
}

void Setting::copy(const Options& from, Options& to) const {
  if (follows != nullptr) to.*follows = from.*follows;
  std::visit([&]<class T>(T* target) { *target = *std::get<T*>(field_to_read(*this, from)); },
             in(to));
}

const Setting* find_setting(std::string_view name) {
  const auto all = settings();
  const auto found = std::ranges::find_if(all, [&](const Setting& setting) {
    return kv::same_word(name, setting.name) ||
           (!name.empty() && kv::same_word(name, setting.redis_name));
  });
  return found == all.end() ? nullptr : &*found;
}

}  // namespace holdfast::config
