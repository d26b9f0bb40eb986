#include "search/source.hpp"

#include <algorithm>

#include "json/string_reader.hpp"
#include "search/arguments.hpp"
#include "search/budget.hpp"
#include "search/places.hpp"
#include "search/postings.hpp"

namespace holdfast::search {
namespace {

// Converts a document's values for one field into FieldValues. Its functions return false if a
// value does not suit the field's type, or if the size budget `bytes_left` is exceeded.
class FieldReader {
 public:
  FieldReader(const Field& field, FieldValues& values, std::int64_t& bytes_left)
      : field_(field), values_(values), bytes_left_(bytes_left) {}

  bool add_text(std::string_view text) {
    if (!has_room(text.size())) return false;
    switch (field_.type) {
      case FieldType::kTag:
      case FieldType::kText:
        return add(std::string(text));
      case FieldType::kNumeric: {
        const auto number = parse_number(text);
        return number && add(number_term(*number));
      }
      case FieldType::kGeo: {
        const auto place = parse_place(text);
        return place && add(place_term(*place));
      }
      case FieldType::kVector:
        if (text.size() != field_.vector.bytes()) return false;
        // A vector is normally referenced in place, but a very short one must be copied. A hash
        // field whose bytes look like a number may be stored as an integer, and `text` then points
        // to a temporary.
        if (text.size() <= sizeof(IntegerText)) return add(std::string(text));
        values_.shared_vector = text;
        return true;
    }
    std::unreachable();
  }

  bool add_match(const json::Value& value, const PausingLimit& limit) {
    values_.is_present = true;
    if (!value.is_array()) return add_scalar(value, limit);
    if (field_.type == FieldType::kVector) return add_vector(value, limit);
    return value.for_each([&](const json::Value& element) {
      return add_scalar(element, limit) && !limit.is_reached();
    });
  }

 private:
  bool has_room(std::size_t bytes) {
    bytes_left_ -= static_cast<std::int64_t>(bytes) + 8;
    return bytes_left_ >= 0;
  }

  bool add(std::string item) {
    values_.items.push_back(std::move(item));
    return true;
  }

  bool add_string(json::StringReader string) {
    if (string.size() > bytes_left_) return has_room(string.size());
    return add_text(string.take_rest());
  }

  bool add_scalar(const json::Value& value, const PausingLimit& limit) {
    if (!limit.may_go_on(2 * price::kValue)) return false;
    if (value.is_number())
      return field_.type == FieldType::kNumeric && has_room(sizeof(double)) &&
             add(number_term(json::to_double(value.number())));
    if (value.is_string())
      return field_.type != FieldType::kNumeric && field_.type != FieldType::kVector &&
             add_string(json::StringReader(value, limit));
    if (value.kind() == json::Kind::kBoolean)
      return field_.type == FieldType::kTag && add_text(value.boolean() ? "true" : "false");
    return value.kind() == json::Kind::kNull && has_room(0);
  }

  bool add_vector(const json::Value& array, const PausingLimit& limit) {
    const VectorFormat& format = field_.vector;
    if (!has_room(format.bytes())) return false;
    values_.items.resize(1);
    std::string& bytes = values_.items[0];
    const std::size_t end = bytes.size() + format.bytes();
    const auto append = [&](auto number) {
      bytes.append(reinterpret_cast<const char*>(&number), sizeof(number));
    };
    const bool has_numbers = array.for_each([&](const json::Value& element) {
      if (bytes.size() == end || !element.is_number() || !limit.may_go_on()) return false;
      const double number = json::to_double(element.number());
      if (format.is_double) {
        append(number);
      } else {
        append(static_cast<float>(number));
      }
      return true;
    });
    return has_numbers && bytes.size() == end;
  }

  const Field& field_;
  FieldValues& values_;
  std::int64_t& bytes_left_;
};

WorkLimit path_limit(const Source& source, std::uint64_t work_max) {
  return WorkLimit(std::min(json::work_allowed_for(source.document().size()), work_max));
}

std::optional<std::string> reply_text_of(const json::Value& value) {
  if (value.kind() == json::Kind::kNull) return std::nullopt;
  if (value.kind() == json::Kind::kBoolean) return value.boolean() ? "1" : "0";
  return value.is_string() ? value.string() : value.text();
}

}  // namespace

void Source::discard(collection::Garbage& garbage) {
  constexpr std::uint64_t kFreedAtOnceBytes = 256 << 10;
  if (weight() > kFreedAtOnceBytes) {
    hash_.discard(garbage);
    document_.discard(garbage);
  }
  *this = {};
}

Selector::Selector(KeyType on, std::string_view identifier) : on_(on), identifier_(identifier) {
  if (on == KeyType::kHash) return;
  if (auto path = json::Path::parse(identifier)) path_ = std::move(*path);
}

std::uint64_t Selector::work(const Source& source) const {
  const std::uint64_t bytes = source.document().size();
  return price::kLookup + (path_ && !path_->is_definite() ? bytes * price::kStep : bytes / 8);
}

std::optional<std::string> Selector::text(const Source& source, Budget& budget,
                                          bool& is_number) const {
  budget.spend(work(source));
  const WorkMeter meter;
  std::optional<std::string> text;
  bool is_too_costly = false;
  if (path_ && path_->is_root()) {
    text = source.document().text();
  } else if (path_) {
    const WorkLimit limit = path_limit(source, budget.work_left());
    path_->select(source.document().root(), limit, [&](const json::Value& first) {
      is_number = is_number || first.is_number();
      text = reply_text_of(first);
      return false;
    });
    is_too_costly = limit.is_reached();
  } else if (const auto found = source.hash().find(identifier_)) {
    text = found->value.view();
  }
  budget.spend(meter.work());
  if (is_too_costly) refuse("ERR the path `", identifier_, "` needs too much work");
  return text;
}

bool Selector::read(const Source& source, const Field& field, FieldValues& values,
                    std::int64_t& bytes_left, std::uint64_t work_max, SteppedTask* task) const {
  values.clear();
  FieldReader reader(field, values, bytes_left);
  if (!path_) {
    const auto found = source.hash().find(identifier_);
    values.is_present = found.has_value();
    return !found || reader.add_text(found->value.view());
  }
  bool is_good = true;
  const WorkLimit allowed = path_limit(source, work_max);
  const PausingLimit limit(allowed, task);
  path_->select(source.document().root(), limit, [&](const json::Value& match) {
    is_good = reader.add_match(match, limit);
    return is_good;
  });
  return is_good && !allowed.is_reached();
}

}  // namespace holdfast::search
