#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace holdfast::lincheck {

// The kind of an operation. The JSON lines have the same names (docs/internals/checking.md).
enum class Kind : std::uint8_t {
  kPut,     // sets a key to a value
  kAppend,  // appends to the value of a key; a missing key counts as empty
  kGet,
  kIncr,        // adds `delta` to the decimal number in a key; a missing key counts as 0
  kDel,         // removes one key or several
  kMset,        // sets several keys at once
  kMget,        // reads several keys at once
  kPersist,     // removes the expiry time of a key, so that its value stays
  kCollection,  // a command on lists, sets or sorted sets: see Operation::command
};
struct CollectionCommand;

// The value of a key, or `nullopt` if the key is missing. An empty value is not a missing key.
using OptionalValue = std::optional<std::string>;

// The output that the client received. `monostate` means that the output is unknown or was not
// recorded, so that any state of the store fits it. For a kCollection, it is the reply of Redis: a
// number, or a vector, also if the reply is a single element or nothing.
using Output = std::variant<std::monostate,
                            std::vector<OptionalValue>,  // get: one value; mget: one for each key
                            std::int64_t>;  // append: the new length; incr: the new number; del:
                                            // how many of the keys existed; persist: 1 if the key
                                            // had an expiry time, else 0

// One operation of one client. Do not record operations that were refused: they had no effect.
struct Operation {
  std::uint64_t client = 0;
  Kind kind = Kind::kGet;
  std::vector<std::string> keys;    // one, or several for del, mset and mget
  std::vector<std::string> values;  // put, append: one; mset: as many as keys; kCollection: the
                                    // arguments after the keys
  std::int64_t delta = 1;           // incr
  Output output;
  // The time of the call, on any clock that all clients share. The checker only uses which
  // operations returned before others were called. Equal times count as overlapping, also for
  // operations of the same client.
  std::int64_t call_ns = 0;
  // The time of the return, or `nullopt` if the outcome is unknown: then the operation may take
  // effect at any time after its call, or never.
  std::optional<std::int64_t> return_ns;
  // put: the value may expire from this time on. `nullopt` if it never expires.
  std::optional<std::int64_t> expires_ns = {};
  const CollectionCommand* command = nullptr;  // kCollection: which one

  bool operator==(const Operation&) const = default;
};

// Everything that clients did during a run, in any order. This is what the checker checks.
using History = std::vector<Operation>;

// These functions make an operation that was called and has no outcome yet.
Operation put(std::uint64_t client, std::string key, std::string value, std::int64_t call_ns);
Operation append(std::uint64_t client, std::string key, std::string value, std::int64_t call_ns);
Operation get(std::uint64_t client, std::string key, std::int64_t call_ns);
Operation incr(std::uint64_t client, std::string key, std::int64_t delta, std::int64_t call_ns);
Operation del(std::uint64_t client, std::vector<std::string> keys, std::int64_t call_ns);
// REQUIRES: `keys` and `values` have the same length.
Operation mset(std::uint64_t client, std::vector<std::string> keys, std::vector<std::string> values,
               std::int64_t call_ns);
Operation mget(std::uint64_t client, std::vector<std::string> keys, std::int64_t call_ns);
Operation persist(std::uint64_t client, std::string key, std::int64_t call_ns);
// REQUIRES: `command` is the name of one of collection_commands().
Operation collection(std::uint64_t client, std::string_view command, std::vector<std::string> keys,
                     std::vector<std::string> arguments, std::int64_t call_ns);

// Returns true if this kind of operation never changes anything.
bool is_read(const Operation& operation);
std::string_view name(const Operation& operation);
std::string_view name(Kind kind);
std::optional<Kind> find_kind(std::string_view name);

// Returns why the operation can't be checked, for example because its output has the wrong type or
// because it returned before its call. Returns `nullopt` if the operation is well formed.
std::optional<std::string> defect(const Operation& operation);

// Describes the operation for people: `get "k" -> "v"`. Long values are shortened in the middle,
// and bytes that are not printable ASCII are shown as \xNN.
std::string describe(const Operation& operation);
// Returns `"v"`, or `nothing` for a missing key. Values are shortened and escaped in the same way.
std::string describe(const OptionalValue& found);

}  // namespace holdfast::lincheck
