#include "frontend/dns/updates/updater.h"

#include <algorithm>
#include <utility>

#include "base/glob.h"
#include "base/parse_number.h"
#include "frontend/dns/consul/consul_names.h"
#include "frontend/dns/knot.h"

namespace kvorum::dns {

namespace {

constexpr size_t kWaitingUpdatesMax = 1024;
constexpr size_t kWaitingUpdateBytesMax = 16 << 20;
constexpr size_t kRunningUpdatesMax = 32;
constexpr size_t kRunningNamesMax = 256;  // one update may exceed it
// Otherwise, replays of one captured message could fill the queue.
constexpr int kWaitingCopiesMax = 8;
constexpr size_t kSearchBytesMax = 32 << 20;
// Less than the time after which a TCP connection counts as idle.
constexpr std::chrono::seconds kUpdatePatience{9};
constexpr std::chrono::milliseconds kUpdatePause{50};
constexpr unsigned kAttemptsWithoutPause = 32;

//   key   = "_dns_updates/" hex(the start of the signature)
//   value = "changed" | response code
constexpr std::string_view kReceiptPrefix = "_dns_updates/";
constexpr const char* kReceiptOfChange = "changed";
constexpr size_t kReceiptSignatureBytes = 16;
constexpr int kReceiptMarginSeconds = 60;  // for differences between the nodes' clocks

size_t weight_of_update(const Update& update) {
  size_t bytes = 0;
  for (const auto* lines : {&update.prerequisites, &update.changes}) {
    for (const auto& line : *lines) bytes += sizeof line + 2 * line.owner.size() + line.data.size();
  }
  return bytes;
}

// An empty key stands for the instances.
std::set<std::string_view> keys_served_at(const NameTree& tree, std::string_view name) {
  std::set<std::string_view> keys;
  const NameNode* node = tree.find(name);
  if (node == nullptr) return keys;
  for (const auto& [type, set] : node->sets) {
    for (const auto& [data, sources] : set.members) {
      sources.any_of([&keys](const Source* source) {
        keys.insert(source->is_instance() ? std::string_view() : *source->key);
        return false;
      });
    }
  }
  return keys;
}

std::optional<Refusal> check_update_zone(const Settings& settings, const NameTree& tree,
                                         const Update& update) {
  const NameNode* apex = tree.find(update.zone);
  if (apex == nullptr || !apex->is_apex()) {
    return Refusal{KNOT_RCODE_NOTAUTH,
                   name_text(update.zone) + " is not a zone; add it to dns.zones"};
  }
  for (const Update::Line& line : update.changes) {
    const bool of_parent = line.type == KNOT_RRTYPE_DS && line.owner != update.zone;
    if (tree.closest(of_parent ? parent_of(line.owner) : line.owner).apex() == apex) continue;
    return Refusal{KNOT_RCODE_NOTZONE, name_text(line.owner) + " belongs to a zone further down"};
  }
  for (const std::string& name : update.names) {
    if (!is_at_or_below(name, settings.domain)) continue;
    if (keys_served_at(tree, name).contains("")) {
      return Refusal{KNOT_RCODE_REFUSED, name_text(name) + " belongs to the service registry"};
    }
  }
  return std::nullopt;
}

}  // namespace

Updater::Updater(net::EventLoop& loop, const Settings& settings, Backend& backend,
                 LiveCatalog& live)
    : loop_(loop),
      settings_(settings),
      live_(live),
      access_(backend.own_access("dns-updates")),
      link_(std::in_place, loop, access_),
      timer_(loop, [this] { advance(); }) {
  live.on_progress([this] { wake(); });
}

bool Updater::submit(Update update, Done done) {
  std::string receipt_key(kReceiptPrefix);
  receipt_key += hex_label(update.signature.substr(0, kReceiptSignatureBytes));
  if (jobs_.size() >= kWaitingUpdatesMax || waiting_bytes_ >= kWaitingUpdateBytesMax ||
      std::ranges::count(jobs_, receipt_key, &Job::receipt_key) >= kWaitingCopiesMax) {
    return false;
  }
  waiting_bytes_ += weight_of_update(update);
  Job& job = jobs_.emplace_back();
  job.update = std::move(update);
  job.done = std::move(done);
  job.receipt_key = std::move(receipt_key);
  job.deadline = loop_.now() + kUpdatePatience;
  wake();
  return true;
}

void Updater::wake() {
  if (!jobs_.empty() && !timer_.armed()) timer_.once({});
}

void Updater::advance() {
  const Monotonic now = loop_.now();
  const auto hangs = [now](const Job& job) { return job.attempt && now >= job.deadline; };
  if (std::ranges::any_of(jobs_, hangs)) {
    link_.emplace(loop_, access_);
    for (Job& job : jobs_) job.attempt.reset();
  }
  std::list<Job> finished;
  for (auto next = jobs_.begin(); next != jobs_.end();) {
    const auto job = next++;
    if (job->attempt && job->attempt->calls == 0) {
      const bool is_over = job->code || job->attempt->failed || job->attempt->submitted;
      if (!is_over && live_.catalog() != nullptr) commit(*job, live_.catalog()->tree());
      if (job->attempt->calls == 0) job->attempt.reset();
    }
    const bool is_visible = job->code && live_.revision() >= job->revision;
    if (!job->attempt && (is_visible || now >= job->deadline)) {
      finished.splice(finished.end(), jobs_, job);
    }
  }
  start_jobs();
  for (Job& job : finished) {
    waiting_bytes_ -= weight_of_update(job.update);
    if (!job.code && job.why.empty()) job.why = "it has timed out, and may still take effect";
    job.done(job.code.value_or(KNOT_RCODE_SERVFAIL), job.why);
  }
}

void Updater::start_jobs() {
  if (live_.catalog() == nullptr) return;
  std::set<std::string_view> claimed;
  size_t running = 0;
  for (Job& job : jobs_) {
    if (running >= kRunningUpdatesMax || claimed.size() >= kRunningNamesMax) return;
    if (job.code) continue;
    bool is_free = !job.attempt && loop_.now() >= job.not_before;
    for (const std::string& name : job.update.names) is_free &= claimed.insert(name).second;
    if (is_free) read(job, live_.catalog()->tree());
    if (job.attempt) ++running;
  }
}

void Updater::read(Job& job, const NameTree& tree) {
  job.attempt.emplace(settings_, lines_).transaction.push_back({"MULTI"});
  if (++job.attempts > kAttemptsWithoutPause) job.not_before = loop_.now() + kUpdatePause;
  // If the user lacked MULTI, the writes behind it would run without their conditions.
  call(job, {client::Request{"MULTI"}, client::Request{"EXEC"}},
       [](const resp::Value&) { return ok(); });
  read_receipt(job);
  const std::string& prefix = settings_.options.record_prefix;
  for (const std::string& name : job.update.names) {
    for (const KeySearch& wanted : KeySearch::of_name(prefix, name)) search(job, wanted);
    // Only the catalog knows keys that escape other characters of the name than we do.
    for (const std::string_view key : keys_served_at(tree, name)) {
      if (!key.empty()) {
        search(job, {std::string(key.substr(0, key.rfind('/') + 1))});
      }
    }
  }
}

void Updater::search(Job& job, const KeySearch& wanted) {
  if (job.code || (!wanted.rest && !job.attempt->stems.insert(wanted.stem).second)) return;
  job.attempt->search_bytes += sizeof wanted + 2 * wanted.stem.size();
  if (job.attempt->search_bytes > kSearchBytesMax) {
    job.code = KNOT_RCODE_REFUSED;
    job.why = "it has too many long names; split it";
    return;
  }
  call(job, {wanted.request()}, [this, &job, wanted](const resp::Value& reply) -> Status {
    const Result<client::Page> page = client::Page::parse(reply);
    if (!page) return tl::unexpected(page.error());
    const std::vector<KeySearch> branches = wanted.branches(*page);
    for (const KeySearch& branch : branches) search(job, branch);
    if (!branches.empty()) return ok();
    job.attempt->transaction.push_back(wanted.condition(*page));
    for (const client::Entry& entry : page->entries) {
      job.revision = std::max(job.revision, client::revision_of(entry.id));
      if (Status added = job.attempt->values.add(entry); !added) return added;
    }
    return ok();
  });
}

void Updater::read_receipt(Job& job) {
  call(job, {client::fetch(job.receipt_key)}, [&job](const resp::Value& reply) -> Status {
    const Result<client::Page> page = client::Page::parse(reply);
    if (!page) return tl::unexpected(page.error());
    if (page->entries.empty()) return ok();
    const client::Entry& receipt = page->entries.front();
    const bool changed = receipt.value.text == kReceiptOfChange;
    const auto code = parse_number<uint16_t>(changed ? "0" : receipt.value.text);
    if (!code || *code > KNOT_RCODE_NOTZONE) return fail("{} is not a receipt", job.receipt_key);
    if (changed) job.revision = client::revision_of(receipt.id);
    job.code = code;
    job.why.clear();
    return ok();
  });
}

// A prerequisite that fails is committed too: the reads may have seen different states, and a
// replay must not succeed later.
void Updater::commit(Job& job, const NameTree& tree) {
  if (const std::optional<Refusal> refusal = check_update_zone(settings_, tree, job.update)) {
    job.code = refusal->code;
    job.why = refusal->why;
    return;
  }
  UpdatedNames records = job.attempt->values.records();
  const uint16_t code = job.update.apply(settings_, records);
  const auto writes = job.attempt->values.commands_for(std::move(records));
  if (!writes) {
    job.code = KNOT_RCODE_REFUSED;
    job.why = writes.error().message;
    return;
  }
  std::vector<client::Request> requests = std::move(job.attempt->transaction);
  requests.push_back({"CHECKALL", literal_pattern(job.receipt_key), "0", "0-0"});
  requests.insert(requests.end(), writes->begin(), writes->end());
  requests.push_back({"SET", job.receipt_key,
                      writes->empty() ? std::to_string(code) : kReceiptOfChange, "EX",
                      std::to_string(2 * job.update.fudge_s + kReceiptMarginSeconds)});
  requests.push_back({"EXEC"});
  job.attempt->submitted = true;
  call(job, std::move(requests), [&job](const resp::Value& reply) {
    if (reply.is_null()) job.why = "other clients keep changing its keys";
    for (const resp::Value& result : reply.elements) {
      if (!result.is_error()) continue;
      job.code = KNOT_RCODE_SERVFAIL;
      job.why = "one of its commands has failed: " + result.text;
    }
    return ok();
  });
  read_receipt(job);
}

// The receipt makes it safe to start over after any error, even if the outcome is unknown.
void Updater::call(Job& job, std::vector<client::Request> requests,
                   std::function<Status(const resp::Value&)> on_reply) {
  ++job.attempt->calls;
  link_->call(std::move(requests),
              [this, &job, then = std::move(on_reply)](const client::LoginLink::Outcome& outcome) {
                if (--job.attempt->calls == 0) wake();
                if (job.code || job.attempt->failed) return;
                if (!outcome) {
                  const client::Error& error = outcome.error();
                  job.attempt->failed = true;
                  job.not_before = loop_.now() + kUpdatePause;
                  job.why =
                      (error.lacks_access() ? "dns.user lacks a permission: " : "") + error.message;
                  if (!error.is_temporary() && error.is_reply()) job.code = KNOT_RCODE_SERVFAIL;
                } else if (const Status handled = then(**outcome); !handled) {
                  job.code = KNOT_RCODE_REFUSED;
                  job.why = handled.error().message;
                }
              });
}

}  // namespace kvorum::dns
