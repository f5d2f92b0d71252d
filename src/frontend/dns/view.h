// View: what a query is answered from. It is valid until the loop does other work.
#pragma once

namespace kvorum::client {
class Registry;
}

namespace kvorum::dns {

class Catalog;

struct View {
  // Each is null unless it is loaded. Names that need it then get SERVFAIL.
  Catalog* catalog = nullptr;
  const client::Registry* registry = nullptr;
  bool is_changing = false;  // they have a part of a transaction, so queries must wait
  bool waits_for_checks = true;
  bool is_stale = false;  // the node has had no leader for so long that only Consul's names count
};

}  // namespace kvorum::dns
