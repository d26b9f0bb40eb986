#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tools/bucket/objects.hpp"

namespace holdfast::tools::bucket {

// Writes an object of any size, using S3's multipart upload so that only one part is in memory at a
// time. The object does not exist until finish() succeeds. Errors are thrown as Trouble.
class Upload {
 public:
  // A position to which go_back() can rewind. `unsent` is a copy of the bytes that were still
  // buffered when the mark was taken.
  struct Mark {
    std::size_t parts = 0;
    std::uint64_t sent_bytes = 0;
    std::string unsent = {};
  };

  Upload(Session& session, Path path, Headers condition = {});
  // Tries to drop the parts of an unfinished upload.
  ~Upload();
  Upload(const Upload&) = delete;
  Upload& operator=(const Upload&) = delete;

  void append(std::string_view bytes);
  std::uint64_t size() const { return end_.sent_bytes + end_.unsent.size(); }
  Mark mark() const { return end_; }
  void go_back(const Mark& mark);
  // Completes the upload. Returns false if the constructor's `condition` does not hold.
  [[nodiscard]] bool finish();

 private:
  void send_part();

  Session& session_;
  Write write_;
  std::string id_;  // S3's UploadId; empty unless a multipart upload is open
  std::vector<std::string> etags_;
  Mark end_;
};

// Returns the size of the part with this zero-based index. Later parts are larger, because S3
// allows at most 10,000 parts.
std::size_t part_bytes(const Variables& variables, std::size_t index);

}  // namespace holdfast::tools::bucket
