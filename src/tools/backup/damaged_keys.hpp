#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "kv/machine/state_machine.hpp"
#include "kv/store/loaded_values.hpp"

// Takes keys whose cold values can't be read out of a state, for `backup --skip-damaged`.
// REQUIRES: no request is running, and no snapshot is being taken.
namespace holdfast::tools {

struct DamagedKey {
  // Returns "the key 'K' in database N", with all bytes of the key, as plain text.
  std::string name() const;

  std::uint32_t database = 0;
  kv::EntryHandle stub;
};

// Reads all cold values, and removes the keys whose values can't be read.
std::vector<DamagedKey> take_damaged_keys(kv::StateMachine& state);
// Removes only the keys that have this value.
std::vector<DamagedKey> take_damaged_keys(kv::StateMachine& state, const kv::DamagedValue& value);
// Replaces whatever the key holds now with its unreadable value.
void put_back(kv::StateMachine& state, DamagedKey key);

}  // namespace holdfast::tools
