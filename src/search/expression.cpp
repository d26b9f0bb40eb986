#include "search/expression.hpp"

#include <algorithm>
#include <cmath>
#include <span>
#include <utility>

#include "base/rounded.hpp"
#include "search/text.hpp"

namespace holdfast::search {

struct Expression::Operation {
  std::string_view name;
  std::size_t arity;
  Value (*apply)(const Value* operands);
  int precedence = 0;  // only for binary operators
  bool takes_null = false;
  std::uint64_t work = price::kValue;
};

namespace {

using Operands = const Value*;

bool is_true(const Value& value) {
  const auto* number = std::get_if<double>(&value);
  return number != nullptr ? *number != 0 : bytes_in(value) > 0;
}

Value truth(bool holds) {
  return holds ? 1.0 : 0.0;
}

double as_number(const Value& value) {
  const auto number = number_in(value);
  if (!number) refuse("Could not convert `", text_in(value), "` to a number");
  return *number;
}

std::partial_ordering relation(Operands v) {
  if (std::holds_alternative<double>(v[0]) || std::holds_alternative<double>(v[1]))
    return number_in(v[0]).value_or(std::nan("")) <=> number_in(v[1]).value_or(std::nan(""));
  return compare(v[0], v[1]);
}

constexpr int kPowerPrecedence = 6;
constexpr std::uint64_t kRoundedWork = 10 * price::kLookup;

constexpr Expression::Operation kNot{"!", 1, [](Operands v) { return truth(!is_true(v[0])); }, 0,
                                     true};
constexpr Expression::Operation kMinus{"-", 1, [](Operands v) { return Value(-as_number(v[0])); }};

constexpr Expression::Operation kOperators[] = {
    {"||", 2, [](Operands v) { return truth(is_true(v[0]) || is_true(v[1])); }, 1, true},
    {"&&", 2, [](Operands v) { return truth(is_true(v[0]) && is_true(v[1])); }, 2, true},
    {"==", 2, [](Operands v) { return truth(relation(v) == 0); }, 3, true},
    {"!=", 2, [](Operands v) { return truth(relation(v) != 0); }, 3, true},
    {"<=", 2, [](Operands v) { return truth(relation(v) <= 0); }, 3},
    {">=", 2, [](Operands v) { return truth(relation(v) >= 0); }, 3},
    {"<", 2, [](Operands v) { return truth(relation(v) < 0); }, 3},
    {">", 2, [](Operands v) { return truth(relation(v) > 0); }, 3},
    {"+", 2, [](Operands v) { return Value(as_number(v[0]) + as_number(v[1])); }, 4},
    {"-", 2, [](Operands v) { return Value(as_number(v[0]) - as_number(v[1])); }, 4},
    {"*", 2, [](Operands v) { return Value(as_number(v[0]) * as_number(v[1])); }, 5},
    {"/", 2, [](Operands v) { return Value(as_number(v[0]) / as_number(v[1])); }, 5},
    {"%", 2, [](Operands v) { return Value(std::fmod(as_number(v[0]), as_number(v[1]))); }, 5},
    {"^", 2, [](Operands v) { return Value(rounded::pow(as_number(v[0]), as_number(v[1]))); },
     kPowerPrecedence, false, kRoundedWork},
};

constexpr Expression::Operation kFunctions[] = {
    {"exists", 1, [](Operands v) { return truth(!is_null(v[0])); }, 0, true},
    {"abs", 1, [](Operands v) { return Value(std::abs(as_number(v[0]))); }},
    {"ceil", 1, [](Operands v) { return Value(std::ceil(as_number(v[0]))); }},
    {"floor", 1, [](Operands v) { return Value(std::floor(as_number(v[0]))); }},
    {"sqrt", 1, [](Operands v) { return Value(std::sqrt(as_number(v[0]))); }},
    {"log", 1, [](Operands v) { return Value(rounded::log(as_number(v[0]))); }, 0, false,
     kRoundedWork},
    {"exp", 1, [](Operands v) { return Value(rounded::exp(as_number(v[0]))); }, 0, false,
     kRoundedWork},
    {"lower", 1, [](Operands v) { return Value(lower_case(text_in(v[0]))); }},
    {"upper", 1, [](Operands v) { return Value(upper_case(text_in(v[0]))); }},
    {"strlen", 1, [](Operands v) { return Value(static_cast<double>(text_in(v[0]).size())); }},
    {"startswith", 2, [](Operands v) { return truth(text_in(v[0]).starts_with(text_in(v[1]))); }},
};

}  // namespace

Expression::Expression(std::string_view text) {
  Scanner in(text);
  parse_binary(in, 1);
  if (!in.at_end()) in.fail("expected an operator");
}

void Expression::parse_binary(Scanner& in, int precedence_min) {
  in.descend();
  parse_operand(in);
  while (true) {
    const auto* next =
        std::ranges::find_if(kOperators, [&](const Operation& each) { return in.sees(each.name); });
    if (next == std::end(kOperators) || next->precedence < precedence_min) break;
    in.expect(next->name);
    // The right operand takes only operators of higher precedence, so a-b-c means (a-b)-c. The
    // std::min() makes an exception for `^`, so a^b^c means a^(b^c).
    parse_binary(in, std::min(next->precedence + 1, kPowerPrecedence));
    steps_.emplace_back(next);
  }
  in.ascend();
}

void Expression::parse_operand(Scanner& in) {
  if (in.take("(")) {
    parse_binary(in, 1);
    in.expect(")");
  } else if (in.take("@")) {
    steps_.emplace_back(Load{in.word("the name of a property")});
  } else if (const auto number = in.take_number()) {
    steps_.emplace_back(Value(*number));
  } else if (const auto quoted = in.take_quoted(in.sees("'") ? '\'' : '"')) {
    steps_.emplace_back(Value(without_backslashes(*quoted)));
  } else if (in.sees("!") || in.sees("-")) {
    const Operation* sign = in.sees("!") ? &kNot : &kMinus;
    in.skip(1);
    parse_binary(in, kPowerPrecedence);
    steps_.emplace_back(sign);
  } else {
    parse_call(in);
  }
}

void Expression::parse_call(Scanner& in) {
  const std::string name = in.word("a value");
  if (!in.sees("(")) in.fail("a property needs `@`, and a string needs quotes");
  const auto* function = std::ranges::find_if(
      kFunctions, [&](const Operation& each) { return is_keyword(name, each.name); });
  if (function == std::end(kFunctions)) refuse_unsupported("function", name);
  for (std::size_t i = 0; i < function->arity; ++i) {
    in.expect(i == 0 ? "(" : ",");
    parse_binary(in, 1);
  }
  in.expect(")");
  steps_.emplace_back(function);
}

Value Expression::evaluate(const Row& row, Budget& budget) const {
  std::vector<Value> stack;
  std::uint64_t copied = 0;
  for (const auto& step : steps_) {
    if (const auto* constant = std::get_if<Value>(&step)) {
      stack.push_back(*constant);
    } else if (const auto* load = std::get_if<Load>(&step)) {
      stack.push_back(row.get(load->name));
    } else {
      const Operation& operation = *std::get<const Operation*>(step);
      budget.spend(operation.work);
      const auto operands = std::span(stack).last(operation.arity);
      const bool is_defined = operation.takes_null || !std::ranges::any_of(operands, is_null);
      operands[0] = is_defined ? operation.apply(operands.data()) : Value();
      stack.resize(stack.size() - operation.arity + 1);
    }
    budget.spend((1 + row.properties.size() + bytes_in(stack.back())) * price::kStep);
    budget.check_room(copied += bytes_in(stack.back()));
  }
  return std::move(stack.back());
}

bool Expression::is_true_for(const Row& row, Budget& budget) const {
  return is_true(evaluate(row, budget));
}

std::vector<std::string> Expression::properties() const {
  std::vector<std::string> names;
  for (const auto& step : steps_) {
    if (const auto* load = std::get_if<Load>(&step)) names.push_back(load->name);
  }
  return names;
}

}  // namespace holdfast::search
