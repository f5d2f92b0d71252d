#include "peer/codec.h"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

#include "base/check.h"
#include "base/parse_number.h"
#include "resp/request_writer.h"

namespace kvorum::peer {

// In this grammar, words are separated by spaces; on the wire they are bulk strings. Numbers are
// unsigned 64-bit decimals without leading zeros; flags are 0 or 1.
//
//   message   = kind envelope ... | other
//   envelope  = from:node to:node term:number
//
//   "append" envelope previous-term previous-index commit round entry*
//   "append-reply" envelope accepted:flag round match (rejected | defends-ms) conflict-term
//                  (conflict-index | patient:flag)
//                  the first of each pair if refused, otherwise the second, which older members
//                  ignore
//   "vote" envelope pre-vote:flag last-term last-index transfer:flag
//   "vote-reply" envelope pre-vote:flag granted:flag
//   "read-index" envelope context lease:flag
//   "read-index-reply" envelope context granted:flag index [time]
//   "timeout-now" envelope
//
//   "forward" data
//   "refused" incarnation sequence
//   "publish" shard:flag channel message     only received, and then ignored
//   "loops" note-kind:number bulk:flag body
//   "request" id word*
//   "answer" id ok:flag text
//
// An entry is one word that contains spaces. Its index is not sent: the first entry follows
// previous-index, and the others follow each other. The data is the rest of the word, with any
// bytes.
//
//   entry     = term " " ("noop" | "commands" | "configuration") " " stamp " " data

namespace {

constexpr std::string_view kAppend = "append";
constexpr std::string_view kAppendReply = "append-reply";
constexpr std::string_view kVote = "vote";
constexpr std::string_view kVoteReply = "vote-reply";
constexpr std::string_view kReadIndex = "read-index";
constexpr std::string_view kReadIndexReply = "read-index-reply";
constexpr std::string_view kTimeoutNow = "timeout-now";
constexpr std::string_view kForward = "forward";
constexpr std::string_view kRefused = "refused";
constexpr std::string_view kPublish = "publish";
constexpr std::string_view kLoops = "loops";
constexpr std::string_view kRequest = "request";
constexpr std::string_view kAnswer = "answer";

// In the same order as raft::EntryKind.
constexpr std::array<std::string_view, 3> kEntryKinds{"noop", "commands", "configuration"};

// Error lines are for people, and readers limit their length.
constexpr size_t kErrorBytesMax = 2048;

// Data from this size on is shared instead of copied into the output.
constexpr size_t kSharedMin = size_t{16} << 10;

// Writing

std::string to_word(std::string_view text) {
  return std::string(text);
}
std::string to_word(bool flag) {
  return flag ? "1" : "0";
}
std::string to_word(uint64_t number) {
  return fmt::format_int(number).str();
}
template <class Tag>
std::string to_word(Strong<Tag> id) {
  return to_word(id.value());
}

template <class... Args>
void put_command(FrameSink& sink, const Args&... args) {
  sink.text().append(encode_command({to_word(args)...}));
}

template <class... Args>
void put_envelope(FrameSink& sink, std::string_view kind, const raft::Envelope& envelope,
                  const Args&... args) {
  put_command(sink, kind, envelope.from, envelope.to, envelope.term, args...);
}

// Used for messages with data, which encode_command() would copy two more times.
void put_header(std::string& out, char type, uint64_t number) {
  const fmt::format_int digits(number);
  out.push_back(type);
  out.append(digits.data(), digits.size());
  out.append("\r\n");
}

void put_bulk(std::string& out, std::string_view text) {
  put_header(out, '$', text.size());
  out.append(text);
  out.append("\r\n");
}

template <class... Args>
void put_start(std::string& out, size_t words, const Args&... args) {
  put_header(out, '*', words);
  (put_bulk(out, to_word(args)), ...);
}

// Writes one bulk string: the head, then the data. If the data is not copied, `owner` keeps it
// alive.
template <class Owner>
void put_data(FrameSink& sink, std::string_view head, const Owner& owner, const std::string& data) {
  std::string& out = sink.text();
  put_header(out, '$', head.size() + data.size());
  out.append(head);
  if (data.size() < kSharedMin) {
    out.append(data);
  } else {
    sink.share(net::SharedBytes(owner, &data));
  }
  sink.text().append("\r\n");
}

void put_entry(FrameSink& sink, const raft::EntryPtr& entry) {
  const auto kind = static_cast<size_t>(entry->kind);
  CHECK(kind < kEntryKinds.size());
  std::array<char, 64> head;  // two numbers of 20 digits, a kind and three spaces
  char* end = head.data();
  const auto put = [&end](std::string_view word) {
    end = std::ranges::copy(word, end).out;
    *end++ = ' ';
  };
  const fmt::format_int term(entry->id.term.value());
  const fmt::format_int stamp(entry->stamp);
  put({term.data(), term.size()});
  put(kEntryKinds[kind]);
  put({stamp.data(), stamp.size()});
  put_data(sink, {head.data(), end}, entry, entry->data);
}

struct BodyWriter {
  void operator()(const raft::AppendRequest& append) const {
    put_start(sink.text(), 8 + append.entries.size(), kAppend, envelope.from, envelope.to,
              envelope.term, append.previous.term, append.previous.index, append.commit,
              append.round);
    raft::Index index = append.previous.index;
    for (const raft::EntryPtr& entry : append.entries) {
      ++index;
      CHECK(entry->id.index == index, "entry {} where {} belongs", entry->id.index, index);
      put_entry(sink, entry);
    }
  }
  void operator()(const raft::AppendReply& reply) const {
    put_envelope(sink, kAppendReply, envelope, reply.accepted, reply.round, reply.match,
                 reply.accepted ? reply.defends_ms : reply.rejected.value(), reply.conflict.term,
                 reply.accepted ? uint64_t{reply.patient} : reply.conflict.index.value());
  }
  void operator()(const raft::VoteRequest& vote) const {
    put_envelope(sink, kVote, envelope, vote.pre_vote, vote.last.term, vote.last.index,
                 vote.transfer);
  }
  void operator()(const raft::VoteReply& reply) const {
    put_envelope(sink, kVoteReply, envelope, reply.pre_vote, reply.granted);
  }
  void operator()(const raft::ReadIndexRequest& read) const {
    put_envelope(sink, kReadIndex, envelope, read.context, read.lease);
  }
  void operator()(const raft::ReadIndexReply& reply) const {
    if (reply.time == 0) {  // as older versions expect it
      put_envelope(sink, kReadIndexReply, envelope, reply.context, reply.granted, reply.index);
    } else {
      put_envelope(sink, kReadIndexReply, envelope, reply.context, reply.granted, reply.index,
                   reply.time);
    }
  }
  void operator()(const raft::TimeoutNow&) const { put_envelope(sink, kTimeoutNow, envelope); }

