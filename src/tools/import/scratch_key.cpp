#include "tools/import/scratch_key.hpp"

#include <array>
#include <utility>

#include "kv/core/batch.hpp"
#include "kv/machine/state_machine.hpp"
#include "kv/rdb/dump.hpp"
#include "kv/store/keyspace.hpp"

namespace holdfast::tools::importing {
namespace {

constexpr NodeId kScratchSource(1);
constexpr Index kScratchEpoch(1);

// Applies a log entry with one batch, and returns the error reply of its command, if any.
std::string apply_batch(kv::StateMachine& machine, const kv::Batch& batch, std::uint64_t now_ms) {
  struct Outcome : kv::ApplyEvents {
    void applied(NodeId /*source*/, Index /*epoch*/, std::uint64_t /*seq*/,
                 kv::Reply reply) override {
      if (reply.is_error()) error = std::get<kv::Reply::Error>(reply.value).text;
    }
    void gap(NodeId /*source*/, Index /*epoch*/, std::uint64_t /*expected*/) override {}
    void opened(NodeId /*source*/, std::uint64_t /*nonce*/, Index /*epoch*/) override {}

    std::string error;
  } outcome;
  std::string entry;
  Writer out(entry);
  kv::put_entry_header({.cluster_ms = now_ms}, out);
  kv::put_batch(batch, out);
  machine.apply(machine.applied_index().next(), entry, outcome);
  return std::move(outcome.error);
}

}  // namespace

ScratchKey::ScratchKey(Environment& environment) : environment_(environment) {}
ScratchKey::~ScratchKey() = default;

void ScratchKey::execute(Args args) {
  const kv::Call call = kv::parse_call(args);
  if (!call.is_valid() || !call.row->is_write() ||
      call.has(kv::flag::kRunsScript | kv::flag::kBlocking)) {
    error_ = "a command builds no value";
  }
  if (error_.empty()) apply(args);
}

void ScratchKey::apply(Args args) {
  const std::uint64_t now_ms = environment_.unix_ms();
  if (!machine_) {
    machine_ = std::make_unique<kv::StateMachine>();
    apply_batch(*machine_, kv::OpenEpoch{kScratchSource}, now_ms);
    apply_batch(*machine_, kv::RaiseRules{kv::kRules}, now_ms);
  }
  const std::string command = kv::encoded_command(args);
  const kv::CommandBatch batch{.source = kScratchSource,
                               .epoch = kScratchEpoch,
                               .first_seq = ++commands_,
                               .value_bytes_max = INT32_MAX,
                               .count = 1,
                               .commands = command};
  error_ = apply_batch(*machine_, batch, now_ms);
}

DumpedKey ScratchKey::take(std::string_view name) {
  DumpedKey key{.error = std::exchange(error_, {})};
  const kv::Entry* entry = machine_ ? machine_->keyspace(0).find(name) : nullptr;
  if (entry == nullptr) return key;
  key.payload = kv::dump(*entry);
  key.expires_ms = entry->expires_ms();
  apply(std::array<std::string_view, 2>{"DEL", name});
  return key;
}

}  // namespace holdfast::tools::importing
