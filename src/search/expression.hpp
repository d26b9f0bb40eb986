#pragma once

#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "search/budget.hpp"
#include "search/rows.hpp"
#include "search/scanner.hpp"

namespace holdfast::search {

// The formula of an APPLY or a FILTER. An operation on a missing value gives no value.
class Expression {
 public:
  // Throws a Refusal for a bad formula.
  explicit Expression(std::string_view text);

  Value evaluate(const Row& row, Budget& budget) const;
  bool is_true_for(const Row& row, Budget& budget) const;
  std::vector<std::string> properties() const;

  struct Operation;

 private:
  struct Load {
    std::string name;
  };

  void parse_binary(Scanner& in, int precedence_min);
  void parse_operand(Scanner& in);
  void parse_call(Scanner& in);

  std::vector<std::variant<Value, Load, const Operation*>> steps_;  // in postfix order
};

}  // namespace holdfast::search
