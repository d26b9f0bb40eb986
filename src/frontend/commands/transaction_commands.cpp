#include "frontend/commands/rows.hpp"

namespace holdfast::frontend {
namespace {

Reply do_multi(LocalCall& call) {
  if (call.client.transaction.is_open()) return Reply::error("ERR MULTI calls can not be nested");
  call.client.transaction.open();
  return Reply::ok();
}

Reply do_discard(LocalCall& call) {
  if (!call.client.transaction.is_open()) return Reply::error("ERR DISCARD without MULTI");
  call.client.transaction = {};
  return Reply::ok();
}

Reply do_unwatch(LocalCall& call) {
  call.client.transaction.unwatch();
  return Reply::ok();
}

}  // namespace

constexpr std::array kTransactionTable = {
    row("discard", 1, kFast, do_discard, "transactions", "2.0.0", "", "Discards a transaction.",
        Kind::kAfterPrevious),
    row("exec", 1, kNone, nullptr, "transactions", "1.2.0", "",
        "Executes all commands in a transaction.", Kind::kExec),
    row("multi", 1, kFast, do_multi, "transactions", "1.2.0", "", "Starts a transaction."),
    row("unwatch", 1, kFast, do_unwatch, "transactions", "2.2.0", "",
        "Forgets about watched keys of a transaction.", Kind::kAfterPrevious),
    with_keys(
        {1, -1, 1, "RO"},
        row("watch", -2, kFast, nullptr, "transactions", "2.2.0", "key [key ...]",
            "Monitors changes to keys to determine the execution of a transaction.", Kind::kWatch)),
};
constinit const LocalRows kTransactionRows = kTransactionTable;

}  // namespace holdfast::frontend
