#include "tools/import/document_difference.hpp"

#include <algorithm>
#include <cctype>
#include <cmath>
#include <utility>

#include "json/document.hpp"
#include "json/value.hpp"
#include "tools/common/terminal.hpp"
#include "tools/import/document_text.hpp"

namespace holdfast::tools::importing {
namespace {

// Whether two doubles are at most two representable values (ULPs) apart. That is tolerated, because
// RedisJSON's parser can miss the nearest double by that much.
bool are_neighbours(double one, double other) {
  return std::nextafter(std::nextafter(one, other), other) == other;
}

std::string step_to_member(const json::Value& member) {
  const std::string name = member.name();
  const auto is_plain = [](unsigned char byte) { return std::isalnum(byte) != 0 || byte == '_'; };
  if (!name.empty() && std::ranges::all_of(name, is_plain)) return "." + name;
  std::string step = "[";
  json::append_string(step, name);
  return step + "]";
}

// Compares two documents in the order of the source's text. Each compare function returns false at
// the first difference, and leaves its JSON path in `path_`.
class DocumentComparison {
 public:
  explicit DocumentComparison(std::string_view source) : altered_(find_altered_numbers(source)) {}

  KeyDifference run(const json::Value& source, const json::Value& cluster) {
    if (compare(source, cluster)) return {.last_digit_at = last_digit_at_};
    return {finding_ + " at " + in_quotes(path_)};
  }

 private:
  bool compare(const json::Value& source, const json::Value& cluster) {
    if (source.kind() != cluster.kind()) return false;
    if (source.is_number()) return compare_numbers(source, cluster);
    if (source.is_container()) return compare_children(source, cluster);
    return source.text() == cluster.text();
  }

  bool compare_numbers(const json::Value& source, const json::Value& cluster) {
    const std::size_t position = numbers_++;
    const auto altered = std::ranges::lower_bound(altered_, position, {}, &AlteredNumber::position);
    const bool is_altered = altered != altered_.end() && altered->position == position;
    if (is_altered && altered->is_rounded) {
      finding_ = "has the number " + in_quotes(altered->text) + ", which no double holds,";
      return false;
    }
    if (!is_altered && source.number() == cluster.number()) return true;
    if (source.kind() != json::Kind::kDouble ||
        !are_neighbours(json::to_double(source.number()), json::to_double(cluster.number())))
      return false;
    if (last_digit_at_.empty()) last_digit_at_ = path_;
    return true;
  }

  bool compare_children(const json::Value& source, const json::Value& cluster) {
    const std::size_t size = path_.size();
    std::uint32_t index = 0;
    const auto enter = [&](const json::Value& child) {
      path_.resize(size);
      path_ += source.is_object() ? step_to_member(child) : "[" + std::to_string(index++) + "]";
    };
    std::optional<json::Value> in_order = cluster.child(0);
    const bool has_all = source.for_each([&](const json::Value& child) {
      enter(child);
      std::optional<json::Value> other = in_order;
      if (in_order) in_order = in_order->next();
      if (source.is_object() && (!other || other->label() != child.label()))
        other = cluster.member(child.label());
      return other && compare(child, *other);
    });
    if (!has_all || !in_order) return has_all;
    enter(*in_order);
    if (source.is_array()) return false;
    return cluster.for_each([&](const json::Value& child) {
      enter(child);
      return source.member(child.label()).has_value();
    });
  }

  std::vector<AlteredNumber> altered_;
  std::size_t numbers_ = 0;  // how many of the source's numbers were visited
  std::string path_ = "$";
  std::string finding_ = "has another value";
  std::string last_digit_at_;
};

}  // namespace

KeyDifference difference_of_documents(std::string_view source, std::string_view cluster) {
  if (source == cluster) return {};
  const auto one = json::Document::parse(source);
  const auto other = json::Document::parse(cluster);
  if (!one || !other) return {"has a value that Holdfast can't read"};
  return DocumentComparison(source).run(one->root(), other->root());
}

}  // namespace holdfast::tools::importing
