// Interpreter: compiles programs and calls their functions. Each call begins with the image that
// was taken after compiling, so it does not depend on anything that ran before. That makes an
// interpreter a mere cache, and each thread has one.
#pragma once

#include <cstdint>
#include <list>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/result.h"
#include "command/spec.h"
#include "script/heap.h"
#include "script/host.h"
#include "script/meter.h"
#include "script/program.h"

namespace kvorum::script {

class Interpreter {
 public:
  static Interpreter& of_this_thread();

  // `digest` is that of the source. Programs are valid until the next call of compile().
  const Program* find(const CostModel& cost_model, ProgramKind kind, std::string_view digest,
                      std::string_view source);
  // Does nothing if find() would succeed. The error is a reply.
  Result<const Program*> compile(const CostModel& cost_model, ProgramKind kind,
                                 std::string_view digest, std::string_view source);
  // Like compile(), but does not keep the program: its calls may all be on other threads.
  Status check(const CostModel& cost_model, ProgramKind kind, std::string_view digest,
               std::string_view source);

  struct Call {
    const Program& program;
    const Function& function;
    std::string_view name;  // for errors
    command::Args keys;     // qualified
    command::Args arguments;
  };
  struct Limits {
    uint64_t steps = 0;
    uint64_t bytes = 0;
    bool may_starve = false;  // see Heap::restore
  };
  struct Outcome {
    Stop stop = Stop::kNone;  // otherwise the reply is missing or incomplete
    uint64_t steps = 0;
    uint64_t reply_bytes = 0;  // an estimate that is the same on every node
  };
  Outcome run(const Call& call, const Limits& limits, Host& host, resp::ReplyWriter& reply);

 private:
  struct Cached {
    std::string digest;
    std::string source;
    Program program;

    size_t bytes() const;
  };

  Interpreter();
  ~Interpreter();
  Result<Program> build(const CostModel& cost_model, ProgramKind kind, std::string_view source);
  void open(const CostModel& cost_model);
  void forget(std::list<Cached>::iterator cached);
  void push_call(const Call& call);

  Heap heap_;
  lua_State* lua_ = nullptr;  // the same in all images
  Image first_image_;
  // That of a short script, which resembles the others more: a collection marks every object.
  Image typical_image_;
  const CostModel* first_cost_model_ = nullptr;  // that of first_image_
  std::list<Cached> programs_;                   // the most recently used one first
  std::unordered_map<std::string_view, std::list<Cached>::iterator> by_digest_;
  size_t cached_bytes_ = 0;
};

}  // namespace kvorum::script
