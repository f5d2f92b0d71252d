// RequestParser: parses pipelined client requests in a connection's contiguous input buffer. There
// is one per connection, used on its thread. It stores offsets instead of input, so the buffer may
// grow or move between calls, and a request that arrives in small pieces is parsed in linear time.
// Invariant: memory use follows the bytes received, never what a header announces. README.md has
// the grammar and the deviations that Redis accepts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::resp {

struct RequestLimits {
  // One argument (Redis' proto-max-bulk-len).
  size_t bulk_bytes_max = size_t{512} << 20;
  size_t arguments_max = size_t{1} << 24;
  // An inline request, or the line with a count or a length.
  size_t inline_bytes_max = size_t{64} << 10;
  // A whole request, including its framing.
  size_t request_bytes_max = size_t{64} << 20;
  // What sets that limit, for the error. It must outlive the parser.
  std::string_view request_limit_name = {};
};

enum class ParseStatus : uint8_t { kIncomplete, kRequest, kDropped, kError };

struct ParseResult {
  ParseStatus status = ParseStatus::kIncomplete;
  // The caller must drop this many bytes from the front of its input, whatever the status. With
  // kIncomplete and kError they are empty requests, which have no reply, or parts of a dropped one.
  size_t consumed = 0;
  // With kError: "ERR Protocol error: …" without line breaks. Valid as long as the parser.
  std::string_view error{};
};

class RequestParser {
 public:
  explicit RequestParser(RequestLimits limits = {});

  // Parses one request. `input` is all unread input of the connection: it starts where the last
  // call's `consumed` ended, and bytes passed to an earlier call must not have changed. With
  // kRequest `args` holds at least one argument. Arguments point into `input` (for inline requests:
  // into the parser) and are valid until the next call or until the input is dropped. With any
  // other status `args` is empty. An error is permanent: every further call returns it again.
  ParseResult next(std::string_view input, std::vector<std::string_view>& args);

  // After kIncomplete: the minimum number of bytes that the current request still needs, 0 if none
  // has started. This is only what the client announced; it may never send them.
  size_t wanted() const { return wanted_; }

  // The memory for the arguments of a request that is still arriving.
  size_t held_bytes() const { return arguments_.size() * sizeof(Span); }

  // The size of the request that is still arriving, as far as its headers have announced it. 0 if
  // there is none, or if it is an inline request.
  size_t announced_bytes() const { return position_ + (bulk_announced_ ? bulk_bytes_ + 2 : 0); }
  // Gives up that request, which must have announced bytes. From now on, next() consumes it as it
  // arrives. At its end, next() returns kDropped until end_drop() is called.
  void drop();
  bool drops() const { return drops_; }
  // With kDropped: the start of the first argument, if that had arrived before drop().
  std::string_view dropped_name() const { return inline_storage_; }
  void end_drop() { drops_ = false; }

  // Takes effect with the next header.
  void set_limits(const RequestLimits& limits);
  // As in Redis, a client may send at most 10 arguments of 16 KiB before it has authenticated.
  void set_authenticated(bool authenticated) { authenticated_ = authenticated; }

 private:
  enum class Step : uint8_t { kIncomplete, kDone, kError };
  struct Span {
    size_t offset;
    size_t size;
  };

  // Returns the size of the request, or 0 if the general way must decide about it.
  size_t parse_usual(std::string_view request, std::vector<std::string_view>& args) const;
  ParseResult skip_dropped(std::string_view input);
  Step parse_multibulk(std::string_view request, std::vector<std::string_view>& args);
  Step parse_inline(std::string_view request, std::vector<std::string_view>& args);
  Step parse_count(std::string_view request);
  Step parse_bulk_header(std::string_view request);
  // kDone: `line_end_` is the offset of the CR, and at least one byte follows it.
  Step find_line(std::string_view request, const char* too_big);
  Step incomplete(size_t wanted);
  Step protocol_error(std::string_view what);
  void skip_announced();
  void restart();

  RequestLimits limits_;
  bool authenticated_ = true;

  // Offsets are relative to the first byte of the current request.
  size_t position_ = 0;
  // This many bytes from `position_` on contain no line end.
  size_t scanned_ = 0;
  size_t line_end_ = 0;
  // Arguments still missing; 0 until the count has been parsed.
  size_t arguments_left_ = 0;
  bool bulk_announced_ = false;
  size_t bulk_bytes_ = 0;
  size_t wanted_ = 0;
  bool drops_ = false;
  Span unread_name_{};
  size_t skipped_bytes_left_ = 0;  // before the next header of a dropped request
  std::vector<Span> arguments_;
  // Unquoted arguments of the last inline request, or the name of a dropped one.
  std::string inline_storage_;
  std::string error_;
};

}  // namespace kvorum::resp
