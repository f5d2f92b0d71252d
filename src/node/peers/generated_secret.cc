#include "node/peers/generated_secret.h"

#include <algorithm>

#include "base/checked_lines.h"
#include "base/logger.h"
#include "base/parse_number.h"
#include "base/replace_file.h"
#include "config/read_file.h"
#include "peer/proof.h"
#include "raft/configuration.h"

namespace kvorum::server {

namespace {

constexpr const char* kSecretOffer = "secret?";
constexpr const char* kSecretAnswer = "secret";
constexpr size_t kSecretNoteWords = 4;
constexpr size_t kSecretDigits = 64;

std::string fingerprint_of(const std::string& secret) {
  return secret.empty() ? "-" : peer::Proof(secret, {"generated"}).of({"fingerprint"});
}

bool looks_generated(const std::string& secret) {
  return secret.size() == kSecretDigits &&
         secret.find_first_not_of("0123456789abcdef") == std::string::npos;
}

}  // namespace

KeptSecret read_kept_secret(const std::string& folder, raft::NodeId node) {
  const Result<std::string> text = config::read_file(kept_secret_path(folder));
  if (!text) return {};
  const std::optional<std::string_view> lines = without_checksum(*text);
  if (!lines) {
    log_warning("{} is damaged. If the other members refuse this node, give it raft.secret",
                kept_secret_path(folder));
    return {.text = {}, .is_damaged = true};
  }
  NamedValues values = named_values(*lines);
  if (values["node"] != fmt::format("{}", node)) return {};
  return {values["secret"], values["agreed"] == "1",
          raft::Term(parse_number<uint64_t>(values["term"]).value_or(0))};
}

Status write_kept_secret(const std::string& folder, raft::NodeId node, const KeptSecret& secret) {
  return replace_file(
      kept_secret_path(folder),
      with_checksum(fmt::format("node {}\nsecret {}\nagreed {}\nterm {}\n", node, secret.text,
                                secret.is_agreed ? 1 : 0, secret.confirmed_in)));
}

bool GeneratedSecret::carries(const Note& note) {
  return note.size() >= kSecretNoteWords && (note[0] == kSecretOffer || note[0] == kSecretAnswer);
}

GeneratedSecret::Note GeneratedSecret::note_of(const char* name, raft::Term term,
                                               bool with_secret) const {
  Note note{name, fmt::format("{}", term), fingerprint_of(kept_.text), kept_.is_agreed ? "1" : "0"};
  if (with_secret) note.push_back(kept_.text);
  return note;
}

bool GeneratedSecret::keep(KeptSecret secret) {
  if (secret.is_agreed) secret.confirmed_in = {};
  if (secret != kept_ && !host_.store(secret)) return false;
  kept_ = std::move(secret);
  return true;
}

void GeneratedSecret::look(std::optional<Lead> lead) {
  if (!lead || !lead_ || lead->term != lead_->term) answers_.clear();
  lead_ = std::move(lead);
  offer();
}

// If all members have stored the secret in one term, every later leader offers the same one.
void GeneratedSecret::offer() {
  const std::string configured = host_.configured();
  if (!lead_ || lead_->term < offered_in_) return;
  if (!configured.empty() && configured != kept_.text) return;
  KeptSecret next = kept_;
  next.is_damaged = false;
  if (next.text.empty()) next.text = peer::random_nonce();
  const std::string fingerprint = fingerprint_of(next.text);
  const auto has_it = [&](raft::NodeId member) {
    return answers_.contains(member) && answers_[member].fingerprint == fingerprint;
  };
  // Until that level, a member may go back to a version that knows no such secret.
  next.is_agreed |=
      lead_->level.has_generated_secret() && std::ranges::all_of(lead_->others, has_it);
  if (!keep(next)) return;
  for (const raft::NodeId member : lead_->others) {
    if (has_it(member) && (answers_[member].is_agreed || !kept_.is_agreed)) continue;
    host_.send(member, note_of(kSecretOffer, lead_->term, false));
  }
}

void GeneratedSecret::linked(raft::NodeId peer) {
  answers_.erase(peer);
  const bool is_confirmed = kept_.is_agreed || kept_.confirmed_in == offered_in_;
  if (peer == offered_by_ && (is_confirmed || kept_.text.empty())) {
    host_.send(peer, note_of(kSecretAnswer, offered_in_, false));
  }
}

void GeneratedSecret::heard(raft::NodeId from, const Note& note, raft::Term term) {
  const Said said{raft::Term(parse_number<uint64_t>(note[1]).value_or(0)), note[2], note[3] == "1",
                  note.size() > kSecretNoteWords ? note[kSecretNoteWords] : ""};
  if (!said.secret.empty() && !looks_generated(said.secret)) return;
  if (note[0] == kSecretOffer) {
    if (said.term >= std::max(term, offered_in_)) take_offer(from, said);
  } else if (lead_ && said.term == lead_->term && raft::contains(lead_->others, from)) {
    take_answer(from, said);
  }
}

void GeneratedSecret::take_offer(raft::NodeId from, const Said& offer) {
  offered_by_ = from;
  offered_in_ = offer.term;
  const bool is_same = offer.fingerprint == fingerprint_of(kept_.text);
  // The leader was elected before it got the secret, or has lost its file.
  const bool knows_better = !is_same && kept_.is_agreed && !offer.is_agreed;
  if (is_same && !kept_.text.empty()) {
    if (!keep({kept_.text, kept_.is_agreed || offer.is_agreed, offer.term})) return;
  } else if (!knows_better) {
    const std::string secret = offer.secret.empty() ? host_.configured() : offer.secret;
    const bool fits = looks_generated(secret) && fingerprint_of(secret) == offer.fingerprint;
    // An answer would bring the next offer at once.
    if (fits ? !keep({secret, offer.is_agreed, offer.term}) : !offer.secret.empty()) return;
  }
  host_.send(from, note_of(kSecretAnswer, offer.term, knows_better));
}

void GeneratedSecret::take_answer(raft::NodeId from, const Said& answer) {
  if (kept_.text.empty()) return;
  if (!answer.secret.empty() && !kept_.is_agreed && !keep({answer.secret, true})) return;
  answers_[from] = answer;
  if (answer.fingerprint != fingerprint_of(kept_.text)) {
    return host_.send(from, note_of(kSecretOffer, lead_->term, true));
  }
  if (!kept_.is_agreed && answers_.size() >= lead_->others.size()) offer();
}

}  // namespace kvorum::server
