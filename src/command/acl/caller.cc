#include "command/acl/caller.h"

#include <algorithm>

#include "base/bytes.h"

namespace kvorum::command::acl {

Caller Caller::decode(std::string_view bytes) {
  if (bytes.empty()) return {};
  ByteReader reader(bytes);
  return {static_cast<Login>(reader.u8()), reader.string(), reader.rest()};
}

std::string Caller::encode() const {
  std::string bytes;
  if (login == Login::kConfirmed && user == kDefaultUser) return bytes;
  ByteWriter writer(bytes);
  writer.u8(static_cast<uint8_t>(login));
  writer.string(user);
  writer.raw(password_hash);
  return bytes;
}

bool Caller::may_log_in_as(const User& current) const {
  if (login == Login::kNode || login == Login::kConfirmed) return true;
  if (!current.enabled) return false;
  if (login == Login::kCertificate || current.any_password) return true;
  return login == Login::kPassword &&
         std::ranges::count(current.password_hashes, password_hash) > 0;
}

}  // namespace kvorum::command::acl
