// Updater: executes dynamic updates as a client of its own node, on the DNS thread. It reads the
// keys of an update's names, and writes one transaction that runs only if they are unchanged. That
// transaction also leaves a receipt, so a message takes effect once, however often and wherever it
// arrives. Updates that share a name run in the order of their arrival.
#pragma once

#include <functional>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "client/login_link.h"
#include "frontend/dns/live_catalog.h"
#include "frontend/dns/updates/update_search.h"
#include "frontend/dns/updates/update_values.h"

namespace kvorum::dns {

class Updater {
 public:
  // `why` is empty unless the update was refused or has failed.
  using Done = std::function<void(uint16_t code, std::string_view why)>;

  Updater(net::EventLoop& loop, const Settings& settings, Backend& backend, LiveCatalog& live);

  // Calls `done` in a later turn, or returns false if too many updates are waiting.
  bool submit(Update update, Done done);
  // Call this regularly, for retries and deadlines.
  void wake();

 private:
  struct Attempt {
    Attempt(const Settings& settings, RecordLines& lines) : values(settings, lines) {}

    UpdateValues values;
    std::vector<client::Request> transaction;
    size_t calls = 0;  // their callbacks refer to the job
    size_t search_bytes = 0;
    std::set<std::string> stems;  // of the searches for values
    bool submitted = false;
    bool failed = false;
  };
  struct Job {
    Update update;
    Done done;
    std::string receipt_key;
    Monotonic deadline{0};
    Monotonic not_before{0};
    unsigned attempts = 0;
    std::optional<Attempt> attempt;
    std::optional<uint16_t> code;
    std::string why;
    uint64_t revision = 0;  // the response waits until the catalog has it
  };

  void advance();
  void start_jobs();
  void read(Job& job, const NameTree& tree);
  void search(Job& job, const KeySearch& wanted);
  void read_receipt(Job& job);
  void commit(Job& job, const NameTree& tree);
  void call(Job& job, std::vector<client::Request> requests,
            std::function<Status(const resp::Value&)> on_reply);

  net::EventLoop& loop_;
  const Settings& settings_;
  LiveCatalog& live_;
  const client::LocalAccess access_;
  RecordLines lines_;
  std::list<Job> jobs_;
  size_t waiting_bytes_ = 0;
  std::optional<client::LoginLink> link_;
  net::Timer timer_;
};

}  // namespace kvorum::dns
