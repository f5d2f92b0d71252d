// The one encoder of requests: an array of bulk strings, in RESP2 and RESP3 alike.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "resp/reply_writer.h"

namespace kvorum::resp {

// `words` is a container of strings or of views.
template <class Words>
void append_request(std::string& out, const Words& words) {
  ReplyWriter writer(out, Protocol::kResp2);
  writer.array(words.size());
  for (const std::string_view word : words) writer.bulk(word);
}

inline std::string encode_request(const std::vector<std::string>& words) {
  std::string bytes;
  append_request(bytes, words);
  return bytes;
}

}  // namespace kvorum::resp
