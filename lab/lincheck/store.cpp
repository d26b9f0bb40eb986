#include "lincheck/store.hpp"

#include "base/integer.hpp"

namespace holdfast::lincheck {

OptionalValue Store::find(const std::string& key) const {
  const auto value = values_.find(key);
  return value == values_.end() ? OptionalValue() : OptionalValue(value->second);
}

std::string Store::describe(const std::string& key) const {
  constexpr std::size_t kElementsShown = 10;
  const auto elements = collections_.find(key);
  if (elements == collections_.end()) return lincheck::describe(find(key));
  std::string text;
  for (std::size_t shown = 0; const auto& [score, name] : elements->second) {
    text += shown == 0 ? "[" : ", ";
    if (shown++ == kElementsShown) {
      text += "…";
      break;
    }
    text += lincheck::describe(OptionalValue(name));
    if (score != 0) text += " " + std::to_string(score);
  }
  return text + "]";
}

std::optional<Output> Store::apply(const Operation& operation) {
  const std::string& key = operation.keys.front();
  expire(operation);
  switch (operation.kind) {
    case Kind::kPut:
    case Kind::kMset:
      for (std::size_t i = 0; i < operation.keys.size(); ++i) {
        values_[operation.keys[i]] = operation.values[i];
        expiries_.erase(operation.keys[i]);
      }
      if (operation.expires_ns) expiries_[key] = *operation.expires_ns;
      return Output();
    case Kind::kAppend:
      return static_cast<std::int64_t>((values_[key] += operation.values.front()).size());
    case Kind::kGet:
    case Kind::kMget: {
      std::vector<OptionalValue> found;
      for (const std::string& each : operation.keys) found.push_back(find(each));
      return found;
    }
    case Kind::kIncr:
      return incr(operation);
    case Kind::kDel: {
      std::int64_t deleted = 0;
      for (const std::string& each : operation.keys) {
        deleted += static_cast<std::int64_t>(values_.erase(each) + collections_.erase(each));
        expiries_.erase(each);
      }
      return deleted;
    }
    case Kind::kPersist:
      return static_cast<std::int64_t>(expiries_.erase(key));
    case Kind::kCollection: {
      auto answer = operation.command->execute(
          collections_[key], collections_[operation.keys.back()], operation.values);
      std::erase_if(collections_, [](const auto& each) { return each.second.empty(); });
      return answer;
    }
  }
  return std::nullopt;
}

void Store::expire(const Operation& operation) {
  const auto expiry = expiries_.find(operation.keys.front());
  if (expiry == expiries_.end() || !operation.return_ns) return;
  const auto* found = std::get_if<std::vector<OptionalValue>>(&operation.output);
  const auto* number = std::get_if<std::int64_t>(&operation.output);
  const bool missed = found != nullptr ? !found->front() : number != nullptr && *number == 0;
  if (!missed || *operation.return_ns < expiry->second) return;
  values_.erase(expiry->first);
  expiries_.erase(expiry);
}

std::optional<Output> Store::incr(const Operation& operation) {
  const auto before = parse_integer(find(operation.keys.front()).value_or("0"));
  std::int64_t after;
  if (!before || __builtin_add_overflow(*before, operation.delta, &after)) return std::nullopt;
  values_[operation.keys.front()] = std::to_string(after);
  return after;
}

bool agrees(const Operation& operation, const std::optional<Output>& answer) {
  if (!answer) return false;
  return !operation.return_ns || std::holds_alternative<std::monostate>(operation.output) ||
         operation.output == *answer;
}

}  // namespace holdfast::lincheck
