#pragma once

#include "base/spliced_text.hpp"
#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// Finds out whether a client that waits for a search is gone, and then cancels its searches.
//
// TCP does not tell a closed socket from one that was only shut down for writing, like that of
// `nc -N`, whose owner still reads. But a closed socket answers any data with a reset. So the first
// byte of the search's reply is sent ahead as a probe. If the search fails after that, its error
// becomes the only item of the array or map that this byte has begun.
//
// To keep such replies rare, the probe is sent only if the search has to wait for a thread, or if
// the client has waited for a while before it closed, as a library does until its timeout.
class Departure {
 public:
  explicit Departure(ConnectionContext& context) : c_(context) {}

  // The client has closed its side of the connection.
  void note_close() { is_closed_ = is_close_new_ = true; }
  // The client's search waits for a thread, at most until the next note_answer().
  void note_delay() { is_delayed_ = true; }
  void note_answer() { is_delayed_ = false; }
  // The socket is gone.
  void cancel_searches();

  // Returns the bytes to send instead of `output`. All of the client's output must pass here.
  SplicedText with_probe(SplicedText output);

 private:
  // Returns the first byte of the next output if that is the reply to a search, and otherwise zero.
  char predict_output();

  ConnectionContext& c_;
  bool is_closed_ = false;
  bool is_close_new_ = false;  // with_probe() was not called since the close
  bool is_delayed_ = false;
  char sent_ahead_ = 0;  // the probe, until the rest of its reply is sent
};

}  // namespace holdfast::frontend
