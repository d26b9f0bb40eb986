#include "frontend/requests/executor.hpp"

#include "frontend/replies/reply_writer.hpp"
#include "frontend/requests/data_checks.hpp"

namespace holdfast::frontend {

ClientCall Executor::parsed_call() {
  return c_.parsed_call();
}

bool Executor::is_released() const {
  return c_.out.replies.empty();
}

std::optional<kv::Reply> Executor::refuse(const ClientCall& call) const {
  if (auto refusal = refuse_data(c_, call, true)) return refusal;
  return refuse_for_memory(call, c_);
}

replica::ReplyEncoder Executor::long_read_encoder() const {
  return encoder_for(c_.client.protocol);
}

}  // namespace holdfast::frontend
