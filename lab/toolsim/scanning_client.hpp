#pragma once

#include "toolsim/promise.hpp"

namespace holdfast::sim {

// Changes its own hashes and documents in all ways, and compares each search with the result that a
// plain scan of these keys gives. A search counts if the scans before and after it are equal.
class ScanningClient {
 public:
  static constexpr const char* kPrefix = "scanned:";
  // With this setting, the store undoes each request that undone() returns.
  static client::Words undoing_limit() { return {"CONFIG", "SET", "max-reply-bytes", "16kb"}; }
  static client::Words undone(client::Words command);

  // The client's keys have these hash tags.
  ScanningClient(World& world, std::vector<std::string> tags, std::uint32_t database);
  void run();

 private:
  struct Document;
  struct Question;

  std::vector<resp::Value> ask_all(Talk::Commands commands);
  bool write(const Talk::Commands& commands);  // returns whether all outcomes are known
  client::Words draw_edit();
  void edit();
  void change_indexes();
  void create_indexes();
  std::optional<std::vector<Document>> scan();
  Question draw_question(std::vector<Document> documents);
  std::optional<std::string> search(const std::vector<Question>& questions);
  void compare();

  Promise promise_;
  RoamingClient client_{promise_};
  std::uint32_t database_;
  bool has_indexes_ = false;
  bool has_late_writes_ = false;  // a write may still be on its way
};

}  // namespace holdfast::sim
