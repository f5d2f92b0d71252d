#include "server/client/channel/old_forms.h"

#include <utility>

#include "base/check.h"
#include "server/client/channel/bundle.h"

namespace kvorum::server {

namespace {

constexpr const char* kPacketChannel = "__watch__:packet";
constexpr const char* kBundleChannel = "__watch__:bundle";
constexpr const char* kFlushedChannel = "__watch__:flushed";

peer::Message old_request(std::vector<std::string> front, std::vector<std::string> rest) {
  for (std::string& word : rest) front.push_back(std::move(word));
  return peer::Request{0, std::move(front)};
}

}  // namespace

std::vector<peer::Message> to_old_form(Note note, raft::NodeId sender, FeatureLevel level) {
  std::vector<peer::Message> messages;
  const auto publish = [&messages](std::string channel, std::string text, bool shard = false) {
    messages.emplace_back(peer::PublishedMessage{std::move(channel), std::move(text), shard});
  };
  if (note.kind == NoteKind::kWaiters || note.kind == NoteKind::kRedirects) {
    messages.push_back(
        old_request({"loops", note.kind == NoteKind::kWaiters ? "w" : "r"}, {note.body}));
  } else if (note.kind == NoteKind::kQuestion || note.kind == NoteKind::kAnswer) {
    const char* const kind = note.kind == NoteKind::kQuestion ? "survey" : "surveyed";
    messages.push_back(old_request({kind}, unpack_words(note.body)));
  } else if (note.kind == NoteKind::kFlushed) {
    const std::vector<std::string> words = unpack_words(note.body);
    publish(kFlushedChannel,
            pack_words({std::to_string(sender.value()), words.at(0), words.at(1)}));
  } else if (note.kind == NoteKind::kMessages || level.has_one_server()) {
    publish(note.kind == NoteKind::kMessages ? kPacketChannel : kBundleChannel,
            std::move(note.body));
  } else {
    for_each_message(note.body, [&publish](const ChannelMessage& each) {
      publish(std::string(each.channel), std::string(each.text), each.shard);
    });
  }
  return messages;
}

bool is_old_form(const peer::Message& message) {
  const auto* request = std::get_if<peer::Request>(&message);
  if (request == nullptr) return std::holds_alternative<peer::PublishedMessage>(message);
  const std::vector<std::string>& words = request->words;
  if (request->id != 0) return false;
  if (words.size() == 3) return words[0] == "loops" && (words[1] == "w" || words[1] == "r");
  return words.size() == 4 && (words[0] == "survey" || words[0] == "surveyed");
}

Note from_old_form(peer::Message message) {
  CHECK(is_old_form(message));
  if (auto* request = std::get_if<peer::Request>(&message)) {
    std::vector<std::string>& words = request->words;
    if (words[0] == "loops") {
      return {words[1] == "w" ? NoteKind::kWaiters : NoteKind::kRedirects, std::move(words[2])};
    }
    return {words[0] == "survey" ? NoteKind::kQuestion : NoteKind::kAnswer,
            pack_words({words.begin() + 1, words.end()})};
  }
  auto& published = std::get<peer::PublishedMessage>(message);
  if (published.channel == kPacketChannel)
    return {NoteKind::kMessages, std::move(published.message)};
  if (published.channel == kBundleChannel) return {NoteKind::kBundle, std::move(published.message)};
  if (published.channel == kFlushedChannel) {
    const std::vector<std::string> words = unpack_words(published.message);
    return {NoteKind::kFlushed, words.size() == 3 ? pack_words({words[1], words[2], ""}) : ""};
  }
  Note note{NoteKind::kBundle, {}};
  append_message(note.body, {published.channel, published.message, published.shard});
  return note;
}

}  // namespace kvorum::server
