// INCREX of Redis 8.8: an increment with bounds and a time to live.
#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "command/families.h"
#include "command/real.h"
#include "command/strings/set_options.h"
#include "command/strings/string_access.h"

namespace kvorum::command {

namespace {

struct IncrexOptions {
  std::optional<std::string_view> increment;
  std::optional<std::string_view> lower;
  std::optional<std::string_view> upper;
  bool real = false;
  bool saturate = false;
  bool only_first_deadline = false;  // ENX
  SetOptions expiry;
};

// nullopt for a syntax error. No option may be repeated.
std::optional<IncrexOptions> parse_increx_options(Args args) {
  IncrexOptions options;
  SetOptions& expiry = options.expiry;
  for (size_t i = 2; i < args.size(); ++i) {
    const std::string_view word = args[i];
    const bool has_next = i + 1 < args.size();
    if (has_next && !options.increment && (is_word(word, "byint") || is_word(word, "byfloat"))) {
      options.real = is_word(word, "byfloat");
      options.increment = args[++i];
    } else if (has_next && !options.lower && is_word(word, "lbound")) {
      options.lower = args[++i];
    } else if (has_next && !options.upper && is_word(word, "ubound")) {
      options.upper = args[++i];
    } else if (has_next && !expiry.has_time && parse_time_option(word, expiry)) {
      expiry.time = args[++i];
    } else if (!options.saturate && is_word(word, "saturate")) {
      options.saturate = true;
    } else if (!options.only_first_deadline && is_word(word, "enx")) {
      options.only_first_deadline = true;
    } else if (!expiry.persist && is_word(word, "persist")) {
      expiry.persist = true;
    } else {
      return std::nullopt;
    }
  }
  if (expiry.persist && (expiry.has_time || options.only_first_deadline)) return std::nullopt;
  return options;
}

// The two kinds of numbers. A sum or difference that overflows is nullopt.
struct IntegerArithmetic {
  using Number = int64_t;
  static constexpr Number kLowest = std::numeric_limits<Number>::min();
  static constexpr Number kHighest = std::numeric_limits<Number>::max();
  static constexpr EventKind kEvent = events::kIncrBy;
  static constexpr std::string_view kInvalid = "not an integer or out of range";
  static constexpr std::string_view kOverflow = "ERR applied increment would overflow";

  static std::optional<Number> parse(std::string_view text) { return parse_integer(text); }
  static bool is_infinite(Number) { return false; }
  static std::optional<Number> sum(Number a, Number b) {
    return __builtin_add_overflow(a, b, &a) ? std::nullopt : std::optional(a);
  }
  static std::optional<Number> difference(Number a, Number b) {
    return __builtin_sub_overflow(a, b, &a) ? std::nullopt : std::optional(a);
  }
  static std::string text(Number number) { return std::to_string(number); }
  static void write(Number number, ReplyWriter& reply) { reply.integer(number); }
};

struct RealArithmetic {
  using Number = Real;
  static constexpr Number kLowest = -kRealMax;
  static constexpr Number kHighest = kRealMax;
  static constexpr EventKind kEvent = events::kIncrByFloat;
  static constexpr std::string_view kInvalid = "not a valid float";
  static constexpr std::string_view kOverflow = "ERR applied increment would be Infinity";

  static std::optional<Number> parse(std::string_view text) { return parse_real(text); }
  static bool is_infinite(const Number& number) { return number.infinite; }
  static std::optional<Number> sum(const Number& a, const Number& b) { return add(a, b); }
  static std::optional<Number> difference(const Number& a, const Number& b) { return add(a, -b); }
  static std::string text(const Number& number) { return format_real(number); }
  // ReplyWriter::real() would round it to a double.
  static void write(const Number& number, ReplyWriter& reply) {
    if (reply.protocol() == resp::Protocol::kResp2) return reply.bulk(text(number));
    reply.raw(fmt::format(",{}\r\n", text(number)));
  }
};

template <class Arithmetic>
class BoundedIncrement {
 public:
  BoundedIncrement(const IncrexOptions& options, ReplyWriter& reply)
      : options_(options), reply_(reply) {}

  // False: an error reply was written.
  bool parse(UnixMillis now) {
    if (!read("Increment", options_.increment.value_or("1"), increment_)) return false;
    if (Arithmetic::is_infinite(increment_)) {
      return refuse("ERR BYFLOAT increment cannot be Infinity");
    }
    if (options_.lower && !read("LBOUND", *options_.lower, lower_)) return false;
    if (options_.upper && !read("UBOUND", *options_.upper, upper_)) return false;
    if (upper_ < lower_) return refuse("ERR LBOUND can't be greater than UBOUND");
    if (options_.only_first_deadline && !options_.expiry.has_time) {
      return refuse("ERR ENX flag requires an expiration");
    }
    const std::optional<UnixMillis> deadline = deadline_in(options_.expiry, now, "increx", reply_);
    deadline_ = deadline.value_or(0);
    return deadline.has_value();
  }

