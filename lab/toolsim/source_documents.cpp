#include "toolsim/source_documents.hpp"

#include <fmt/format.h>

#include "kv/rdb/dump.hpp"
#include "kv/rdb/rdb_module.hpp"
#include "toolsim/workloads.hpp"

namespace holdfast::sim {
namespace {

constexpr std::uint64_t kDocumentsPerKey = 2;

std::string name_of_document(const std::string& key, std::uint64_t number) {
  return fmt::format("{{{}}}document{}", key, number % kDocumentsPerKey);
}

std::string stored_document(const std::string& text) {
  constexpr std::uint64_t kJsonAsText = 0x45e2'5238'df91'2c03;  // ReJSON-RL, encoding 3
  std::string value(1, kv::rdb::kModule);
  kv::put_rdb_length(kJsonAsText, value);
  kv::put_rdb_string(text, value += static_cast<char>(kv::ModuleField::kString));
  return value + static_cast<char>(kv::ModuleField::kEnd);
}

}  // namespace

bool SourceDocuments::are_part_of(const Plan& plan) {
  return plan.seed % 3 != 0;
}

SourceDocuments::Words SourceDocuments::write(const std::string& key, std::uint64_t number,
                                              Rng& rng) {
  constexpr std::int64_t kLateMs = 9'000'000'000'000;
  const std::uint64_t which = rng.below(kDocumentsPerKey);
  const std::string name = name_of_document(key, which);
  const std::string other = name_of_document(key, which + 1);
  const std::string value = fmt::format(R"("s{}")", number);
  const std::uint64_t draw = documents_.contains(name) ? rng.below(8) : 0;
  Document& document = documents_[name];
  switch (draw) {
    case 0:
      document = {R"({"v":)" + value + "}"};
      return {"JSON.SET", name, "$", document.text};
    case 1:
      document.text = R"({"v":)" + value + "}";
      return {"JSON.SET", name, "$.v", value};
    case 2:
      document.text = "{}";
      return {"JSON.DEL", name, "$.v"};
    case 3:
      if (document.text != "{}") document.text = R"({"v":""})";
      return {"JSON.CLEAR", name, "$.*"};
    case 4:
      document.expires_ms = kLateMs + static_cast<std::int64_t>(number);
      return {"PEXPIREAT", name, std::to_string(document.expires_ms)};
    case 5:
      documents_[other] = document;
      return {"COPY", name, other, "REPLACE"};
    case 6:
      documents_[other] = document;
      documents_.erase(name);
      return {"RENAME", name, other};
    default:
      documents_.erase(name);
      return {"DEL", name};
  }
}

std::string SourceDocuments::answer(const std::string& command, const std::string& name) const {
  const auto found = documents_.find(name);
  const bool exists = found != documents_.end();
  if (command == "type") return exists ? "+ReJSON-RL\r\n" : "+none\r\n";
  if (command == "pexpiretime")
    return fmt::format(":{}\r\n", exists ? found->second.expires_ms : -2);
  if (!exists) return "$-1\r\n";
  const std::string payload = kv::with_footer(stored_document(found->second.text));
  return fmt::format("${}\r\n{}\r\n", payload.size(), payload);
}

std::string SourceDocuments::in_snapshot() const {
  std::string records;
  for (const auto& [name, document] : documents_) {
    if (document.expires_ms > 0) {
      records += static_cast<char>(kv::rdb::kExpiryMs);
      kv::put_little(static_cast<std::uint64_t>(document.expires_ms), 8, records);
    }
    const std::string value = stored_document(document.text);
    records += value.front();
    kv::put_rdb_string(name, records);
    records += value.substr(1);
  }
  return records;
}

void SourceDocuments::check(const std::string& key,
                            const std::function<std::string(const Words&)>& ask) const {
  for (std::uint64_t number = 0; number < kDocumentsPerKey; ++number) {
    const std::string name = name_of_document(key, number);
    const auto found = documents_.find(name);
    const Document wanted = found == documents_.end() ? Document{"", -2} : found->second;
    const std::string text = ask({"JSON.GET", name});
    const std::string expiry = ask({"PEXPIRETIME", name});
    if (text == wanted.text && expiry == std::to_string(wanted.expires_ms)) continue;
    throw Monitor::Violation(
        fmt::format("the document {} is '{}' with the expiry {}, but the source has '{}' with {}",
                    name, text, expiry, wanted.text, wanted.expires_ms));
  }
}

}  // namespace holdfast::sim