  const raft::Envelope& envelope;
  FrameSink& sink;
};

struct MessageWriter {
  void operator()(const raft::Envelope& envelope) const {
    std::visit(BodyWriter{envelope, sink}, envelope.message);
  }
  void operator()(ForwardedBatch& batch) const {
    put_start(sink.text(), 2, kForward);
    const auto data = std::make_shared<const std::string>(std::move(batch.data));
    put_data(sink, {}, data, *data);
  }
  void operator()(const BatchRefused& refused) const {
    put_command(sink, kRefused, refused.incarnation, refused.sequence);
  }
  void operator()(LoopMessage& message) const {
    put_start(sink.text(), 4, kLoops, uint64_t{message.kind}, message.bulk);
    const auto body = std::make_shared<const std::string>(std::move(message.body));
    put_data(sink, {}, body, *body);
  }
  void operator()(const Request& request) const {
    std::vector<std::string> words{to_word(kRequest), to_word(request.id)};
    words.insert(words.end(), request.words.begin(), request.words.end());
    sink.text().append(encode_command(words));
  }
  void operator()(const Answer& answer) const {
    put_command(sink, kAnswer, answer.id, answer.ok, std::string_view(answer.text));
  }

  FrameSink& sink;
};

class StringSink final : public FrameSink {
 public:
  std::string& text() override { return bytes; }
  void share(net::SharedBytes shared) override { bytes.append(*shared); }

  std::string bytes;
};

// Reading

// Accepts each number in only one format.
bool parse_canonical(std::string_view text, uint64_t& number) {
  return parse_number(text, number) && (text.size() == 1 || text.front() != '0');
}

// Reads one word after the other. After an error it stays invalid, like a ByteReader.
class WordReader {
 public:
  explicit WordReader(std::vector<std::string>& words) : words_(words) {}

  // True if all words were read without an error.
  bool done() const { return ok_ && next_ == words_.size(); }
  bool ok() const { return ok_; }
  size_t left() const { return ok_ ? words_.size() - next_ : 0; }
  // The number of the last word read, starting at 1.
  size_t position() const { return next_; }
  void refuse() { ok_ = false; }

