#include "tests/command/etcd_fixture.h"

#include "base/check.h"

namespace kvorum::command::testing {

Result<std::string> run_etcd(CommandRunner& run, std::string_view command, std::string argument) {
  const std::string reply = run.raw({std::string(command), std::move(argument)});
  if (reply.starts_with('-')) return fail("{}", reply.substr(1, reply.size() - 3));
  const size_t begin = reply.find('\n') + 1;
  return reply.substr(begin, reply.size() - begin - 2);
}

std::string whole_body(CommandRunner& run, const etcd::Body& body) {
  std::string whole;
  size_t offset = 0;
  for (const etcd::Body::Run& each : body.runs()) {
    whole.append(body.literal(), offset, each.offset - offset);
    offset = each.offset;
    for (etcd::SliceQuery query{each.tag, each.form, 0, each.ids}; !query.ids.empty();) {
      const std::string reply = run_etcd(run, etcd::kSlice, query.encode()).value();
      const etcd::Slice slice = etcd::Slice::decode(reply).value();
      whole.append(slice.fields);
      query.ids.remove_prefix(slice.id_bytes);
      query.revision_before = slice.last_revision;
    }
  }
  whole.append(body.literal(), offset);
  CHECK(whole.size() == body.size(), "a body has another size than it has announced");
  return whole;
}

}  // namespace kvorum::command::testing
