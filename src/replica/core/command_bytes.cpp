#include "replica/core/command_bytes.hpp"

#include "base/check.hpp"

namespace holdfast::replica {

void CommandBytes::assign(kv::Args words, std::size_t room) {
  const std::size_t needed = kv::encoded_command_size(words);
  if (room == 0 && needed <= sizeof(Short::bytes)) {
    Short& few = bytes_.emplace<Short>();
    few.size = static_cast<std::uint8_t>(needed);
    return kv::put_command(words, few.bytes.data());
  }
  Own& own = bytes_.emplace<Own>();
  own.room = room;
  Writer(own.bytes).put_filled(room + needed, [&](char* at) { kv::put_command(words, at + room); });
}

Payload CommandBytes::share_behind(std::string_view head) {
  Own own = std::move(std::get<Own>(bytes_));
  CHECK(head.size() <= own.room);
  const std::size_t begin = own.room - head.size();
  head.copy(own.bytes.data() + begin, head.size());
  const Payload all(std::move(own.bytes));
  bytes_ = all.part(all.view().substr(own.room));
  return all.part(all.view().substr(begin));
}

}  // namespace holdfast::replica
