#include "kv/state/journal.hpp"

#include "base/check.hpp"
#include "kv/store/feed_writer.hpp"

namespace holdfast::kv {

void Journal::begin() {
  CHECK(notifier_.held == nullptr);
  notifier_.held = &notices_;
  databases_.begin_step();
}

void Journal::commit() {
  notifier_.held = nullptr;
  databases_.commit_step();
  code_.reset();
  notices_.report_to(notifier_);
  notices_.clear();
}

void Journal::undo() {
  notifier_.held = nullptr;
  databases_.undo_step();
  if (notifier_.feed_writer != nullptr) {
    notifier_.feed_writer->discard();
  }
  if (code_) {
    scripts_ = std::move(code_->scripts);
    libraries_ = std::move(code_->libraries);
    code_.reset();
  }
  notices_.clear();
}

void Journal::before_change_of_code() {
  if (notifier_.held != nullptr && !code_) code_.emplace(scripts_, libraries_);
}

}  // namespace holdfast::kv
