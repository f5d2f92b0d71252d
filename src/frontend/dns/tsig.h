// Signatures of messages with a shared key (RFC 8945), made and checked by libknot.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "frontend/dns/message.h"

namespace kvorum::dns {

class TsigKey {
 public:
  //   text = [algorithm ":"] name ":" base64
  static Result<std::shared_ptr<const TsigKey>> parse(const std::string& text);
  TsigKey();
  ~TsigKey();

 private:
  friend class Signer;
  struct Native;
  std::unique_ptr<Native> native_;
};

// Signs one request, or all messages of one reply. One thread.
class Signer {
 public:
  // `key` may be null.
  explicit Signer(const TsigKey* key) : key_(key) {}

  // Begins a reply, which is signed only if the request is. Returns 0, or the TSIG error.
  uint16_t check_request(const Query& request, bool well_formed);
  bool has_signed_request() const { return request_ != nullptr; }
  bool has_valid_request() const { return request_ != nullptr && error_ == 0; }
  // How much sign_reply() adds to a message.
  size_t reply_bytes() const;
  // These two append a signature. The request must still be there.
  void sign_reply(std::string& message);
  void sign_request(std::string& message);
  // Whether this answers the last request. Without a key, anything does.
  bool accepts_reply(const Query& reply) const;

 private:
  void sign(std::string& message, bool continues);

  const TsigKey* key_;
  const Query* request_ = nullptr;  // null if it is not signed
  uint16_t error_ = 0;
  bool has_replied_ = false;
  std::string mac_;  // of the last message
};

}  // namespace kvorum::dns
