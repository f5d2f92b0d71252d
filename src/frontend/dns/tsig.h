// Signatures of messages with a shared key (RFC 8945), made and checked by libknot.
#pragma once

#include <array>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "frontend/dns/message.h"

namespace kvorum::dns {

class TsigKey {
 public:
  //   text = [algorithm ":"] name ":" base64
  static Result<std::shared_ptr<const TsigKey>> parse(std::string_view option,
                                                      const std::string& text);
  TsigKey();
  ~TsigKey();
  bool equals(const TsigKey& other) const;

 private:
  friend class Signer;
  struct Native;
  std::unique_ptr<Native> native_;
};

// Signs one request, or all messages of one reply. One thread.
class Signer {
 public:
  // Both may be null. Requests of others may use either key, and our own use the first.
  explicit Signer(const TsigKey* key, const TsigKey* other = nullptr)
      : keys_{key, other}, key_(key) {}

  // Begins a reply, which is signed only if the request is. Returns 0, or the TSIG error.
  uint16_t check_request(const Query& request, bool well_formed);
  bool has_signed_request() const { return request_ != nullptr; }
  bool has_valid_request() const { return request_ != nullptr && error_ == 0; }
  bool is_signed_with(const TsigKey& key) const { return has_valid_request() && key_ == &key; }
  // How much sign_reply() adds to a message.
  size_t reply_bytes() const;
  // These two append a signature. The request must still be there.
  void sign_reply(std::string& message);
  void sign_request(std::string& message);
  // Whether this answers the last request. Without a key, anything does.
  bool accepts_reply(const Query& reply) const;

 private:
  void sign(std::string& message, bool continues);

  std::array<const TsigKey*, 2> keys_;
  const TsigKey* key_;              // of the last request
  const Query* request_ = nullptr;  // null if it is not signed
  uint16_t error_ = 0;
  bool has_replied_ = false;
  std::string mac_;  // of the last message
};

}  // namespace kvorum::dns
