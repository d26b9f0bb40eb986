#include "frontend/requests/indexed_writes.hpp"

#include <algorithm>
#include <array>
#include <vector>

#include "kv/index/index_reads.hpp"
#include "kv/store/index_definitions.hpp"

namespace holdfast::frontend {
namespace {

// Writers wait when the estimated backlog of an index reaches this size: about 200 ms of indexing.
constexpr std::uint64_t kUnreadBytesMax = 512 << 10;
// Each write counts as at least this many bytes, because a short command may change a long
// document.
constexpr std::uint64_t kBytesPerWriteMin = 256;

// Whether the command may produce a hash or a JSON document. Other writes, such as DEL, are cheap
// for an index, so they are not slowed down.
bool may_add_document(const kv::Command& row) {
  using namespace kv::group;
  if (row.group == &kGeneric) return row.has(kv::flag::kDenyOom | kv::flag::kMovesValue);
  return row.is_write() &&
         (row.group == &kHash || row.group == &kJson || row.has(kv::flag::kRunsScript));
}

}  // namespace

bool IndexedWrites::has_indexes() const {
  return !machine_.index_definitions().empty() && client_.authenticated &&
         kv::has(machine_.rules(), kv::feature::kSearchSteps);
}

void IndexedWrites::add_written(const kv::Command& row, kv::Args args,
                                std::optional<Written>& written) const {
  if (!may_add_document(row)) return;
  bool is_covered = false;
  kv::for_each_key(row.keys, args, [&](std::size_t at) {
    if (is_covered) return;
    IndexDebts::Debt* debt = debts_.find(machine_.index_definitions(), client_.database, args[at]);
    is_covered = debt != nullptr;
    if (is_covered && !written) written = {args[at], debt, 0};
  });
  if (!is_covered) return;
  std::uint64_t bytes = 0;
  for (const std::string_view word : args) bytes += word.size();
  written->bytes += std::max(bytes, kBytesPerWriteMin);
}

std::optional<IndexedWrites::Written> IndexedWrites::find_written(const ClientCall& call) const {
  std::optional<Written> written;
  if (call.is_valid()) {
    add_written(*call.row, call.args, written);
  } else if (call.local != nullptr) {
    for (const Transaction::Queued& queued : client_.transaction.commands()) {
      if (queued.row == nullptr || !may_add_document(*queued.row)) continue;
      const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
      add_written(*queued.row, words, written);
    }
  }
  return written;
}

// Holds the write if the search indexes are too far behind. To wait for the indexes, this sends the
// request kv::kIndexHasRead, which is answered when they have caught up. Even an error reply
// releases the write, so an index never makes a write fail.
Verdict IndexedWrites::await_indexes(const Written& written) {
  IndexDebts::Debt& debt = *written.debt;
  if (steps_.last() != nullptr) {
    debt.read_bytes = std::clamp(awaited_bytes_, debt.read_bytes, debt.written_bytes);
    return Verdict::pass();
  }
  if (debt.written_bytes - debt.read_bytes < kUnreadBytesMax) return Verdict::pass();
  awaited_bytes_ = debt.written_bytes;
  return steps_.send(std::array{kv::kIndexHasRead, written.key});
}

}  // namespace holdfast::frontend
