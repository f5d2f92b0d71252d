#include "replica/backup_writer.h"

#include "base/logger.h"

namespace kvorum::replica {

BackupWriter::BackupWriter(storage::Store& store, const Clock& clock, NodeState& state,
                           std::string cluster, Waker& waker)
    : store_(store),
      clock_(clock),
      state_(state),
      cluster_(std::move(cluster)),
      mailbox_(kUnboundedMailbox, waker) {}

bool BackupWriter::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  for (const Order& order : inbox_) {
    const auto step = [this] { state_.backup_steps.fetch_add(1, std::memory_order_relaxed); };
    const auto may_go_on = [&, used = state_.disk_used_bytes.load()]() -> Status {
      step();
      if (!state_.exhausts_disk(used)) return state_.spare_room->check(order.backup.folder, 0);
      return fail("the backup takes so long that its checkpoint could fill this node's disk");
    };
    const Status fits = state_.spare_room->check(order.backup.folder, store_.stats().file_bytes);
    const Status written = fits.and_then([&] {
      return write_backup(store_, order.backup, cluster_, clock_.wall_ms(),
                          {may_go_on, step, [this] { state_.scrub.request(); }});
    });
    if (written) {
      log_info("wrote a backup of this node to {}", order.backup.folder);
    } else {
      log_warning("can't write a backup to {}: {}", order.backup.folder, written.error().message);
    }
    order.done(written);
  }
  inbox_.clear();
  return true;
}

}  // namespace kvorum::replica
