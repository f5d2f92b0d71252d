// ReverseIndex: the PTR records of instances outside the zones. In the tree, each would need a node
// for every label, and an IPv6 address has 32.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/function_ref.h"
#include "frontend/dns/source.h"

namespace kvorum::dns {

// The name in in-addr.arpa or ip6.arpa for the 4 or 16 bytes of an address.
std::string reverse_name(std::string_view address);

class ReverseIndex {
 public:
  // A source has at most one record. `target` must stay valid until that is removed.
  void add(std::string_view name, const Source& source, std::string_view target);
  void remove(std::string_view name, const Source& source);
  // Visits the records of any name, until `visit` returns false.
  void find(std::string_view name,
            FunctionRef<bool(const Source& source, std::string_view target)> visit) const;
  size_t bytes() const;

 private:
  std::map<std::pair<std::string, const Source*>, std::string_view> targets_;
};

}  // namespace kvorum::dns
