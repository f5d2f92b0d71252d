//   file     = rdb mark | [rdb] { command | "#" annotation CRLF }
//   command  = "*" count CRLF { "$" size CRLF bytes CRLF }
//   manifest = { "file" name "seq" number "type" ("b" | "i" | "h") { word word } LF }
#include <strings.h>

#include <utility>

#include "base/file_text.h"
#include "base/parse_number.h"
#include "cli/import/file/formats.h"
#include "cli/printing.h"
#include "rdb/types.h"
#include "resp/quoting.h"

namespace kvorum::import {

namespace {

constexpr size_t kCommandLineBytesMax = 4096;
constexpr uint64_t kCommandWordsMax = 1 << 24;
constexpr uint64_t kCommandBytesMax = uint64_t{1} << 30;
constexpr uint64_t kManifestBytesMax = 1 << 20;
constexpr std::string_view kCutOff = "a command is incomplete";
constexpr std::string_view kMalformed = "a command is malformed";

// A diskless transfer ends with 40 hexadecimal digits, which redis-cli cannot take back from a
// pipe. A failure to read is left to the reader of what follows.
void skip_transfer_mark(Input& input) {
  constexpr size_t kMarkBytes = 40;
  const std::string_view rest = without_trailing_blanks(input.peek(2 * kMarkBytes).value_or(""));
  const bool is_hex = rest.find_first_not_of("0123456789abcdef") == std::string_view::npos;
  if (is_hex && rest.size() <= kMarkBytes) (void)input.read(rest.size());
}

Result<bool> read_items(Input& input, const RedisVisitor& visit) {
  rdb::FileReader reader([&input](size_t bytes_max) { return input.read(bytes_max); },
                         [&input](uint64_t bytes) { return input.may_have(bytes); });
  while (true) {
    Result<rdb::FileItem> item = reader.next();
    if (!item) {
      return fail("cannot be read at byte {}: {}", input.offset(),
                  cli::printable(item.error().message));
    }
    if (item->kind == rdb::FileItem::Kind::kEnd) break;
    if (Status visited = visit.item(*item, reader); !visited)
      return tl::unexpected(visited.error());
  }
  // The checksum of bytes that end with their own checksum is zero.
  if (reader.checksum() && input.crc64() != 0) return fail("is damaged: its checksum is wrong");
  skip_transfer_mark(input);
  return reader.checksum().has_value();
}

std::optional<uint64_t> number_after(char mark, std::string_view line) {
  if (!line.starts_with(mark) || !line.ends_with('\r')) return std::nullopt;
  return parse_number<uint64_t>(line.substr(1, line.size() - 2));
}

// Whether the line that was just read is the last, and may be the beginning of one with a number.
bool is_cut_off(char mark, std::string_view line, Input& input) {
  const bool fits = line.empty() || (line.starts_with(mark) &&
                                     line.find_first_not_of("0123456789", 1) == line.npos);
  return fits && input.peek(1) == std::string_view();
}

Status read_word(Input& input, uint64_t& bytes_left, std::string& word) {
  const auto head = input.line(kCommandLineBytesMax);
  if (!head) return tl::unexpected(head.error());
  const std::optional<uint64_t> size = number_after('$', head->value_or(""));
  if (!size) return fail("{}", is_cut_off('$', head->value_or(""), input) ? kCutOff : kMalformed);
  if (*size > bytes_left) return fail("a command is longer than {} bytes", kCommandBytesMax);
  if (!input.may_have(*size)) return fail("{}", kCutOff);
  bytes_left -= *size;
  while (word.size() < *size) {
    const Result<std::string_view> bytes = input.read(*size - word.size());
    if (!bytes) return tl::unexpected(bytes.error());
    if (bytes->empty()) break;
    word += *bytes;
  }
  const Result<std::string_view> end = input.peek(2);
  if (!end) return tl::unexpected(end.error());
  if (!end->starts_with("\r\n")) return fail("{}", end->size() < 2 ? kCutOff : kMalformed);
  return input.read(2).map([](std::string_view) {});
}

// Empty at the end.
Result<client::Request> read_command(Input& input) {
  while (true) {
    const auto head = input.line(kCommandLineBytesMax);
    if (!head) return tl::unexpected(head.error());
    if (!*head) return client::Request();
    const std::string_view line = without_byte_order_mark(**head);
    if (without_blanks(line).empty() || line.starts_with('#')) continue;
    const uint64_t count = number_after('*', line).value_or(0);
    if (count == 0 || count > kCommandWordsMax) {
      if (is_cut_off('*', line, input)) return fail("{}", kCutOff);
      return fail("there is no command, or its line does not end with CRLF");
    }
    client::Request command;
    for (uint64_t bytes_left = kCommandBytesMax; command.size() < count;) {
      const Status read = read_word(input, bytes_left, command.emplace_back());
      if (!read) return tl::unexpected(read.error());
    }
    return command;
  }
}

Status read_commands(Input& input, const RedisVisitor& visit) {
  const auto damaged = [](uint64_t offset, std::string_view why) {
    return fail("is damaged at byte {}: {}. `redis-check-aof --fix` cuts a copy off there", offset,
                why);
  };
  bool in_transaction = false;
  uint64_t complete_until = 0;  // the start of this command, or of the transaction that it is in
  while (input.offset() < visit.commands_end) {
    const uint64_t offset = input.offset();
    if (!in_transaction) complete_until = offset;
    Result<client::Request> command = read_command(input);
    if (!command && visit.cut_off && command.error().message == kCutOff) {
      visit.cut_off(complete_until);
      return ok();
    }
    if (!command) return damaged(offset, command.error().message);
    if (command->empty()) break;
    if (strcasecmp(command->front().c_str(), "MULTI") == 0) in_transaction = true;
    if (strcasecmp(command->front().c_str(), "EXEC") == 0) in_transaction = false;
    if (Status visited = visit.command(std::move(*command)); !visited) return visited;
  }
  if (!in_transaction) return ok();
  if (!visit.cut_off) return damaged(complete_until, "a transaction has no end");
  visit.cut_off(complete_until);
  return ok();
}

}  // namespace

Result<bool> read_redis_file(Input& input, const RedisVisitor& visit) {
  const Result<std::string_view> start = input.peek(rdb::kValkeyFileMagic.size());
  if (!start) return fail("cannot be read: {}", start.error().message);
  const bool has_items =
      start->starts_with(rdb::kFileMagic) || start->starts_with(rdb::kValkeyFileMagic);
  Result<bool> checked = has_items ? read_items(input, visit) : true;
  if (!checked) return checked;
  return read_commands(input, visit).map([&] { return *checked; });
}

Result<std::vector<std::string>> read_manifest(Input& input) {
  std::vector<std::string> names;
  for (int number = 1;; ++number) {
    const auto line = input.line(kCommandLineBytesMax);
    if (!line) return fail("is damaged in line {}: {}", number, line.error().message);
    if (!*line) return names;
    if (input.offset() > kManifestBytesMax) return fail("is too long for a manifest");
    const std::string_view text = without_blanks(without_byte_order_mark(**line));
    if (text.empty() || text.starts_with('#')) continue;
    const std::vector<std::string> words = resp::split_quoted(text);
    std::string name;
    std::string type;
    for (size_t i = 0; i + 1 < words.size(); i += 2) {
      const std::string& key = words[i];
      const std::string& value = words[i + 1];
      const bool is_name = strcasecmp(key.c_str(), "file") == 0;
      if (is_name && !name.empty()) {
        return fail("names several files in line {}: end each of its lines with LF", number);
      }
      if (is_name) name = value;
      if (strcasecmp(key.c_str(), "type") == 0) type = value;
    }
    if (name.empty() || name.find_first_of(std::string_view("/\0", 2)) != std::string::npos ||
        (type != "b" && type != "i" && type != "h")) {
      return fail("is damaged in line {}: it must be `file <name> seq <n> type <b, i or h>`",
                  number);
    }
    if (type != "h") names.insert(type == "b" ? names.begin() : names.end(), name);
  }
}

}  // namespace kvorum::import
