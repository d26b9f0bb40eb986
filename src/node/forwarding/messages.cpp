#include "node/forwarding/messages.hpp"

#include "base/overload.hpp"

namespace holdfast::node::forwarded {

std::size_t bytes_of(const Result& result) {
  constexpr std::size_t kOverhead = 256;
  return kOverhead +
         std::visit(Overload{
                        [](const Answer& answer) {
                          return kv::full_bytes(answer.reply) + answer.encoded.size();
                        },
                        [](const Woken& woken) { return kv::full_bytes(woken.wake_up.reply); },
                        [](const Published& message) {
                          return message.channel.size() + message.text.size();
                        },
                        [](const Changed& change) { return change.key ? change.key->size() : 0; },
                        [](const auto& /*small*/) { return std::size_t{0}; },
                    },
                    result);
}

}  // namespace holdfast::node::forwarded
