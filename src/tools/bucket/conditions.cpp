#include "tools/bucket/conditions.hpp"

#include <fmt/format.h>

#include <expected>

namespace holdfast::tools::bucket {
namespace {

// Returns the form that works, or what the server has done wrong.
std::expected<ConditionForm, std::string> try_conditions_once(Session& session,
                                                              const Path& scratch) {
  const std::string bytes = fmt::format("{:016x}", session.environment().random());
  const auto put = [&](const Headers& condition) {
    return Write(session, scratch, condition).put(bytes);
  };
  const std::string etag = put({}).value();
  try {
    for (const ConditionForm form : {ConditionForm(), ConditionForm{.has_quotes = false}}) {
      if (!put(form.if_version(etag))) continue;
      for (const Headers& unmet :
           {form.if_version(R"("00000000000000000000000000000000")"), if_absent()}) {
        if (put(unmet))
          return std::unexpected("the server does not enforce the header " + unmet.begin()->first);
      }
      return form;
    }
  } catch (const ConditionRejected& rejected) {
    return std::unexpected(rejected.what());
  }
  return std::unexpected("the server refuses a write although its header if-match is right");
}

}  // namespace

Headers ConditionForm::if_version(std::string etag) const {
  if (!has_quotes) std::erase(etag, '"');
  return bucket::if_version(etag);
}

// One failed trial proves nothing, because another program may have changed the object meanwhile.
ConditionForm try_conditions(Session& session, const Path& scratch) {
  constexpr int kTrials = 4;
  constexpr std::uint64_t kPauseMaxMs = 500;
  for (int trial = 1;; ++trial) {
    const auto form = try_conditions_once(session, scratch);
    if (form) return *form;
    if (trial == kTrials) {
      remove(session, scratch);
      throw Failure(
          fmt::format("s3://{} can't keep an archive: {}. --follow needs conditional writes; "
                      "single backups don't",
                      scratch.bucket, form.error()));
    }
    session.environment().pause(
        std::chrono::milliseconds(session.environment().random() % kPauseMaxMs));
  }
}

}  // namespace holdfast::tools::bucket
