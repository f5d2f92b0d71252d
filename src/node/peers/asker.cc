#include "node/peers/asker.h"

#include <chrono>
#include <utility>

#include "peer/handshake.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::milliseconds kAskTimeout{2000};

}  // namespace

Asker::Asker(peer::Access access, const Certificates& certificates) : certificates_(certificates) {
  set_access(std::move(access));
}

void Asker::set_access(peer::Access access) {
  access_.store(std::make_shared<const peer::Access>(std::move(access)));
}

identity::Answer Asker::ask(const identity::Ask& question) const {
  const auto access = this->access();
  if (access->closed()) {
    return identity::answer_of(false, fmt::format("{}. To open it, {}", kWhyClosed, kHowToOpen));
  }
  const auto ask_with = [&](const std::string& secret) {
    return peer::ask_member(question.address, secret, question.words, kAskTimeout,
                            certificates_.for_peers().get());
  };
  peer::AskResult answer = ask_with(access->secret);
  if (!answer && !access->spare_secret.empty() && peer::is_about_secret(answer.error().message)) {
    answer = ask_with(access->spare_secret);
  }
  return std::move(answer).map_error(identity::classify_failure);
}

}  // namespace kvorum::server
