#include "cli/settings/secrets.hpp"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <filesystem>

#include "base/text_file.hpp"
#include "base/utf8.hpp"
#include "config/setting.hpp"

namespace holdfast::cli {

namespace {

bool is_utf8(std::string_view text) {
  while (take_character(text)) {
  }
  return text.empty();
}

// Describes a likely mistake in the secret, such as an invisible character. Empty if there is none.
std::string_view oddity_of(std::string_view secret, SecretKind kind) {
  if (secret.starts_with(kByteOrderMark)) return "begins with an invisible byte order mark (BOM)";
  if (is_utf16(secret)) return "is saved as UTF-16, with invisible bytes, and not as UTF-8";
  if (!is_utf8(secret)) {
    return kind == SecretKind::kKey ? "" : "is not in UTF-8, the encoding that clients send";
  }
  if (without_edge_blanks(secret) != secret) return "begins or ends with a blank or a line break";
  if (secret.contains("\xC2\xA0") || secret.contains("\xE2\x80\x8B")) {
    return "contains a no-break space or an invisible space";
  }
  if (secret.contains('\r')) return "has several lines with the invisible line ends of Windows";
  if (secret.size() > 2 && secret.front() == secret.back() &&
      (secret.front() == '"' || secret.front() == '\'')) {
    return "stands in quotes";
  }
  if (kind == SecretKind::kKey) return "";
  if (secret.contains('\n')) return "has several lines";
  return std::ranges::any_of(secret, absl::ascii_iscntrl)
             ? "contains an invisible control character"
             : "";
}

std::string read_secret_file(const std::string& path) {
  auto secret = read_small_file(path);
  if (!secret) {
    // Show `path` in the error only if it looks like a path, because the user may have passed the
    // secret itself by mistake.
    const bool is_path = path.starts_with('/') || path.starts_with('.');
    throw BadValue("can't read " + (is_path ? path : "the file that it names") + ": " +
                   secret.error());
  }
  while (secret->ends_with('\n') || secret->ends_with('\r')) secret->pop_back();
  if (secret->empty()) throw BadValue(path + " is empty");
  return *secret;
}

}  // namespace

const std::string& SecretFile::read(const std::string& path, Remarks& remarks) {
  const bool was_read = !secret_.empty() && path == path_;
  std::error_code unknown;
  if (was_read && std::filesystem::is_other(path, unknown)) return secret_;
  try {
    secret_ = read_secret_file(path);
    path_ = path;
  } catch (const BadValue& error) {
    if (!was_read) throw;
    remarks.push_back(std::string(error.what()) + "; the secret stays as it is");
  }
  return secret_;
}

void examine_secret(std::string_view secret, SecretKind kind, Remarks& remarks) {
  const std::string_view oddity = oddity_of(secret, kind);
  if (oddity.empty()) return;
  remarks.push_back("the secret " + std::string(oddity) +
                    ". All of its bytes count, so whoever lacks one of them is refused");
}

bool is_secret_flag(std::string_view flag) {
  if (!flag.starts_with("--")) return false;
  const config::Setting* row = config::find_setting(flag.substr(2));
  return row != nullptr && row->secret != config::Secret::kNo;
}

void hide_passwords(int argc, char** argv) {
  for (int i = 1; i < argc; ++i) {
    const std::string_view arg = argv[i];
    const auto hide = [&](std::size_t begin, std::size_t end) {
      std::fill(argv[i] + begin, argv[i] + end, 'x');
    };
    const std::size_t scheme = arg.find("://");
    const std::size_t at = arg.rfind('@');
    if (is_secret_flag(argv[i - 1])) {
      hide(0, arg.size());
    } else if (arg.contains('=') && is_secret_flag(arg.substr(0, arg.find('=')))) {
      hide(arg.find('=') + 1, arg.size());
    } else if (scheme < at && at != std::string_view::npos) {
      hide(scheme + 3, at);
    }
  }
}

}  // namespace holdfast::cli
