#include "tools/import/replicated_writes.hpp"

#include <utility>

namespace holdfast::tools::importing {

ReplicatedWrites::ReplicatedWrites(Environment& environment, Source& source,
                                   const SourceInfo& about, StoreWriter& writer,
                                   const Target& target, const Options& options)
    : environment_(environment),
      product_(about.product),
      writer_(writer),
      target_(target),
      options_(options),
      leave_out_(leave_out_if_allowed(environment, options)),
      translator_(environment, writer, target, leave_out_,
                  OneDatabase(options.databases, writer.database())),
      repeated_(environment, translator_) {
  repeated_.origin = product_.origin;
  if (!product_.has_documents() && !product_.has("bf") && !product_.has("search")) return;
  queries_.emplace(source.connect_again());
  if (about.is_replica()) queries_->call({"READONLY"});
  if (product_.has("bf")) filters_ = FilterDefaults(*queries_);
}

void ReplicatedWrites::fetch_documents(ReplicaLink& stream, const Position& begin,
                                       std::uint64_t& foreseen,
                                       std::function<void()> while_waiting) {
  if (!queries_ || !product_.has_documents()) return;
  if (!FetchedDocuments::is_allowed(*queries_)) {
    return environment_.notice(
        "the source does not let the import fetch JSON documents, so their commands are repeated, "
        "which can give other results. Its user needs +dump +pexpiretime +pttl +time +type +select "
        "~*");
  }
  fetched_.emplace(environment_,
                   FetchedDocuments::Links{stream, *queries_, std::move(while_waiting)},
                   translator_, writer_, target_, options_, begin, foreseen);
}

void ReplicatedWrites::preview(std::string_view bytes) {
  if (fetched_) fetched_->preview(bytes);
}

// PING, REPLCONF and the sentinels' hello messages are dropped, because they only serve monitoring.
void ReplicatedWrites::add(const Place& place, Args args) {
  const auto is = [&](std::string_view name) { return kv::same_word(args[0], name); };
  const auto is_of = [&](std::string_view module) {
    return args.size() > 1 && kv::same_word(args[0].substr(0, module.size()), module);
  };
  if (is("ping") || is("replconf") || (is_of("publish") && args[1] == "__sentinel__:hello")) return;
  const bool is_valkey = product_.origin == Origin::kValkey;
  if (is_valkey && is_of("ft.") && copy_indexes()) return;
  if (!is_of("bf.")) return next().add(place, args);
  if (!is_valkey) return next().add(place, filters_.spelled_out(args));
  if (!translator_.is_selected()) return;
  // Don't replay Valkey's BF.* commands. Valkey's Bloom filters can't be imported from a snapshot,
  // so a replay would create a filter that lacks the earlier items.
  const std::string what = "the Bloom filter " + in_quotes(args[1]) + ", which has Valkey's hashes";
  if (!leave_out_(place, what)) throw Failure("Holdfast can't store " + what + kHowToLeaveOut);
}

// Copies all index definitions from the source again. Returns false if the source can't list them.
//
// This replaces replaying a command of valkey-search, for two reasons. That module's FT.CREATE has
// different defaults than Holdfast's. And in cluster mode, the module replicates a private command.
bool ReplicatedWrites::copy_indexes() {
  if (!queries_) return false;
  const auto indexes =
      indexes_to_import(environment_, *queries_, nullptr, options_.databases, leave_out_);
  if (indexes) writer_.set_indexes(*indexes, options_.databases);
  return indexes.has_value();
}

}  // namespace holdfast::tools::importing
