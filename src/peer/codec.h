// The wire format of messages. Each message is a RESP array of bulk strings, so standard tools can
// display it: a word for its type, numbers as decimal text, and one bulk string per log entry. The
// grammar is in codec.cc. Any input decodes to a message or an error; a message whose parts
// contradict each other is an error.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "net/output_buffer.h"
#include "peer/messages.h"

namespace kvorum::peer {

// Receives encoded frames. Large data is shared, not copied.
class FrameSink {
 public:
  virtual ~FrameSink() = default;
  // Append to this. The reference is valid until share() is called.
  virtual std::string& text() = 0;
  virtual void share(net::SharedBytes bytes) = 0;
};

void encode(Message message, FrameSink& sink);
// The same, as one string.
std::string encode(Message message);

Result<Message> decode(std::vector<std::string> words);

// The approximate size of the message on the wire.
size_t wire_bytes(const Message& message);

// Encodes a command as a frame.
std::string encode_command(const std::vector<std::string>& words);
std::string encode_error(std::string_view text);
// Replaces line breaks and limits the length, so that `text` fits into an error line.
std::string one_line(std::string_view text);

}  // namespace kvorum::peer
