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

std::uint64_t Index::put(std::string_view key, const collection::Hash& hash,
                         std::uint64_t expires_ms) {
  if (definition().on != KeyType::kHash) return erase(key);
  return corpus_->put(key, Source(hash), expires_ms);
}

std::uint64_t Index::put(std::string_view key, const json::Document& document,
                         std::uint64_t expires_ms) {
  // A large document arrives from another shard in pieces.
  const json::Block* text = document.blocks();
  const bool is_whole = text != nullptr && text->nesting.change == 0 && !text->after.is_in_string;
  if (definition().on != KeyType::kJson || !is_whole) return erase(key);
  return corpus_->put(key, Source(document), expires_ms);
}

std::uint64_t Index::erase(std::string_view key) {
  return corpus_->erase(key);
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
  std::uint64_t sum = corpus_->table_bytes();
  for (std::size_t i = 0; i < definition().fields.size(); ++i) sum += corpus_->field(i).bytes();
  return sum;
}

const Failures& Index::failures() const {
  return corpus_->failures();
}

}  // namespace holdfast::search
