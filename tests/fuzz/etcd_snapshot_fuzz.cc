// Parses the input as an etcd snapshot, after appending the checksum that an attacker would append.
// An accepted snapshot must yield sorted keys that lie inside the file, and usable TTLs.
#include <openssl/sha.h>

#include <vector>

#include "base/check.h"
#include "cli/import/etcd/snapshot.h"

namespace kvorum::import::etcd {
namespace {

void run(std::string_view file) {
  auto snapshot = Snapshot::parse(file, "");
  if (!snapshot) return;
  std::string_view previous;
  size_t bytes = 0;
  std::vector<int64_t> leases;
  const Status scanned = snapshot->scan([&](Page page) {
    for (const KeyValue& pair : page) {
      CHECK(previous < pair.key);
      CHECK(pair.value.empty() ||
            (pair.value.begin() > file.begin() && pair.value.end() < file.end()));
      previous = pair.key;
      bytes += pair.key.size() + pair.value.size();
      if (pair.lease != 0) leases.push_back(pair.lease);
    }
    return ok();
  });
  CHECK(scanned && bytes <= file.size());
  const auto found = snapshot->leases(leases);
  for (const Lease& lease : found.value()) {
    CHECK(lease.seconds_left > 0 && lease.seconds_left <= kLeaseSecondsMax);
  }
}

}  // namespace
}  // namespace kvorum::import::etcd

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::vector<uint8_t> file(data, data + size);
  file.resize(size + SHA256_DIGEST_LENGTH);
  SHA256(file.data(), size, file.data() + size);
  kvorum::import::etcd::run({reinterpret_cast<const char*>(file.data()), file.size()});
  return 0;
}
