#include "json/path.hpp"

#include <algorithm>
#include <map>
#include <span>

#include "base/overload.hpp"
#include "json/pattern.hpp"
#include "json/string_reader.hpp"

namespace holdfast::json {
namespace {

// Resolves an array index, which counts from the end if it is negative. As in Redis, an index
// before the beginning selects the first element.
std::uint32_t position_in(const Value& array, std::int64_t index) {
  if (index < 0) index += array.size();
  return static_cast<std::uint32_t>(std::clamp<std::int64_t>(index, 0, Document::kBytesMax));
}

// Compares two values for a filter. Arrays, objects, and values of different types are unordered.
std::partial_ordering order_of(const Value& left, const Value& right, const PausingLimit& limit) {
  if (left.is_number() && right.is_number()) return compare(left.number(), right.number());
  if (left.is_container() || left.kind() != right.kind()) return std::partial_ordering::unordered;
  if (left.is_string()) return compare(StringReader(left, limit), StringReader(right, limit));
  return left.boolean() <=> right.boolean();
}

// Evaluates a path. The functions that take a `visit` callback return false if they stopped early,
// because `visit` returned false or the work limit was reached.
class Evaluation {
 public:
  Evaluation(const Value& root, const PausingLimit& limit, Rules rules)
      : root_(root), limit_(limit), rules_(rules) {}

  bool follow(std::span<const Step> steps, const Value& value, Path::Visit visit) const {
    if (!goes_on()) return false;
    if (steps.empty()) return visit(value);
    if (!value.is_container()) return true;
    count_work(Effort::kJsonStep);
    const auto follow_rest = [&](const Value& one) { return follow(steps.subspan(1), one, visit); };
    for (const Selector& selector : steps.front().selectors) {
      if (!select(selector, value, follow_rest) || !goes_on()) return false;
    }
    return !steps.front().descends ||
           value.for_each([&](const Value& child) { return follow(steps, child, visit); });
  }

 private:
  using Test = Condition::Test;

  bool goes_on() const {
    count_work(Effort::kVisit, 1);
    return !limit_.is_reached();
  }

  bool select(const Selector& selector, const Value& parent, Path::Visit visit) const {
    const auto visit_found = [&](const std::optional<Value>& one) { return !one || visit(*one); };
    return std::visit(
        Overload{
            [&](const std::string& label) { return visit_found(parent.member(label, rules_)); },
            [&](std::int64_t index) {
              return !parent.is_array() || visit_found(parent.child(position_in(parent, index)));
            },
            [&](const Slice& slice) { return !parent.is_array() || cut(slice, parent, visit); },
            [&](const Wildcard&) { return parent.for_each(visit); },
            [&](const Condition& filter) {
              return parent.for_each([&](const Value& child) {
                return holds(filter, child) ? visit(child) : goes_on();
              });
            },
        },
        selector);
  }

  static bool cut(const Slice& slice, const Value& array, Path::Visit visit) {
    const std::uint32_t end = position_in(array, slice.end);
    const std::uint32_t stride = position_in(array, slice.stride);
    std::uint32_t at = position_in(array, slice.begin);
    for (auto one = array.child(at); one && at < end; one = one->next(stride), at += stride) {
      if (!visit(*one)) return false;
    }
    return true;
  }

  // Whether the filter condition is true for `current`. An operand such as `@.*` may have several
  // values, and a comparison is true if it holds for any of them. `!=` is the negation of `==`, so
  // it is true only if no values are equal.
  bool holds(const Condition& condition, const Value& current) const {
    const auto part_holds = [&](const Condition& part) { return holds(part, current); };
    if (condition.test == Test::kAny) return std::ranges::any_of(condition.parts, part_holds);
    if (condition.test == Test::kAll) return std::ranges::all_of(condition.parts, part_holds);
    const bool is_found = has_value(condition.operands.front(), current, [&](const Value& left) {
      return condition.test == Test::kExists ||
             has_value(condition.operands.back(), current, [&](const Value& right) {
               if (condition.test != Test::kMatches) return compares(condition.test, left, right);
               return left.is_string() && right.is_string() &&
                      pattern_of(condition.operands.back(), right)
                          .is_in(StringReader(left, limit_), limit_, rules_);
             });
    });
    return is_found != (condition.test == Test::kUnequal);
  }

