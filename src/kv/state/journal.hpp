#pragma once

#include <optional>

#include "kv/state/libraries.hpp"
#include "kv/state/scripts.hpp"
#include "kv/store/databases.hpp"
#include "kv/store/notifier.hpp"

namespace holdfast::kv {

// Makes a request undoable. Between begin() and commit() or undo(), the request changes the state
// as usual, the journal records the old state, and notifications to clients are held back.
//
// undo() restores keys, expiries, revisions, the contents and order of the databases, and
// functions. It does not remove a script that EVAL has cached, because client libraries assume that
// they can use EVALSHA after any EVAL. Sessions, users, feeds and settings need no undo, because
// the commands that change them can't be part of a transaction or script.
class Journal {
 public:
  Journal(Databases& databases, Scripts& scripts, Libraries& libraries, Notifier& notifier)
      : databases_(databases), scripts_(scripts), libraries_(libraries), notifier_(notifier) {}

  void begin();
  void commit();
  void undo();
  bool is_open() const { return notifier_.held != nullptr; }

  // Must be called before a command loads or removes scripts or libraries.
  void before_change_of_code();
  // The total bytes of the messages that wait for commit(). The result is equal on all replicas.
  std::size_t message_bytes() const { return notices_.message_bytes(); }

 private:
  struct Code {
    Scripts scripts;
    Libraries libraries;
  };

  Databases& databases_;
  Scripts& scripts_;
  Libraries& libraries_;
  Notifier& notifier_;
  HeldNotices notices_;
  std::optional<Code> code_;  // saved before the request first changes scripts or libraries
};

}  // namespace holdfast::kv
