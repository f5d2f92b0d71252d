// Access: the rules for who may connect to this node and which nodes it dials. A plain value that
// changes while the node runs.
#pragma once

#include <string>

namespace kvorum::peer {

struct Access {
  std::string secret;  // shared by all members; empty for none
  // Without a secret, only nodes on this machine may connect.
  bool protected_mode = true;
  bool clients_need_password = false;
  // While `secret` is empty, this one is accepted too, and is given to nodes that refuse none.
  std::string spare_secret = {};
  // `secret` is only needed until the node knows whether clients must log in.
  bool is_provisional = false;

  // An open peer port would bypass the password.
  bool closed() const { return secret.empty() && clients_need_password; }
  // Whether a node without any secret may connect.
  bool admits_anonymous(bool same_machine) const {
    return secret.empty() && !closed() && (same_machine || !protected_mode);
  }
  bool operator==(const Access&) const = default;
};

}  // namespace kvorum::peer
