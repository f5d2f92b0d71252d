//   location := ("etcd://" | "etcds://") address {"," address} ["?prefix=" bytes]
//
// curl_url refuses a list of addresses, and would end the prefix at a #.
#include "cli/import/etcd/source.h"

#include <sys/mman.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>

#include "base/split.h"
#include "cli/import/etcd/live_source.h"
#include "cli/import/etcd/snapshot.h"
#include "cli/import/etcd/versioned_target.h"
#include "net/fd.h"

namespace kvorum::import {

namespace etcd {
namespace {

class SnapshotSource final : public Source {
 public:
  SnapshotSource(std::shared_ptr<void> mapping, Snapshot snapshot, VersionedTarget* versioned)
      : mapping_(std::move(mapping)), snapshot_(std::move(snapshot)), versioned_(versioned) {}

  bool has_databases() const override { return false; }
  Status transfer(Target& target, Progress& progress, Report& report) override {
    const auto keys = make_mirror(target, versioned_, progress, report)->copy(snapshot_);
    return keys ? ok() : tl::unexpected(keys.error());
  }
  Status verify(Target& target, Progress& progress, Report& report) override {
    return make_mirror(target, versioned_, progress, report)->verify(snapshot_);
  }
  Status finish(Target& target, Progress& progress, Report& report) override {
    return make_mirror(target, versioned_, progress, report)->finish(snapshot_);
  }

 private:
  std::shared_ptr<void> mapping_;  // snapshot_ points into it
  Snapshot snapshot_;
  VersionedTarget* versioned_;
};

}  // namespace
}  // namespace etcd

Result<std::unique_ptr<Source>> open_etcd_snapshot(const net::Fd& fd, const std::string& path,
                                                   const SourceOptions& options) {
  struct stat file {};
  if (::fstat(fd.get(), &file) != 0) {
    return fail("cannot open {}: {}", path, net::errno_text(errno));
  }
  const auto invalid = [&](std::string_view why) {
    return fail("{} is not a valid etcd snapshot: {}; create one with `etcdctl snapshot save`",
                path, why);
  };
  const auto size = static_cast<size_t>(file.st_size);
  if (!S_ISREG(file.st_mode) || size == 0) return invalid("it is empty or not a regular file");
  void* data = ::mmap(nullptr, size, PROT_READ, MAP_PRIVATE, fd.get(), 0);
  if (data == MAP_FAILED) return fail("cannot read {}: {}", path, net::errno_text(errno));
  std::shared_ptr<void> mapping(data, [size](void* start) { ::munmap(start, size); });
  auto snapshot = etcd::Snapshot::parse({static_cast<const char*>(data), size}, options.prefix());
  if (!snapshot) return invalid(snapshot.error().message);
  return std::make_unique<etcd::SnapshotSource>(std::move(mapping), std::move(*snapshot),
                                                options.versioned);
}

Result<std::unique_ptr<Source>> open_etcd_source(const SourceOptions& options) {
  const std::string place = options.place();
  std::string_view url = place;
  const std::string_view scheme = url.substr(0, url.find("://"));
  if (scheme != "etcd" && scheme != "etcds") {
    return fail("cannot import from {}://; use redis://, rediss://, etcd:// or etcds://", scheme);
  }
  url.remove_prefix(std::min(scheme.size() + 3, url.size()));
  if (url.ends_with('/')) url.remove_suffix(1);
  if (url.empty() || url.find_first_of("/?") != std::string_view::npos) {
    return fail("the URL is malformed; write etcd://host:port[,host:port][?prefix=text]");
  }
  std::vector<net::Address> members;
  while (!url.empty()) {
    const auto member = net::parse_address(take_until(url, ','));
    if (!member) return tl::unexpected(member.error());
    members.push_back(*member);
  }
  etcd::Cluster cluster(etcd::Client(std::move(members), options), options.prefix());
  const auto head = cluster.head();
  if (!head) return tl::unexpected(head.error());
  if (options.versioned != nullptr) {
    const Status other = options.versioned->check_is_not(head->cluster_id);
    if (!other) return tl::unexpected(other.error());
  }
  return std::make_unique<etcd::LiveSource>(std::move(cluster), options);
}

}  // namespace kvorum::import
