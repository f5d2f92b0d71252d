// The parts of libknot that this module uses. Only its source files include this.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <string_view>

extern "C" {
#include <libknot/cookies.h>
#include <libknot/packet/pkt.h>
#include <libknot/rrset-dump.h>
#include <libknot/rrtype/soa.h>
#include <libknot/tsig-op.h>
#include <libzscanner/scanner.h>
}

namespace kvorum::dns {

inline const uint8_t* octets_of(std::string_view bytes) {
  return reinterpret_cast<const uint8_t*>(bytes.data());
}

inline std::string_view view_of(const void* data, size_t size) {
  return {static_cast<const char*>(data), size};
}

}  // namespace kvorum::dns
