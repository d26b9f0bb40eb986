#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "kv/machine/state_machine.hpp"
#include "kv/store/loaded_values.hpp"

namespace holdfast::tools {

// Removes the parts of lists and streams that can't be read from a state, for `backup
// --skip-damaged`. The other parts stay.
// REQUIRES: no request is running, and no snapshot is being taken.
class DamagedParts {
 public:
  using Report = std::function<void(const std::string&)>;

  // `state` must outlive this object. `report` gets a sentence for each loss.
  DamagedParts(kv::StateMachine& state, Report report)
      : state_(state), report_(std::move(report)) {}

  // Removes a part that a log entry needs. Returns false if no key has it.
  //
  // A list gets as many placeholders instead. So the pops in the log take these, and not the
  // elements after them, which are still waiting.
  bool remove(const kv::DamagedValue& damaged);
  // Reads all parts, and removes the damaged ones. REQUIRES: no value is damaged as a whole.
  void remove_all();
  // Removes the placeholders, also from the lists to which they have moved.
  static void remove_placeholders(kv::StateMachine& state);

 private:
  void remove(std::uint32_t database, const std::string& key, collection::CellRange cells,
              bool keeps_places);

  kv::StateMachine& state_;
  Report report_;
};

}  // namespace holdfast::tools
