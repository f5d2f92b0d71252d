#include "client/event.h"

namespace kvorum::client {

Event Event::parse(std::string_view channel, std::string_view message) {
  Event event{.name = message.substr(0, message.find(' '))};
  if (event.name.size() < message.size()) {
    const std::string_view rest = message.substr(event.name.size() + 1);
    event.id = rest.substr(0, rest.find(' '));
    if (event.id.size() < rest.size()) event.value = rest.substr(event.id.size() + 1);
  }
  if (channel.starts_with(kChangeChannel)) {
    event.key = channel.substr(kChangeChannel.size());
  } else {
    event.kind = event.name == "lost"    ? Kind::kLost
                 : event.name == "reset" ? Kind::kReset
                                         : Kind::kSync;
  }
  return event;
}

}  // namespace kvorum::client
