// Query: one attempt to answer a request that reads the registry. It has what the routes of the
// agent share with those of the catalog and of health. No I/O but the reply.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "frontend/consul/registry/filter.h"
#include "frontend/consul/registry/renderer.h"
#include "frontend/consul/registry/topics.h"
#include "frontend/consul/replier.h"

namespace kvorum::consul::registry {

struct Question {
  Replier& replier;
  std::string_view argument;
  const Caller& caller;
  const Topics& topics;
  const Filter& filter;
};

struct QueryRow {
  std::string_view path;
  void (*answer)(const Question&);
  std::optional<Shape> shape;  // if it takes ?filter
  std::string_view argument{};
};

std::span<const QueryRow> agent_query_rows();
// With those of health.
std::span<const QueryRow> catalog_query_rows();

class Query {
 public:
  explicit Query(const Question& question)
      : replier_(question.replier),
        argument_(question.argument),
        caller_(question.caller),
        topics_(question.topics),
        filter_(question.filter) {}

 protected:
  // Appends an element of a list, or a member of an object, if the filter accepts it.
  void add(FunctionRef<void()> render, std::optional<std::string_view> name = std::nullopt);
  void finish(std::string_view end, int status = 200);
  void visit_visible_checks(const Node& node, VisitCheck visit) const;
  // The checks of the common node say nothing about what Redis clients have written.
  const Record* node_record_of(const Record& instance) {
    return instance.is_registered ? render_.node_of(instance).record : nullptr;
  }
  // An object has each id once, so it shows this record in place of `listed`.
  const Record& meant(const Node& node, RecordsById Node::*list, std::string_view id,
                      const Record& listed) const;

  Replier& replier_;
  const std::string_view argument_;
  const Caller& caller_;
  const Topics& topics_;
  const Filter& filter_;
  const client::Registry& registry_ = caller_.registry;
  Renderer render_{caller_};
  std::string& out_ = render_.out;
  net::ReplyBody body_{replier_.memory()};  // what precedes `out_`

 private:
  std::set<std::string> names_;  // of the members so far
};

}  // namespace kvorum::consul::registry