  void run(Keyspace& keys, std::string_view key) {
    if (!parse(keys.now())) return;
    const std::optional<storage::Record> record = open_number(keys, key);
    if (!check_type(record, ValueType::kString, reply_)) return;
    Number value{};
    if (record && !read("value", record->value, value)) return;
    if (Arithmetic::is_infinite(value)) return reply_.error("ERR value cannot be Infinity");
    const std::optional<Number> result = incremented(value);
    if (!result) return write(value, Number{});
    const std::optional<Number> applied = Arithmetic::difference(*result, value);
    if (!applied) return reply_.error(Arithmetic::kOverflow);
    store(keys, key, record, Arithmetic::text(*result));
    write(*result, *applied);
  }

 private:
  using Number = typename Arithmetic::Number;

  bool refuse(std::string_view error) {
    reply_.error(error);
    return false;
  }

  bool read(std::string_view name, std::string_view text, Number& number) {
    const std::optional<Number> parsed = Arithmetic::parse(text);
    if (!parsed) return refuse(fmt::format("ERR {} is {}", name, Arithmetic::kInvalid));
    number = *parsed;
    return true;
  }

  // nullopt: the sum is out of bounds, so the key stays as it is.
  std::optional<Number> incremented(const Number& value) const {
    const std::optional<Number> sum = Arithmetic::sum(value, increment_);
    const bool too_low = sum ? *sum < lower_ : increment_ < Number{};
    if (sum && !too_low && !(upper_ < *sum)) return sum;
    if (!options_.saturate) return std::nullopt;
    return too_low ? lower_ : upper_;
  }

  void store(Keyspace& keys, std::string_view key, const std::optional<storage::Record>& record,
             std::string_view text) const {
    const bool expires = record && record->header.deadline != 0;
    if (deadline_ == 0 || (expires && options_.only_first_deadline)) {
      update_string(keys, key, record, text, Arithmetic::kEvent);
      const Keyspace::Old updated =
          expires && options_.expiry.persist ? keys.open_header(key) : std::nullopt;
      if (updated) keys.set_deadline(key, *updated, 0, events::kPersist);
    } else if (deadline_ > keys.now()) {
      keys.put(key, record ? Keyspace::Old(record->header) : std::nullopt, text,
               {.deadline = deadline_, .event = Arithmetic::kEvent, .announce_deadline = true});
    } else if (record) {
      keys.remove(key, record->header, events::kDel);
    }
  }

  void write(const Number& value, const Number& applied) {
    reply_.array(2);
    Arithmetic::write(value, reply_);
    Arithmetic::write(applied, reply_);
  }

  const IncrexOptions& options_;
  ReplyWriter& reply_;
  Number increment_{};
  Number lower_ = Arithmetic::kLowest;
  Number upper_ = Arithmetic::kHighest;
  UnixMillis deadline_ = 0;
};

bool check_increx(Args args, ReplyWriter& reply) {
  const std::optional<IncrexOptions> options = parse_increx_options(args);
  if (!options) return fail_parsing(errors::kSyntax, reply);
  return options->real ? BoundedIncrement<RealArithmetic>(*options, reply).parse(0)
                       : BoundedIncrement<IntegerArithmetic>(*options, reply).parse(0);
}

void increx(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<IncrexOptions> options = parse_increx_options(args);
  if (!options) return reply.error(errors::kSyntax);
  options->real ? BoundedIncrement<RealArithmetic>(*options, reply).run(keys, args[1])
                : BoundedIncrement<IntegerArithmetic>(*options, reply).run(keys, args[1]);
}

std::optional<HandledValue> handled_by_increx(Args args) {
  const std::optional<IncrexOptions> options = parse_increx_options(args);
  if (!options || !options->real) return std::nullopt;
  const uint64_t digits = std::max({real_digits_max(options->increment.value_or("")),
                                    real_digits_max(options->lower.value_or("")),
                                    real_digits_max(options->upper.value_or(""))});
  return HandledValue{.key = args[1], .bytes_min = digits, .number = true};
}

constexpr CommandSpec kStringIncrexRows[] = {
    {.name = "increx",
     .arity = -2,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .group = "string",
     .since = "8.8.0",
     .complexity = "O(1)",
     .summary = "Adds to the number at a key within bounds, and sets or clears its time to live",
     .syntax = "key [BYFLOAT float:double | BYINT increment] [SATURATE] [LBOUND lowerbound] "
               "[UBOUND upperbound] [EX seconds | PX milliseconds | EXAT unix-time-seconds | "
               "PXAT unix-time-milliseconds | PERSIST] [ENX]",
     .handler = Write{increx, handled_by_increx},
     .check = check_increx,
     .level = kRedis8},
};

}  // namespace

std::span<const CommandSpec> string_increx_commands() {
  return kStringIncrexRows;
}

}  // namespace kvorum::command
