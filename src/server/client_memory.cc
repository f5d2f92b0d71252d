#include "server/client_memory.h"

#include <algorithm>
#include <memory>
#include <numeric>
#include <utility>

namespace kvorum::server {

namespace {

// A share is reported when it has changed by this much.
constexpr size_t kReportEach = 256 << 10;

// Many unauthenticated clients that hold little are closed before one client with a large command.
constexpr unsigned kWeightBits = 10;

size_t weight(const Holder& holder) {
  if (holder.kind == Holder::Kind::kStranger) return holder.bytes << kWeightBits;
  return holder.kind == Holder::Kind::kProtected ? holder.bytes >> kWeightBits : holder.bytes;
}

}  // namespace

void refuse_if_too_long(resp::ReplyWriter& reply, size_t begin) {
  if (!reply.incomplete()) return;
  std::string& out = reply.buffer();
  out.resize(std::min(begin, out.size()));
  reply.error(kReplyTooLong);
  if (out.capacity() / 4 > out.size()) out.shrink_to_fit();
}

std::vector<Holder> choose_holders(std::vector<Holder> holders, size_t bytes_max) {
  size_t held =
      std::accumulate(holders.begin(), holders.end(), size_t{0},
                      [](size_t bytes, const Holder& holder) { return bytes + holder.bytes; });
  if (held <= bytes_max) return {};
  std::ranges::sort(holders, std::ranges::greater(), weight);
  const size_t target = bytes_max - bytes_max / 8;
  auto end = holders.begin();
  for (; end != holders.end() && held > target; ++end) held -= end->bytes;
  holders.erase(end, holders.end());
  return holders;
}

void ClientMemory::report(Share& share, size_t held, size_t bytes_max) {
  const size_t before = share.reported_.load(std::memory_order_relaxed);
  const size_t change = std::max(held, before) - std::min(held, before);
  if (change == 0 || (change < kReportEach && held > 0)) return;
  share.reported_.store(held, std::memory_order_relaxed);
  if (bytes_.fetch_add(held - before) + held - before <= bytes_max) return;
  if (alarms_.fetch_add(1) == 0) return relieve(share, bytes_max);
  // The relief in progress may be waiting for a thread that hangs.
  if (held <= bytes_max) return;
  for (const Holder& holder : choose_holders(share.holders(), bytes_max)) share.close(holder);
}

struct ClientMemory::Relief {
  std::vector<Share*> shares;
  std::vector<std::vector<Holder>> answers;
  std::atomic<size_t> missing{0};
  size_t bytes_max = 0;
};

void ClientMemory::relieve(Share& asker, size_t bytes_max) {
  const auto relief = std::make_shared<Relief>();
  relief->shares.push_back(&asker);
  for (Share* share : shares_) {
    if (share != &asker && share->reported_.load() > 0) relief->shares.push_back(share);
  }
  relief->answers.resize(relief->shares.size());
  relief->missing = relief->shares.size();
  relief->bytes_max = bytes_max;
  for (size_t number = 1; number < relief->shares.size(); ++number) {
    relief->shares[number]->post([this, relief, number] { answer(*relief, number); });
  }
  answer(*relief, 0);
}

// The share that answers last chooses.
void ClientMemory::answer(Relief& relief, size_t number) {
  Share& here = *relief.shares[number];
  relief.answers[number] = here.holders();
  for (Holder& holder : relief.answers[number]) holder.share = number;
  if (relief.missing.fetch_sub(1) > 1) return;
  std::vector<Holder> all;
  for (const auto& holders : relief.answers) all.insert(all.end(), holders.begin(), holders.end());
  const size_t bytes_max = relief.bytes_max;
  for (const Holder& holder : choose_holders(std::move(all), bytes_max)) {
    Share& its = *relief.shares[holder.share];
    if (&its == &here) {
      its.close(holder);
    } else {
      its.post([&its, holder] { its.close(holder); });
    }
  }
  // A share may have grown after it had answered.
  if (alarms_.exchange(0) == 1) return;
  here.post([this, &here, bytes_max] {
    if (bytes_.load() > bytes_max && alarms_.fetch_add(1) == 0) relieve(here, bytes_max);
  });
}

}  // namespace kvorum::server
