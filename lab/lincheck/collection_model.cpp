#include "lincheck/collection_model.hpp"

#include <map>
#include <string_view>

#include "lincheck/key_model.hpp"

namespace holdfast::lincheck {

namespace {

// An operation that found nothing to take has changed nothing, like a read.
bool found_nothing(const Output& output) {
  const auto* found = std::get_if<std::vector<OptionalValue>>(&output);
  return found != nullptr && (found->empty() || !found->front());
}

}  // namespace

CollectionModel::CollectionModel(std::span<const Entry> entries, const Schedule&)
    : effect_ids_(effect_ids_of(entries)) {
  std::map<std::string_view, std::size_t> positions;
  for (const Entry& entry : entries) {
    const Operation& operation = *entry.operation;
    Step& step = steps_.emplace_back(&operation);
    for (const std::string& key : operation.keys) {
      step.keys.push_back(positions.try_emplace(key, positions.size()).first->second);
    }
    const bool has_output =
        entry.returned && !std::holds_alternative<std::monostate>(operation.output);
    if (has_output) step.output = &operation.output;
    step.is_read = lincheck::is_read(operation) || (has_output && found_nothing(operation.output));
  }
  number(Contents(positions.size()));
}

std::optional<Output> CollectionModel::apply(const Step& step, Contents& contents) {
  const Operation& operation = *step.operation;
  if (operation.kind == Kind::kCollection) {
    return operation.command->execute(contents[step.keys.front()], contents[step.keys.back()],
                                      operation.values);
  }
  std::int64_t deleted = 0;
  for (const std::size_t key : step.keys) {
    deleted += contents[key].empty() ? 0 : 1;
    contents[key].clear();
  }
  return deleted;
}

std::optional<CollectionModel::State> CollectionModel::step(State state, OpId op) {
  const Step& step = steps_[op];
  next_ = *contents_[state.number];
  const auto answer = apply(step, next_);
  if (!answer || (step.output != nullptr && *step.output != *answer)) return std::nullopt;
  return step.is_read ? state : number(next_);
}

CollectionModel::State CollectionModel::number(const Contents& contents) {
  const auto [known, is_new] = numbers_.try_emplace(contents, contents_.size());
  if (is_new) {
    contents_.push_back(&known->first);
    memory_bytes_ += sizeof(*known) + 2 * sizeof(void*);
    for (const Elements& elements : contents) {
      memory_bytes_ += sizeof(elements) + elements.size() * sizeof(elements[0]);
    }
  }
  return {known->second};
}

}  // namespace holdfast::lincheck
