//   file   = ("REDIS" digit:4 | "VALKEY" digit:3) record* kEndOfFile checksum:8
//   record = type:u8 key:string value | opcode:u8 operands
//
// command/rdb describes lengths, strings and values. The checksum is not checked, because the keys
// have been written by the time it arrives.
#include "rdb/file_reader.h"

#include <algorithm>

#include "base/parse_number.h"
#include "cli/printing.h"
#include "rdb/codec.h"
#include "rdb/types.h"

namespace kvorum::import::redis {

namespace {

using rdb::Type;

constexpr uint64_t kModuleValue = 7;
// command/rdb does not know these, so they are converted to types that it does.
constexpr uint64_t kValkeyExpiringHash = 22;
constexpr uint64_t kStreamWithProducers = 26;
constexpr uint64_t kStreamWithReleasedEntries = 27;

enum Opcode : uint8_t {
  kFunctionLibrary = 245,
  kModuleAuxiliary = 247,
  kIdleTime = 248,
  kFrequency = 249,
  kAuxiliary = 250,
  kTableSizes = 251,
  kDeadlineMillis = 252,
  kSelectDatabase = 254,
  kEndOfFile = 255,
};

// In the notation of skip(): `head` occurs once, then a count and that many times `element`.
struct ValueLayout {
  Type type;
  std::string_view head;
  std::string_view element;
};
constexpr ValueLayout kValueLayouts[] = {
    {Type::kString, "s", ""},
    {Type::kList, "", "s"},
    {Type::kSet, "", "s"},
    {Type::kHash, "", "ss"},
    {Type::kSortedSet, "", "s8"},
    {Type::kSetIntset, "s", ""},
    {Type::kSortedSetZiplist, "s", ""},
    {Type::kHashZiplist, "s", ""},
    {Type::kListOfZiplists, "", "s"},
    {Type::kHashListpack, "s", ""},
    {Type::kSortedSetListpack, "s", ""},
    {Type::kListOfNodes, "", "ls"},
    {Type::kSetListpack, "s", ""},
    {Type::kExpiringHash, "8", "lss"},
    {Type::kExpiringHashListpack, "8s", ""},
};

// Nine characters of six bits each, followed by ten bits of version.
std::string module_name(uint64_t id) {
  constexpr std::string_view kAlphabet =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string name;
  for (int shift = 58; shift >= 10; shift -= 6) name += kAlphabet[id >> shift & 63];
  return name;
}

}  // namespace

Result<RdbItem> RdbFile::next() {
  if (!started_) {
    const std::string_view magic = take(9);
    valkey_ = magic.starts_with("VALKEY");
    if (!magic.starts_with("REDIS") && !valkey_) reject("unknown format");
    started_ = true;
  }
  RdbItem item;
  for (bool complete = false; !complete && !error_;) complete = read_record(item);
  if (error_) return tl::unexpected(*error_);
  return item;
}

bool RdbFile::read_record(RdbItem& item) {
  taken_.clear();
  switch (const uint64_t code = little_endian(1)) {
    case kFunctionLibrary:
      item = {.kind = RdbItem::Kind::kLibrary, .body = string()};
      return true;
    case kModuleAuxiliary:
      item = {.kind = RdbItem::Kind::kModuleData, .name = module_name(length())};
      skip_module_fields();
      return true;
    case kIdleTime:
      skip("l");
      return false;
    case kFrequency:
      skip("1");
      return false;
    case kAuxiliary:
      read_auxiliary();
      return false;
    case kTableSizes:
      skip("ll");
      return false;
    case kDeadlineMillis:
      item.deadline = little_endian(8);
      return false;
    case kSelectDatabase:
      db_ = length();
      return false;
    case kEndOfFile:
      skip("8");
      item.db = stream_db_;
      return true;
    default:
      read_key(code, item);
      return true;
  }
}

void RdbFile::read_auxiliary() {
  const std::string name = string();
  const std::string value = string();
  if (name == "repl-stream-db") stream_db_ = parse_number<uint64_t>(value).value_or(0);
}

void RdbFile::read_key(uint64_t type, RdbItem& item) {
  item.kind = RdbItem::Kind::kKey;
  item.db = db_;
  item.name = string();
  taken_.assign(1, static_cast<char>(type));
  if (!skip_value(type)) {
    reject(fmt::format("the key {} has the unknown encoding {}", cli::printable(item.name), type));
  }
  item.body.swap(taken_);
}

bool RdbFile::skip_value(uint64_t type) {
  const auto known = static_cast<Type>(type);
  const auto* layout = std::ranges::find(kValueLayouts, known, &ValueLayout::type);
  if (layout != std::end(kValueLayouts)) {
    skip(layout->head);
    if (!layout->element.empty()) skip_counted(layout->element);
  } else if (known == Type::kStream1 || known == Type::kStream2 || known == Type::kStream3) {
    skip_stream(type);
  } else if (type == kStreamWithProducers || type == kStreamWithReleasedEntries) {
    skip_stream(type);
    drop_producers();
    taken_[0] = static_cast<char>(Type::kStream3);
  } else if (type == kValkeyExpiringHash && valkey_) {
    convert_valkey_hash();
  } else if (type == kModuleValue) {
    skip("l");
    skip_module_fields();
  } else {
    return false;
  }
  return true;
}

void RdbFile::skip_stream(uint64_t type) {
  const auto version = static_cast<Type>(type);
  skip_counted("ss");
  skip(version >= Type::kStream2 ? "llllllll" : "lll");
  for (uint64_t groups = length(); groups > 0 && !error_; --groups) {
    skip(version >= Type::kStream2 ? "slll" : "sll");
    skip_counted("888l");
    for (uint64_t consumers = length(); consumers > 0 && !error_; --consumers) {
      skip(version >= Type::kStream3 ? "s88" : "s8");
      skip_counted("88");
    }
    // The group still lists released entries as pending, so decoding fails if there are any.
    const size_t end = taken_.size();
    if (type == kStreamWithReleasedEntries) skip_counted("88");
    taken_.resize(end);
  }
}

// What XADD with IDMP remembers to recognize duplicates.
void RdbFile::drop_producers() {
  const size_t end = taken_.size();
  skip("ll");
  for (uint64_t producers = length(); producers > 0 && !error_; --producers) {
    skip("s");
    skip_counted("sll");
  }
  skip("ll");
  taken_.resize(end);
}

//   hash = count:length (name:string value:string deadline:i64le)*       -1: no deadline
void RdbFile::convert_valkey_hash() {
  rdb::Hash hash;
  for (uint64_t count = length(); count > 0 && !error_; --count) {
    hash.fields.push_back({string(), string(), little_endian(8)});
    if (hash.fields.back().deadline == UINT64_MAX) hash.fields.back().deadline = 0;
  }
  taken_.clear();
  rdb::write(hash, taken_);
}

// Each field starts with a tag from 1 to 5: signed, unsigned, float, double, string. 0 ends them.
void RdbFile::skip_module_fields() {
  constexpr std::string_view kLayoutByTag = "ll48s";
  while (const uint64_t tag = length()) {
    if (tag > kLayoutByTag.size()) return reject("invalid data of a module");
    skip(kLayoutByTag.substr(tag - 1, 1));
  }
}

// In a layout, `s` is a string, `l` a length, and a digit that many bytes.
void RdbFile::skip(std::string_view layout) {
  for (const char part : layout) {
    if (part == 's') {
      skip_string();
    } else if (part == 'l') {
      length();
    } else {
      take(static_cast<uint64_t>(part - '0'));
    }
  }
}

void RdbFile::skip_counted(std::string_view layout) {
  for (uint64_t count = length(); count > 0 && !error_; --count) skip(layout);
}

void RdbFile::skip_string() {
  const uint64_t first = little_endian(1);
  if (first >= 0xc0 && first <= 0xc2) {
    take(uint64_t{1} << (first - 0xc0));
  } else if (first == 0xc3) {
    const uint64_t compressed = length();
    length();
    take(compressed);
  } else {
    take(length_after(first));
  }
}

std::string RdbFile::string() {
  taken_.clear();
  skip_string();
  rdb::Reader reader(taken_, rdb::memory_bytes_max(taken_.size()));
  std::string text = reader.string();
  if (!reader.done()) reject("invalid string");
  return text;
}

uint64_t RdbFile::length() {
  return length_after(little_endian(1));
}

uint64_t RdbFile::length_after(uint64_t first) {
  if (first < 0x40) return first;
  if (first < 0x80) return (first - 0x40) << 8 | little_endian(1);
  if (first > 0x81) reject("invalid length");
  uint64_t number = 0;
  for (const char byte : take(first == 0x80 ? 4 : 8)) {
    number = number << 8 | static_cast<uint8_t>(byte);
  }
  return number;
}

uint64_t RdbFile::little_endian(size_t size) {
  const std::string_view bytes = take(size);
  uint64_t number = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    number |= uint64_t{static_cast<uint8_t>(bytes[i])} << (8 * i);
  }
  return number;
}

std::string_view RdbFile::take(uint64_t size) {
  const size_t start = taken_.size();
  while (size > 0 && !error_) {
    const auto bytes = read_(size);
    if (!bytes) {
      error_ = bytes.error();
    } else if (bytes->empty()) {
      reject("it ends too early");
    } else {
      taken_ += *bytes;
      size -= bytes->size();
    }
  }
  return error_ ? std::string_view() : std::string_view(taken_).substr(start);
}

void RdbFile::reject(const std::string& reason) {
  if (!error_) error_ = Error{"cannot read the source's RDB file: " + reason + "; add --scan"};
}

}  // namespace kvorum::import::redis
