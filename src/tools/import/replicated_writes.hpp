#pragma once

#include <functional>
#include <optional>

#include "tools/import/fetched_documents.hpp"
#include "tools/import/filter_defaults.hpp"
#include "tools/import/repeated_documents.hpp"

namespace holdfast::tools::importing {

// Translates the commands of one replication stream into equivalent Holdfast commands for the
// StoreWriter. Some module commands can't be replayed as they are, so this class also queries the
// source for JSON documents, Bloom filter defaults and search index definitions.
class ReplicatedWrites : public Destination {
 public:
  // REQUIRES: writer.begin_stream() has been called.
  ReplicatedWrites(Environment& environment, Source& source, const SourceInfo& about,
                   StoreWriter& writer, const Target& target, const Options& options);

  // From now on, a JSON command is not replayed: the changed document is fetched from the source
  // instead. This has no effect if the source denies DUMP. FetchedDocuments explains the arguments.
  void fetch_documents(ReplicaLink& stream, const Position& begin, std::uint64_t& foreseen,
                       std::function<void()> while_waiting);
  // Call this with all bytes of the stream, before passing their commands to add().
  void preview(std::string_view bytes);
  // May throw LinkLost, even after a part of a transaction has been passed to the writer.
  void add(const Place& place, Args args) override;

 private:
  Destination& next() { return fetched_ ? static_cast<Destination&>(*fetched_) : repeated_; }
  bool copy_indexes();

  Environment& environment_;
  Product product_;
  StoreWriter& writer_;
  const Target& target_;
  const Options& options_;
  LeaveOut leave_out_;
  std::optional<Link> queries_;  // only for a source with modules
  FilterDefaults filters_;
  Translator translator_;
  RepeatedDocuments repeated_;
  std::optional<FetchedDocuments> fetched_;
};

}  // namespace holdfast::tools::importing
