#include "client/follower.h"

namespace kvorum::client {

Result<Page> Follower::take_all(const resp::Value& reply) {
  Result<Page> page = Page::parse(reply);
  if (page) position_ = page->id;
  return page;
}

Request Follower::page_request(size_t keys_max) const {
  return fetch_all(patterns_[paged_pattern_], keys_max, last_paged_key_);
}

Result<Page> Follower::take_page(const resp::Value& reply) {
  Result<Page> page = Page::parse(reply);
  if (!page) return page;
  if (page->entries.empty()) {
    ++paged_pattern_;
    last_paged_key_.reset();
  } else {
    last_paged_key_ = page->entries.back().key;
  }
  return page;
}

Request Follower::subscription() const {
  Request request{"PSUBSCRIBE"};
  for (const std::string& pattern : patterns_) {
    request.push_back(fmt::format("__watch__@{}:{}", position_, pattern));
  }
  return request;
}

// message = ["pmessage", name, channel, text] | ["psubscribe", name, count] | error
Expected<Follower::Step> Follower::take(const resp::Value& message) {
  const std::vector<resp::Value>& parts = message.elements;
  if (parts.size() == 4) {
    const Event event = Event::parse(parts[2].text, parts[3].text);
    if (event.kind != Event::Kind::kLost && position_ != kFromState) position_ = event.id;
    synced_ = event.kind == Event::Kind::kSync || event.kind == Event::Kind::kLost;
    return Step{event, std::exchange(gap_, false)};
  }
  if (!parts.empty() && parts[0].text == "psubscribe") return Step{};
  Error error = classify(message.is_error() ? message.text : "the node sent an unexpected message");
  if (error.kind == ErrorKind::kCompacted) {
    position_ = error.message.substr(error.message.rfind(' ') + 1);
  }
  return tl::unexpected(std::move(error));
}

void Follower::start_over() {
  position_ = "now";
  gap_ = true;
}

}  // namespace kvorum::client
