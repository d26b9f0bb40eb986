#pragma once

#include <concepts>
#include <cstddef>
#include <tuple>
#include <type_traits>
#include <utility>

#include "frontend/core/local_command.hpp"
#include "frontend/requests/verdict.hpp"

namespace holdfast::frontend {

// A set of kinds of calls. Each call is of exactly one kind.
using CallKinds = unsigned;
namespace calls {
inline constexpr CallKinds kQueued = 1U << 0;  // any command that is queued after MULTI
inline constexpr CallKinds kData = 1U << 1;
inline constexpr CallKinds kExec = 1U << 2;  // EXEC, with or without ONCE
inline constexpr CallKinds kWatch = 1U << 3;
inline constexpr CallKinds kLocal = 1U << 4;  // any other LocalCommand, or an unknown command
inline constexpr CallKinds kAll = kQueued | kData | kExec | kWatch | kLocal;
}  // namespace calls

// A gate decides whether a call may go on; see docs/internals/gates.md. It has these members:
//   - kGuards names the kinds of calls that the gate sees.
//   - admit(call) passes, holds or answers the call. A held call starts at the first gate again, so
//     admit() may see the same call several times.
//   - note_outcome(call, verdict) is optional. If admit() has passed the call, note_outcome() then
//     tells the gate whether the call is done, or was held at a later stage.
template <class T>
concept CallGate = requires(T& gate, ClientCall& call) {
  { std::remove_reference_t<T>::kGuards } -> std::convertible_to<CallKinds>;
  { gate.admit(call) } -> std::same_as<Verdict>;
};

// An ordered list of gates. The list is unrolled at compile time for each kind of call, so a call
// pays only for the gates that guard its kind, and makes no virtual call to pass them.
template <CallGate... Gates>
class GateChain {
 public:
  // The chain owns the gates that are passed as temporaries, and refers to the others.
  explicit GateChain(Gates&&... gates) : gates_(std::forward<Gates>(gates)...) {}

  // Offers the call to each gate in order, and calls execute() if all of them pass it. The gates
  // that have passed the call learn the outcome in reverse order.
  // REQUIRES: execute() returns Verdict::done() or a hold.
  template <CallKinds Kind>
  Verdict run(ClientCall& call, const auto& execute) {
    return run_from<0, Kind>(call, execute);
  }

  template <class Gate>
  Gate& get() {
    constexpr bool kIsOwned = (std::same_as<Gate, Gates> || ...);
    return std::get<std::conditional_t<kIsOwned, Gate, Gate&>>(gates_);
  }

 private:
  template <std::size_t At>
  using GateAt = std::remove_reference_t<std::tuple_element_t<At, std::tuple<Gates...>>>;

  template <std::size_t At, CallKinds Kind>
  [[gnu::always_inline]] Verdict run_from(ClientCall& call, const auto& execute) {
    if constexpr (At == sizeof...(Gates)) {
      return execute();
    } else if constexpr ((GateAt<At>::kGuards & Kind) == 0) {
      return run_from<At + 1, Kind>(call, execute);
    } else {
      GateAt<At>& gate = std::get<At>(gates_);
      if (const Verdict verdict = gate.admit(call); !verdict.passes()) return verdict;
      const Verdict outcome = run_from<At + 1, Kind>(call, execute);
      if constexpr (requires { &GateAt<At>::note_outcome; }) gate.note_outcome(call, outcome);
      return outcome;
    }
  }

  std::tuple<Gates...> gates_;
};

template <class... Gates>
GateChain(Gates&&...) -> GateChain<Gates...>;

}  // namespace holdfast::frontend
