// GeneratedSecret: the peer secret of a cluster without raft.secret. A leader generates it, and
// every member keeps it in its data folder. It is in no entry, snapshot or backup. It is *agreed*
// once all members have stored it, and only then may a member demand it. No I/O; one thread.
//
//   "secret?" term fingerprint agreed [secret]   from the leader; the secret if the member lacks it
//   "secret" term fingerprint agreed [secret]    the answer; an agreed secret if it differs
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "raft/core.h"

namespace kvorum::server {

struct KeptSecret {
  std::string text;  // empty: there is none
  bool is_agreed = false;
  // Until it is agreed, the last term in which this node has confirmed it. No leader of an earlier
  // term may replace it.
  raft::Term confirmed_in = {};
  bool is_damaged = false;  // the node has had a secret, and cannot read it
  bool operator==(const KeptSecret&) const = default;
};

// From the file `secret` in the data folder of `node`. A file of another node counts as missing.
KeptSecret read_kept_secret(const std::string& folder, raft::NodeId node);
Status write_kept_secret(const std::string& folder, raft::NodeId node, const KeptSecret& secret);
inline std::string kept_secret_path(const std::string& folder) {
  return folder + "/secret";
}

class GeneratedSecret {
 public:
  using Note = std::vector<std::string>;
  struct Host {
    std::function<void(raft::NodeId to, Note note)> send;
    // Returns whether the secret is durable.
    std::function<bool(const KeptSecret&)> store;
    std::function<std::string()> configured;  // raft.secret
  };
  // What the leader knows.
  struct Lead {
    raft::Term term;
    std::vector<raft::NodeId> others;  // all other members
    FeatureLevel level;
  };

  GeneratedSecret(KeptSecret kept, Host host)
      : kept_(std::move(kept)), host_(std::move(host)), offered_in_(kept_.confirmed_in) {}

  static bool carries(const Note& note);
  // Call this regularly, and for each new link. `lead` is empty unless this node leads.
  void look(std::optional<Lead> lead);
  // The link to `peer` is new, so an answer may have been lost.
  void linked(raft::NodeId peer);
  // `term` is this node's.
  void heard(raft::NodeId from, const Note& note, raft::Term term);

 private:
  // The content of a note.
  struct Said {
    raft::Term term;
    std::string fingerprint;
    bool is_agreed = false;
    std::string secret;
  };

  Note note_of(const char* name, raft::Term term, bool with_secret) const;
  bool keep(KeptSecret secret);
  void offer();
  void take_offer(raft::NodeId from, const Said& offer);
  void take_answer(raft::NodeId from, const Said& answer);

  KeptSecret kept_;
  const Host host_;
  std::optional<Lead> lead_;
  std::map<raft::NodeId, Said> answers_;  // in the term of `lead_`
  raft::NodeId offered_by_;
  raft::Term offered_in_;
};

}  // namespace kvorum::server
