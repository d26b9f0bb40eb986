#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "tools/bucket/session.hpp"

// Reads, writes, lists and removes objects. Errors are thrown as Trouble.
namespace holdfast::tools::bucket {

struct Piece {
  std::string bytes;
  std::uint64_t object_bytes = 0;
  std::string etag = {};    // identifies the version of the object
  std::string writer = {};  // the id of the Write that has made this version
};
// Returns `size` bytes, or fewer at the end of the object. Returns nothing if the object does not
// exist, or does not match a non-empty `etag`. REQUIRES: size > 0.
std::optional<Piece> get(Session& session, const Path& path, std::uint64_t offset,
                         std::uint64_t size, const std::string& etag = {});
// Returns the first `size` bytes, or nothing if the object is missing or may not be read. S3
// answers alike in both cases unless the user may list the bucket. REQUIRES: size > 0.
std::optional<Piece> peek(Session& session, const Path& path, std::uint64_t size);
// Whether the object exists. Returns false, too, if the user lacks the permission to read it.
bool is_known_to_exist(Session& session, const Path& path);

// The server rejects a write with the header if-match as unknown or invalid.
struct ConditionRejected : Trouble {
  using Trouble::Trouble;
};

// One write of an object. The write stores a random id in the object's metadata. If the response is
// lost, reading that id back shows whether the write succeeded.
class Write {
 public:
  // `condition` has the header if-match or if-none-match, or nothing. The write's id begins with
  // `id_prefix`.
  Write(Session& session, Path path, Headers condition = {}, std::string_view id_prefix = {});

  const Path& path() const { return path_; }
  // The headers for the request that creates the object, or begins its upload.
  Headers object_headers() const;
  // Sends the request that makes the object visible, and returns the object's etag. Returns nothing
  // if the constructor's `condition` does not hold.
  std::optional<std::string> commit(Call call);
  std::optional<std::string> put(std::string_view bytes);

 private:
  Session& session_;
  Path path_;
  Headers condition_;
  std::string id_;
};

inline Headers if_absent() {
  return {{"if-none-match", "*"}};
}
inline Headers if_version(const std::string& etag) {
  return {{"if-match", etag}};
}

struct NameRange {
  std::string first;
  std::string last;
};
// Returns the names directly below a path, with their sizes. Folders have size zero. With a range,
// it requests only the pages that cover the range, which may have further names.
std::map<std::string, std::uint64_t> list(Session& session, const Path& folder,
                                          const NameRange& range = {});
// Deletes the object, and returns false if the server refuses. A missing object is no error.
bool remove(Session& session, const Path& path);

}  // namespace holdfast::tools::bucket
