#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/import/destination.hpp"

// The form of an export: all commands for a key are consecutive, and build its whole value. A
// snapshot has this form too, once the Translator has turned it into commands.
namespace holdfast::tools::importing {

// `holdfast export` writes ECHO with these texts before and after its other commands.
inline constexpr std::string_view kExportBegins = "holdfast export begins";
inline constexpr std::string_view kExportEnds = "holdfast export ends";

// In IMPORT RESTORE and IMPORT INSERT, each key is followed by its expiry and its value.
inline constexpr std::size_t kFirstRestoredKey = 3;
inline constexpr std::size_t kWordsOfRestoredKey = 3;

inline bool restores_keys(std::string_view name) {
  return name == "import|restore" || name == "import|insert";
}

// Returns an IMPORT RESTORE for the key at `at` of such a command.
inline Words restoring_one_key(Args args, std::size_t at) {
  Words words{"IMPORT", "RESTORE", std::string(args[2])};
  for (const std::string_view word : args.subspan(at, kWordsOfRestoredKey))
    words.emplace_back(word);
  return words;
}

// An export builds each key by one or more commands. This describes the role of one such command.
struct KeyPart {
  enum class Kind : std::uint8_t {
    kNoKey,    // SELECT, or a command for functions, scripts or search indexes
    kString,   // SET, which builds a whole key
    kBatch,    // IMPORT RESTORE, which builds several whole keys
    kFirst,    // DEL, UNLINK or RESTORE, with which a key begins
    kFurther,  // a further command for that key
    kForeign,  // the command has no place in an export
  };

  bool deletes() const { return name == "del" || name == "unlink"; }
  // Whether the command shows that the key's value is complete.
  bool completes() const { return name == "persist" || name == "pexpireat"; }

  Kind kind = Kind::kForeign;
  std::string_view name = {};  // as in the command table
  std::size_t key_at = 0;      // the position of the command's only key
};

// Tells the KeyPart of each command of a sequence.
class KeyParts {
 public:
  KeyPart read(Args args);

 private:
  std::optional<std::string> key_;  // the key that further commands may continue
};

// Finds the exports among the commands of an input.
class ExportBounds {
 public:
  // With `is_all`, the whole input counts as an export, whether or not it has the marks.
  explicit ExportBounds(bool is_all) : is_all_(is_all) {}

  // Returns true if the command is the mark of an export's beginning or end.
  bool take_mark(Args args);
  bool is_within() const { return is_all_ || is_open_; }
  // Throws TruncatedInput if an export has begun and not ended. Call it at the end of the input.
  void require_end() const;

 private:
  bool is_all_;
  bool is_open_ = false;
};

// Throws Failure if the part is of the kind kForeign.
void require_part_of_export(const Place& place, Args args, const KeyPart& part);

// Tests whether a file is an export without marks, as releases before 0.8.0 wrote it: it has only
// the commands that an export has, and builds no key twice.
class UnmarkedExport {
 public:
  void add(Args args);
  // Call this once, after the last command.
  bool is_whole_file();

 private:
  bool fits(const KeyPart& part, Args args) const;

  KeyParts parts_;
  bool is_possible_ = true;
  bool is_first_ = true;
  bool awaits_value_ = false;  // the last command was the DEL with which a key begins
  std::uint32_t database_ = 0;
  std::vector<std::uint64_t> hashes_;  // one for each key, computed from its database and name
};

}  // namespace holdfast::tools::importing
