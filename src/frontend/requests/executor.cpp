#include "frontend/requests/executor.hpp"

#include "frontend/requests/data_checks.hpp"

namespace holdfast::frontend {

std::optional<kv::Reply> Executor::refuse(const ClientCall& call) const {
  if (auto refusal = refuse_data(c_, call, true)) return refusal;
  return refuse_for_memory(call, c_.settings, c_.services);
}

}  // namespace holdfast::frontend
