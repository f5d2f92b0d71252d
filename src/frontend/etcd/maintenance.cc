#include "frontend/etcd/maintenance.h"

#include <algorithm>
#include <vector>

#include "grpc/protobuf.h"

namespace kvorum::etcd {

namespace {

std::vector<AlarmRequest::Type> alarms_of(const Backend::Health& health) {
  std::vector<AlarmRequest::Type> alarms;
  if (health.lacks_space) alarms.push_back(AlarmRequest::Type::kNoSpace);
  if (health.is_damaged) alarms.push_back(AlarmRequest::Type::kCorrupt);
  return alarms;
}

}  // namespace

std::string status_fields(const Header& own, const Backend::Health& health,
                          const Summary& summary) {
  namespace tag = field::status;
  // Tools divide by it.
  const auto bytes = static_cast<int64_t>(std::max<uint64_t>(summary.bytes, 1));
  std::string out;
  grpc::MessageWriter fields(out);
  fields.bytes(tag::kVersion, kApiVersion)
      .number(tag::kDbSize, bytes)
      .number(tag::kLeader, static_cast<int64_t>(health.leader))
      .number(tag::kRaftIndex, static_cast<int64_t>(health.commit_index))
      .number(tag::kRaftTerm, static_cast<int64_t>(own.raft_term))
      .number(tag::kRaftAppliedIndex, static_cast<int64_t>(health.applied_index));
  if (health.leader == 0) fields.bytes(tag::kErrors, status_of(Fault::kNoLeader).message);
  for (const AlarmRequest::Type alarm : alarms_of(health)) {
    fields.bytes(tag::kErrors,
                 fmt::format("memberID:{} alarm:{} ", own.member_id,
                             alarm == AlarmRequest::Type::kNoSpace ? "NOSPACE" : "CORRUPT"));
  }
  fields.number(tag::kDbSizeInUse, bytes).flag(tag::kIsLearner, health.is_learner);
  return out;
}

std::string alarm_fields(const Header& own, const Backend::Health& health,
                         AlarmRequest::Type wanted) {
  namespace tag = field::alarm;
  std::string out;
  for (const AlarmRequest::Type alarm : alarms_of(health)) {
    if (wanted != AlarmRequest::Type::kAny && wanted != alarm) continue;
    std::string entry;
    grpc::MessageWriter(entry)
        .number(tag::kMemberOfAlarm, static_cast<int64_t>(own.member_id))
        .number(tag::kTypeOfAlarm, static_cast<int64_t>(alarm));
    grpc::MessageWriter(out).nested(tag::kAlarms, entry);
  }
  return out;
}

}  // namespace kvorum::etcd
