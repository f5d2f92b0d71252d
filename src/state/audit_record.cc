#include "state/audit_record.h"

#include <utility>

#include "base/bytes.h"

namespace kvorum::command {

std::string Author::encode() const {
  std::string bytes;
  ByteWriter writer(bytes);
  for (const std::string_view field : {user, address, name}) writer.string(field);
  return bytes;
}

Author Author::decode(std::string_view bytes) {
  ByteReader reader(bytes);
  const Author author{reader.string(), reader.string(), reader.string()};
  return reader.ok() ? author : Author();
}

void AuditRecords::add(AuditRecord record) {
  uint64_t bytes = sizeof(record) + record.target.size() + record.detail.size();
  if (kept_.empty() || kept_.back().cause != record.cause) {
    bytes += sizeof(AuditCause) + record.cause->author.size();
  }
  const bool of_data = record.type == AuditRecord::Type::kEtcdKey ||
                       record.type == AuditRecord::Type::kKey ||
                       record.type == AuditRecord::Type::kDatabase;
  if (bytes_ + bytes > bytes_max_ + (of_data ? 0 : bytes_max_ / 4)) {
    ++dropped_;
    return;
  }
  bytes_ += bytes;
  kept_.push_back(std::move(record));
}

void AuditRecords::add(AuditRecords more) {
  for (AuditRecord& record : more.kept_) add(std::move(record));
  dropped_ += more.dropped_;
}

AuditRecords AuditRecords::take() {
  return std::exchange(*this, AuditRecords(bytes_max_));
}

}  // namespace kvorum::command
