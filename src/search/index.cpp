#include "search/index.hpp"

#include <utility>

#include "base/work_meter.hpp"
#include "search/corpus.hpp"

namespace holdfast::search {

Index::Index(Definition definition) {
  const WorkMeter meter;
  corpus_ = std::make_unique<Corpus>(std::move(definition));
}

Index::Index(std::unique_ptr<Corpus> corpus) : corpus_(std::move(corpus)) {}
Index::Index(Index&&) noexcept = default;
Index& Index::operator=(Index&&) noexcept = default;
Index::~Index() = default;

Index Index::clone() const {
  return Index(std::make_unique<Corpus>(*corpus_));
}

std::uint64_t Index::put(std::string_view key, Source source, std::uint64_t expires_ms,
                         std::uint64_t work_max) {
  const WorkMeter meter;
  // Incomplete JSON is not indexed. It occurs while a large document arrives from another shard.
  const json::Block* text = source.document().blocks();
  const bool is_whole = text != nullptr && text->nesting.change == 0 && !text->after.is_in_string;
  if (definition().on == KeyType::kJson ? is_whole : source.hash().count() > 0)
    return corpus_->put(key, std::move(source), expires_ms, work_max);
  return corpus_->erase(key);
}

bool Index::is_busy() const {
  return corpus_->is_busy();
}

std::uint64_t Index::go_on(std::uint64_t work_max) {
  const WorkMeter meter;
  return corpus_->go_on(work_max);
}

std::optional<std::uint64_t> Index::work_to_replace(std::string_view key) const {
  const auto id = corpus_->find(key);
  return id ? corpus_->rewrite_work(*id) : std::nullopt;
}

std::uint64_t Index::clean_up(std::uint64_t work_max) {
  const WorkMeter meter;
  return corpus_->clean_up(work_max);
}

bool Index::has_garbage() const {
  return corpus_->has_garbage();
}

bool Index::destroy_part() {
  return corpus_->destroy_part();
}

const Definition& Index::definition() const {
  return corpus_->definition();
}

std::uint64_t Index::size() const {
  return corpus_->size();
}

std::uint64_t Index::bytes() const {
  std::uint64_t fields = 0;
  for (std::size_t i = 0; i < definition().fields.size(); ++i) fields += corpus_->field(i).bytes();
  // Count the postings of erased documents as already freed, although clean_up() frees them later.
  // Otherwise evicting a key would not lower this number at once, and too many keys would be
  // evicted.
  if (const std::uint64_t erased = corpus_->erased().size())
    fields = fields / (size() + erased) * size();
  return corpus_->table_bytes() + fields;
}

const Failures& Index::failures() const {
  return corpus_->failures();
}

}  // namespace holdfast::search