  bool has_value(const Operand& operand, const Value& current, Path::Visit fits) const {
    if (operand.origin == Operand::Origin::kLiteral)
      return goes_on() && fits(operand.literal.root());
    return !follow(operand.steps, operand.origin == Operand::Origin::kRoot ? root_ : current,
                   [&](const Value& value) { return !fits(value); });
  }

  bool compares(Test test, const Value& left, const Value& right) const {
    count_work(Effort::kJsonStep);
    if (test == Test::kEqual || test == Test::kUnequal)
      return left.is_number() ? order_of(left, right, limit_) == 0
                              : are_equal(left, right, limit_, rules_);
    const std::partial_ordering order = order_of(left, right, limit_);
    if (order == 0) return test == Test::kLessOrEqual || test == Test::kGreaterOrEqual;
    return test == Test::kLess || test == Test::kLessOrEqual ? order < 0 : order > 0;
  }

  // Returns the regular expression on the right of `=~`. A literal pattern is already compiled. A
  // pattern taken from the document is compiled here, and matches nothing if its syntax is
  // unsupported.
  const Pattern& pattern_of(const Operand& operand, const Value& string) const {
    constexpr std::size_t kCompiledMax = 8;
    if (operand.pattern) return *operand.pattern;
    const std::string text = StringReader(string, limit_).take_rest();
    if (const auto known = compiled_.find(text); known != compiled_.end()) return known->second;
    if (compiled_.size() == kCompiledMax) compiled_.clear();
    return compiled_[text] = Pattern::compile(text).value_or(Pattern());
  }

  const Value& root_;
  PausingLimit limit_;
  Rules rules_;
  mutable std::map<std::string, Pattern> compiled_;
};

bool is_single_step(const Step& step) {
  const Selector& first = step.selectors.front();
  return !step.descends && step.selectors.size() == 1 &&
         (std::holds_alternative<std::string>(first) ||
          std::holds_alternative<std::int64_t>(first));
}

}  // namespace

std::uint64_t work_allowed_for(std::uint64_t bytes) {
  constexpr std::uint64_t kFixed = 100'000'000, kForByte = 200, kMost = 5'000'000'000;
  return std::min(kFixed + kForByte * bytes, kMost);
}

bool Path::is_definite() const {
  return std::ranges::all_of(steps_, is_single_step);
}

std::optional<std::string_view> Path::last_label() const {
  if (is_root() || !is_single_step(steps_.back())) return std::nullopt;
  const auto* label = std::get_if<std::string>(&steps_.back().selectors.front());
  if (label == nullptr) return std::nullopt;
  return *label;
}

void Path::select(const Value& root, const PausingLimit& limit, Visit visit) const {
  Evaluation(root, limit, rules_).follow(steps_, root, visit);
}

void Path::select_parents(const Value& root, const WorkLimit& limit, Visit visit) const {
  Evaluation(root, limit, rules_).follow(std::span(steps_).first(steps_.size() - 1), root, visit);
}

std::optional<std::vector<Value>> Path::select(const Value& root) const {
  const WorkLimit limit(work_allowed_for(root.end()));
  const std::size_t matches_max = kBytesMax + root.end() / 2;
  std::vector<Value> matches;
  select(root, limit, [&](const Value& match) {
    matches.push_back(match);
    return matches.size() <= matches_max;
  });
  if (limit.is_reached() || matches.size() > matches_max) return std::nullopt;
  return matches;
}

}  // namespace holdfast::json