  std::string text() {
    if (left() == 0) {
      refuse();
      return {};
    }
    return std::move(words_[next_++]);
  }
  uint64_t number() {
    uint64_t number = 0;
    if (!parse_canonical(text(), number)) refuse();
    return ok_ ? number : 0;
  }
  bool flag() {
    const uint64_t number = this->number();
    if (number > 1) refuse();
    return number == 1;
  }
  template <class Id>
  Id id() {
    return Id(number());
  }
  raft::EntryId entry_id() {
    const auto term = id<raft::Term>();
    return {term, id<raft::Index>()};
  }

 private:
  std::vector<std::string>& words_;
  size_t next_ = 0;
  bool ok_ = true;
};

// Removes the part of `rest` before the next space, and the space. False if there is none.
bool cut_part(std::string_view& rest, std::string_view& part) {
  const size_t space = rest.find(' ');
  if (space == std::string_view::npos) return false;
  part = rest.substr(0, space);
  rest.remove_prefix(space + 1);
  return true;
}

// Null if the word is not an entry.
std::shared_ptr<raft::Entry> parse_entry(std::string word, raft::Index index) {
  std::string_view rest = word;
  std::string_view term, kind, stamp;
  if (!cut_part(rest, term) || !cut_part(rest, kind) || !cut_part(rest, stamp)) return nullptr;
  auto entry = std::make_shared<raft::Entry>();
  uint64_t number = 0;
  if (!parse_canonical(term, number) || !parse_canonical(stamp, entry->stamp)) return nullptr;
  entry->id = {raft::Term(number), index};
  const auto known = std::find(kEntryKinds.begin(), kEntryKinds.end(), kind);
  if (known == kEntryKinds.end()) return nullptr;
  entry->kind = static_cast<raft::EntryKind>(known - kEntryKinds.begin());
  word.erase(0, word.size() - rest.size());
  entry->data = std::move(word);
  return entry;
}

// The core relies on these properties.
bool may_follow(const raft::Entry& entry, raft::Term previous_term, UnixMillis previous_stamp) {
  raft::Configuration configuration;
  return entry.id.term >= previous_term && entry.stamp >= previous_stamp &&
         (entry.kind != raft::EntryKind::kConfiguration || raft::decode(entry.data, configuration));
}

raft::Message read_append(WordReader& in) {
  raft::AppendRequest append;
  append.previous = in.entry_id();
  append.commit = in.id<raft::Index>();
  append.round = in.number();
  const size_t count = in.left();
  if (append.previous.index.value() > std::numeric_limits<uint64_t>::max() - count) in.refuse();
  append.entries.reserve(in.left());
  raft::EntryId last = append.previous;
  UnixMillis stamp = 0;
  while (in.left() > 0) {
    auto entry = parse_entry(in.text(), last.index.next());
    if (entry == nullptr || !may_follow(*entry, last.term, stamp)) {
      in.refuse();
      break;
    }
    last = entry->id;
    stamp = entry->stamp;
    append.entries.push_back(std::move(entry));
  }
  return append;
}

raft::Message read_append_reply(WordReader& in) {
  raft::AppendReply reply;
  reply.accepted = in.flag();
  reply.round = in.number();
  reply.match = in.id<raft::Index>();
  if (reply.accepted) {
    reply.defends_ms = in.number();
    reply.conflict.term = in.id<raft::Term>();
    reply.patient = in.flag();
  } else {
    reply.rejected = in.id<raft::Index>();
    reply.conflict = in.entry_id();
  }
  return reply;
}

raft::Message read_vote(WordReader& in) {
  raft::VoteRequest vote;
  vote.pre_vote = in.flag();
  vote.last = in.entry_id();
  vote.transfer = in.flag();
  return vote;
}

raft::Message read_vote_reply(WordReader& in) {
  raft::VoteReply reply;
  reply.pre_vote = in.flag();
  reply.granted = in.flag();
  return reply;
}

raft::Message read_read_index(WordReader& in) {
  raft::ReadIndexRequest read;
  read.context = in.number();
  read.lease = in.flag();
  return read;
}

raft::Message read_read_index_reply(WordReader& in) {
  raft::ReadIndexReply reply;
  reply.context = in.number();
  reply.granted = in.flag();
  reply.index = in.id<raft::Index>();
  if (in.left() > 0) {
    reply.time = in.number();
    if (reply.time == 0) in.refuse();
  }
  return reply;
}

raft::Message read_timeout_now(WordReader&) {
  return raft::TimeoutNow{};
}

template <raft::Message (*read_body)(WordReader&)>
Message read_envelope(WordReader& in) {
  raft::Envelope envelope;
  envelope.from = in.id<raft::NodeId>();
  envelope.to = in.id<raft::NodeId>();
  envelope.term = in.id<raft::Term>();
  envelope.message = read_body(in);
  const auto* append = std::get_if<raft::AppendRequest>(&envelope.message);
  if (append != nullptr && !append->entries.empty() &&
      append->entries.back()->id.term > envelope.term) {
    in.refuse();
  }
  return envelope;
}

Message read_forward(WordReader& in) {
  return ForwardedBatch{in.text()};
}

Message read_refused(WordReader& in) {
  BatchRefused refused;
  refused.incarnation = in.number();
  refused.sequence = in.number();
  return refused;
}

// A member of 1.1 sends this while it has yet to learn the feature level, so the link must stay.
Message read_publish(WordReader& in) {
  in.flag();
  in.text();
  in.text();
  return Request{0, {std::string(kPublish)}};
}

Message read_loops(WordReader& in) {
  LoopMessage message;
  const uint64_t kind = in.number();
  if (kind > UINT8_MAX) in.refuse();
  message.kind = static_cast<uint8_t>(kind);
  message.bulk = in.flag();
  message.body = in.text();
  return message;
}

Message read_request(WordReader& in) {
  Request request;
  request.id = in.number();
  request.words.reserve(in.left());
  while (in.left() > 0) request.words.push_back(in.text());
  return request;
}

Message read_answer(WordReader& in) {
  Answer answer;
  answer.id = in.number();
  answer.ok = in.flag();
  answer.text = in.text();
  return answer;
}

struct Kind {
  std::string_view name;
  Message (*read)(WordReader&);
};

constexpr std::array kKinds{
    Kind{kAppend, read_envelope<read_append>},
    Kind{kAppendReply, read_envelope<read_append_reply>},
    Kind{kVote, read_envelope<read_vote>},
    Kind{kVoteReply, read_envelope<read_vote_reply>},
    Kind{kReadIndex, read_envelope<read_read_index>},
    Kind{kReadIndexReply, read_envelope<read_read_index_reply>},
    Kind{kTimeoutNow, read_envelope<read_timeout_now>},
    Kind{kForward, read_forward},
    Kind{kRefused, read_refused},
    Kind{kPublish, read_publish},
    Kind{kLoops, read_loops},
    Kind{kRequest, read_request},
    Kind{kAnswer, read_answer},
};

struct WireBytes {
  size_t operator()(const raft::Envelope& envelope) const {
    size_t bytes = kFixed;
    if (const auto* append = std::get_if<raft::AppendRequest>(&envelope.message)) {
      for (const auto& entry : append->entries) bytes += entry->bytes();
    }
    return bytes;
  }
  size_t operator()(const ForwardedBatch& batch) const { return kFixed + batch.data.size(); }
  size_t operator()(const BatchRefused&) const { return kFixed; }
  size_t operator()(const LoopMessage& message) const { return kFixed + message.body.size(); }
  size_t operator()(const Request& request) const {
    size_t bytes = kFixed;
    for (const auto& word : request.words) bytes += word.size() + kHeader;
    return bytes;
  }
  size_t operator()(const Answer& answer) const { return kFixed + answer.text.size(); }

