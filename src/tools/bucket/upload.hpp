#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/bucket/objects.hpp"

namespace holdfast::tools::bucket {

// The limits on the parts of an upload. Tests lower them, to reach them with little data.
struct PartLimits {
  static constexpr std::uint64_t kBytesMax = 512 << 20;  // keeps an object below R2's 5 TiB

  std::uint64_t bytes_min = 8 << 20;
  std::uint64_t count_max = 10'000;

  static PartLimits of(const Variables& variables);
  // Returns the smallest multiple of `bytes_min` with which the object fits, up to kBytesMax.
  std::uint64_t part_bytes_for(std::uint64_t object_bytes) const;
};

// Writes an object of any size, using S3's multipart upload so that only one part is in memory at a
// time. The object does not exist until finish() succeeds. Errors are thrown as Trouble.
//
// All parts but the last have one size, as Cloudflare's R2 demands, and their number is limited. So
// a writer either tells expect() the exact size before the first byte, or runs within fill().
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

  // Chooses the size of the parts, unless some were sent already and are large enough. The object
  // will have at least `bytes_min`, and probably no more than `estimate`.
  void expect(std::uint64_t bytes_min, std::uint64_t estimate = 0);
  // Calls `write`, which appends the whole object. If the object outgrows its parts, that call ends
  // with an exception, and is repeated on an empty upload with larger parts.
  void fill(const std::function<void()>& write);

  void append(std::string_view bytes);
  std::uint64_t size() const { return end_.sent_bytes + end_.unsent.size(); }
  Mark mark() const { return end_; }
  void go_back(const Mark& mark);
  // Completes the upload. Returns false if the constructor's `condition` does not hold.
  [[nodiscard]] bool finish();

 private:
  std::uint64_t capacity() const { return part_bytes_ * limits_.count_max; }
  void send_part();
  void drop_parts();

  Session& session_;
  Write write_;
  PartLimits limits_;
  std::uint64_t part_bytes_;
  std::string id_;  // S3's UploadId; empty unless a multipart upload is open
  std::vector<std::string> etags_;
  Mark end_;
};

}  // namespace holdfast::tools::bucket
