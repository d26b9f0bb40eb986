#include "kv/store/content.hpp"

namespace holdfast::kv {
namespace {

template <std::size_t kNumber>
Content make_content_from(Type type) {
  if constexpr (kNumber + 1 < kTypeCount) {
    if (type != kTypeRows[kNumber].type) return make_content_from<kNumber + 1>(type);
  }
  if constexpr (requires { typename StoredForm<kNumber>::element_type; }) {
    return std::make_unique<typename StoredForm<kNumber>::element_type>();
  } else {
    return StoredForm<kNumber>();
  }
}

}  // namespace

Content make_content(Type type) {
  return type == Type::kString ? Content() : make_content_from<1>(type);
}

bool is_void(const Content& content) {
  return !may_be_empty(type_of(content)) && count_in(content) == 0;
}

std::uint64_t count_in(const Content& content) {
  return with_collection(content, [](const auto& value) { return value.count(); });
}

std::uint64_t bytes_of(const Content& content) {
  return with_collection(content, [](const auto& value) { return value.bytes(); });
}

std::uint64_t weight_of(const Content& content) {
  return with_collection(content, [](const auto& value) { return value.weight(); });
}

std::uint64_t digest_of(const Content& content) {
  return with_collection(content, [](const auto& value) { return value.digest(); });
}

Content clone(const Content& content) {
  return with_collection(content, [](const auto& value) { return to_content(value.clone()); });
}

void discard(Content& content, collection::Garbage& garbage) {
  with_collection(content, [&](auto& value) { value.discard(garbage); });
}

void compact(Content& content, collection::Compaction& compaction) {
  std::visit(
      [&]<class T>(T& value) {
        if constexpr (std::is_same_v<T, Value::Shared>) {
          if (value.use_count() > 1) return;
          if (compaction.should_move(value->data())) *value = LongString(value->view());
          if (compaction.should_move(value.get())) {
            value = std::make_shared<LongString>(std::move(*value));
          }
        } else if constexpr (requires { value->compact(compaction); }) {
          if (compaction.should_move(value.get())) {
            value = std::make_unique<typename T::element_type>(std::move(*value));
          }
          value->compact(compaction);
        } else if constexpr (!std::is_same_v<T, ShortString>) {
          value.compact(compaction);
        }
      },
      content);
}

std::uint64_t put_piece(const Content& content, std::uint64_t next, std::size_t bytes,
                        std::string& piece) {
  return with_collection(content,
                         [&](const auto& value) { return value.put_piece(next, bytes, piece); });
}

std::uint64_t piece_bytes_of(const Content& content) {
  return with_collection(content, [](const auto& value) { return value.piece_bytes(); });
}

bool add_piece(Content& content, std::string_view piece) {
  return with_collection(content, [&](auto& value) { return value.add_piece(piece); });
}

}  // namespace holdfast::kv