  static constexpr size_t kFixed = 128;
  static constexpr size_t kHeader = 16;
};

}  // namespace

void encode(Message message, FrameSink& sink) {
  std::visit(MessageWriter{sink}, message);
}

std::string encode(Message message) {
  StringSink sink;
  encode(std::move(message), sink);
  return std::move(sink.bytes);
}

Result<Message> decode(std::vector<std::string> words) {
  WordReader in(words);
  const std::string name = in.text();
  const auto kind = std::find_if(kKinds.begin(), kKinds.end(),
                                 [&](const Kind& each) { return each.name == name; });
  if (kind == kKinds.end()) {
    return fail("a message of a kind that this version of kvorum does not know");
  }
  Message message = kind->read(in);
  if (in.done()) return message;
  if (in.ok()) return fail("a message `{}` with {} words too many", kind->name, in.left());
  return fail("a message `{}` that is wrong at word {}", kind->name, in.position());
}

size_t wire_bytes(const Message& message) {
  return std::visit(WireBytes{}, message);
}

std::string encode_command(const std::vector<std::string>& words) {
  return resp::encode_request(words);
}

std::string one_line(std::string_view text) {
  std::string line(text.substr(0, kErrorBytesMax));
  std::ranges::replace_if(
      line, [](char c) { return c == '\r' || c == '\n' || c == '\0'; }, ' ');
  return line;
}

std::string encode_error(std::string_view text) {
  return "-" + one_line(text) + "\r\n";
}

}  // namespace kvorum::peer
