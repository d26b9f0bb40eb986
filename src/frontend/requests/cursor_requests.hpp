#pragma once

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "frontend/requests/index_steps.hpp"

namespace holdfast::search {
struct CursorOptions;
}

namespace holdfast::frontend {

// Runs FT.AGGREGATE with WITHCURSOR, and FT.CURSOR, for one connection. The node that opens a
// cursor keeps the rows, and the cursor's id names that node; see Cursors. Reading a page takes
// three steps: peek at the next rows, load their documents, and advance the cursor.
class CursorRequests {
 public:
  CursorRequests(ConnectionContext& context, IndexSteps& steps) : c_(context), steps_(steps) {}
  ~CursorRequests() { give_up(); }
  CursorRequests(const CursorRequests&) = delete;
  CursorRequests& operator=(const CursorRequests&) = delete;

  // open() runs FT.AGGREGATE, and read() runs FT.CURSOR. Both send a series of internal requests,
  // and hold the client's command meanwhile. After each successful request, the same function is
  // called again to continue.
  Verdict open(const ClientCall& call, const search::CursorOptions& options);
  Verdict read(const ClientCall& call);
  // The held command ends with an error. Closes its cursor if the client has not learned the id.
  void give_up();
  // Returns an encoded Paging that carries this node's cursor counts to FT.INFO. The view is valid
  // until the next call.
  std::string_view census();

 private:
  enum Stage : std::uint8_t { kOpening, kPacking, kPeeking, kLoading, kPassing, kClosing };
  struct Page {
    std::uint64_t cursor = 0;
    bool is_first = false;
    int empty_pages = 0;  // that were skipped before this one
    std::string from = {};
    std::string to = {};
    kv::Reply rows = {};
  };

  Verdict pack_rows(const ClientCall& call, const search::CursorOptions& options, kv::Reply rows);
  Verdict keep_rows(const ClientCall& call, const search::CursorOptions& options);
  Verdict end_page(const ClientCall& call, bool has_more);
  Verdict go_on(const ClientCall& call, IndexSteps::Step& step);
  Verdict ask(const ClientCall& call, Stage stage, std::string_view verb,
              std::initializer_list<std::string_view> arguments);
  std::string owner() const;
  // Returns this node's id combined with its shard's id; see far_node().
  NodeId own_node() const;

  ConnectionContext& c_;
  IndexSteps& steps_;
  std::unique_ptr<Page> page_;  // the page that the held command is reading
  // The step kPacking stores its result here, from another thread.
  std::shared_ptr<std::optional<search::CursorRows>> packed_;
  std::string census_;
};

}  // namespace holdfast::frontend
