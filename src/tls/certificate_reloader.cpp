#include "tls/certificate_reloader.hpp"

#include <algorithm>
#include <utility>

#include "tls/openssl.hpp"

namespace holdfast::tls {

CertificateReloader::CertificateReloader(Context context, Files files, Demand demand, Use use)
    : context_(std::move(context)),
      files_(std::move(files)),
      demand_(demand),
      use_(std::move(use)),
      decoded_contents_(context_.shared()->contents),
      decoded_(context_) {}

std::vector<CertificateReloader::Notice> CertificateReloader::check(WallTime now) {
  std::vector<Notice> notices;
  if (auto notice = reload(now)) notices.push_back(std::move(*notice));
  for (const Finding& finding : examine(context_, use_, now)) {
    notices.push_back({finding.is_fault() ? Notice::Level::kError : Notice::Level::kWarning,
                       finding.text + (finding.is_fault() ? ". New connections will fail" : "")});
  }
  const auto earlier = std::exchange(told_at_, {});
  std::vector<Notice> news;
  for (const Notice& notice : notices) {
    const auto told = earlier.find(notice.text);
    const bool is_due = told == earlier.end() || now - told->second >= std::chrono::days(1);
    if (notice.level != Notice::Level::kInfo) told_at_[notice.text] = is_due ? now : told->second;
    if (is_due) news.push_back(notice);
  }
  return news;
}

// Switches to the certificate files on disk if they have changed and are acceptable. It compares
// their contents, because a change may keep the modification time. A rejection is not final: a
// renewal replaces the files one by one, so the next call may find a matching set.
std::optional<CertificateReloader::Notice> CertificateReloader::reload(WallTime now) {
  const auto keep = [](const std::string& reason) {
    return Notice{Notice::Level::kWarning,
                  "the earlier certificate stays in use until this is mended: " + reason};
  };
  auto contents = Contents::read(files_);
  if (!contents) return keep(contents.error());
  if (*contents == context_.shared()->contents) return std::nullopt;
  if (*contents != decoded_contents_) {
    decoded_ = Context::from_contents(*contents, demand_, false);
    decoded_contents_ = std::move(*contents);
  }
  if (!decoded_) return keep(decoded_.error());
  if (const auto objection = objection_to(*decoded_, now)) return keep(*objection);
  context_ = *decoded_;
  return Notice{Notice::Level::kInfo,
                files_.certificate + " is read again, for new connections; it is valid until " +
                    valid_until(context_)};
}

std::optional<std::string> CertificateReloader::objection_to(const Context& candidate,
                                                             WallTime now) const {
  const std::vector<Finding> known = examine(context_, use_, now);
  for (const Finding& finding : examine(candidate, use_, now)) {
    const bool is_new = std::ranges::find(known, finding.kind, &Finding::kind) == known.end();
    if (finding.is_fault() && is_new) return finding.text;
  }
  if (has_lost_its_chain(candidate, context_)) {
    return files_.certificate +
           " lacks the intermediate certificate that it had before; append that to complete the "
           "chain";
  }
  return std::nullopt;
}

}  // namespace holdfast::tls
