#include "frontend/dns/serial_steps.h"

#include "frontend/dns/knot.h"

namespace kvorum::dns {

namespace {

// Every recovery, also by older versions, leads to a revision at least this high.
constexpr uint64_t kRecoveredRevisionMin = uint64_t{1} << 42;
constexpr std::chrono::seconds kAskAfter{1};
constexpr std::chrono::seconds kAskSilentAfter{5};
constexpr unsigned kQuestionsBeforeWarning = 4;

}  // namespace

void SerialSteps::zone_changed(const NameTree& tree, const Recipient& recipient, Monotonic now) {
  const NameNode* apex = tree.find(recipient.first);
  const bool has_moved_here = apex != nullptr && NameTree::stored_serial(*apex) != 0;
  if (!has_moved_here && tree.revision() < kRecoveredRevisionMin) return;
  inquiries_.try_emplace(recipient, Inquiry{now + kAskAfter});
}

std::vector<Recipient> SerialSteps::advance(const NameTree& tree, Monotonic now, const Send& send) {
  std::vector<Recipient> changed;
  for (auto at = inquiries_.begin(); at != inquiries_.end();) {
    auto& [recipient, inquiry] = *at;
    const NameNode* apex = tree.find(recipient.first);
    const bool stepping = inquiry.step.has_value();
    if (apex == nullptr || !apex->is_apex() || !judge(tree, recipient, inquiry)) {
      if (stepping) changed.push_back(recipient);
      at = inquiries_.erase(at);
      continue;
    }
    if (!stepping && inquiry.step) changed.push_back(recipient);
    if (inquiry.due <= now) {
      inquiry.due = now + (inquiry.serial ? kAskAfter : kAskSilentAfter);
      if (++inquiry.questions == kQuestionsBeforeWarning && !inquiry.serial) {
        backend_.warn(fmt::format(
            "the DNS secondary {} does not tell its serial of {}; if that is ahead of {}, let it "
            "answer this node's queries, or force a transfer there",
            settings_.secondaries[recipient.second].text(), name_text(apex->name), tree.serial()));
      }
      inquiry.id = ++last_id_;
      message_.begin_soa_query(recipient.first, inquiry.id);
      send(settings_.secondaries[recipient.second], message_.finish(KNOT_RCODE_NOERROR));
    }
    ++at;
  }
  return changed;
}

bool SerialSteps::judge(const NameTree& tree, const Recipient& recipient, Inquiry& inquiry) {
  if (!inquiry.serial) return true;
  const uint32_t theirs = *inquiry.serial;
  if (theirs == tree.serial() || is_newer(tree.serial(), theirs)) return false;
  // It may have its serial from a member that is ahead of this one.
  const std::optional<uint64_t> newest = backend_.revision_after(inquiry.seen_at);
  if (!newest) return true;
  const bool is_imported = theirs == NameTree::stored_serial(*tree.find(recipient.first));
  if (!is_imported && theirs - tree.serial() <= *newest - tree.revision()) return false;
  if (!inquiry.step) {
    backend_.warn(
        fmt::format("the DNS secondary {} has the serial {} from before a recovery or an import: "
                    "leading it to {}",
                    settings_.secondaries[recipient.second].text(), theirs, tree.serial()));
  }
  inquiry.step = theirs + (tree.serial() - theirs) / 2;
  return true;
}

void SerialSteps::receive(const net::SocketAddress& peer, const Query& reply, Monotonic now) {
  const std::optional<uint32_t> serial = reply.answered_serial();
  for (size_t i = 0; serial && i < settings_.secondaries.size(); ++i) {
    const auto found = inquiries_.find({std::string(reply.name()), i});
    if (found == inquiries_.end() || ip_of(peer) != ip_of(settings_.secondaries[i])) continue;
    Inquiry& inquiry = found->second;
    if (inquiry.id != knot_wire_get_id(reply.packet()->wire) || inquiry.serial == serial) continue;
    inquiry.serial = serial;
    inquiry.seen_at = now;
    inquiry.due = now + kAskAfter;
  }
}

std::optional<uint32_t> SerialSteps::step_for(std::string_view zone,
                                              const net::SocketAddress& peer) const {
  for (size_t i = 0; !inquiries_.empty() && i < settings_.secondaries.size(); ++i) {
    if (ip_of(peer) != ip_of(settings_.secondaries[i])) continue;
    const auto found = inquiries_.find({std::string(zone), i});
    if (found != inquiries_.end() && found->second.step) return found->second.step;
  }
  return std::nullopt;
}

}  // namespace kvorum::dns
