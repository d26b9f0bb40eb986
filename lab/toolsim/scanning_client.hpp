#pragma once

#include "toolsim/promise.hpp"

namespace holdfast::sim {

// A client that edits its own hashes and JSON documents at random, and compares search results with
// a plain scan of those keys. A search is checked only if the scans before and after it agree.
class ScanningClient {
 public:
  static constexpr const char* kPrefix = "scanned:";
  // undone() wraps a command in a script that exceeds the limit set by undoing_limit(), so the
  // store executes the command and then rolls it back.
  static client::Words undoing_limit() { return {"CONFIG", "SET", "max-reply-bytes", "16kb"}; }
  static client::Words undone(client::Words command);

  // `tags` are the hash tags that the client uses in its keys.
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
  bool has_late_writes_ = false;  // a write of unknown outcome may still be in flight
};

}  // namespace holdfast::sim
