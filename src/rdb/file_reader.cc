#include "rdb/file_reader.h"

#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "rdb/codec.h"
#include "rdb/crc64.h"
#include "rdb/packed_numbers.h"
#include "rdb/types.h"

namespace kvorum::rdb {

namespace {

// The highest server.max_bulk_bytes, and also the size of Redis' largest listpack.
constexpr uint64_t kFileStringBytesMax = uint64_t{1} << 30;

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
    {Type::kSortedSetText, "", "st"},
    {Type::kHashZipmap, "s", ""},
    {Type::kListZiplist, "s", ""},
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

}  // namespace

Result<FileItem> FileReader::next() {
  if (!std::exchange(started_, true)) read_header();
  FileItem item;
  for (bool complete = false; !complete && !error_;) complete = read_record(item);
  if (error_) return tl::unexpected(*error_);
  return item;
}

std::string FileReader::payload_of(std::string body) const {
  const uint16_t newest = valkey_ ? kValkeyVersion : kRedis8Version;
  write_signed(std::min(version_, newest), sizeof version_, body);
  write_checksum(crc64(body), body);
  return body;
}

void FileReader::read_header() {
  const std::string_view magic = take(9);
  valkey_ = magic.starts_with(kValkeyFileMagic);
  if (!magic.starts_with(kFileMagic) && !valkey_) return reject("unknown format");
  const size_t digits_at = (valkey_ ? kValkeyFileMagic : kFileMagic).size();
  version_ = parse_number<uint16_t>(magic.substr(digits_at)).value_or(0);
  if (version_ == 0) reject("unknown format");
}

void FileReader::read_end() {
  constexpr uint16_t kFirstVersionWithChecksum = 5;
  if (version_ < kFirstVersionWithChecksum) return;
  if (const uint64_t checksum = u64_le(); checksum != 0) checksum_ = checksum;
}

bool FileReader::read_record(FileItem& item) {
  taken_.clear();
  switch (const uint64_t code = u8()) {
    case kFunctionLibrary:
      item = {.kind = FileItem::Kind::kLibrary, .body = string()};
      return true;
    case kModuleAuxiliary:
      item = read_module_section();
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
      item.deadline = u64_le();
      return false;
    case kDeadlineSeconds:
      item.deadline = uint64_t{ByteReader(take(sizeof(uint32_t))).u32_le()} * 1000;
      return false;
    case kSlotSizes:
      skip("lll");
      return false;
    case kValkeySlotImport:
      if (!valkey_) reject("it has data that modules keep with keys, which kvorum cannot read");
      skip("s");
      skip_counted("ll");
      return false;
    case kSelectDatabase:
      db_ = length();
      return false;
    case kEndOfFile:
      read_end();
      item.db = stream_db_;
      return true;
    default:
      read_key(code, item);
      return true;
  }
}

void FileReader::read_auxiliary() {
  const std::string name = string();
  const std::string value = string();
  if (name == "repl-stream-db") stream_db_ = parse_number<uint64_t>(value).value_or(0);
}

void FileReader::read_key(uint64_t type, FileItem& item) {
  item.kind = FileItem::Kind::kKey;
  item.db = db_;
  item.name = string();
  taken_.assign(1, static_cast<char>(type));
  if (!skip_value(type)) {
    reject(fmt::format("the key {} has the unknown encoding {}", item.name.substr(0, 200), type));
  }
  item.body.swap(taken_);
}

bool FileReader::skip_value(uint64_t type) {
  const auto known = static_cast<Type>(type);
  const auto* layout = std::ranges::find(kValueLayouts, known, &ValueLayout::type);
  if (layout != std::end(kValueLayouts)) {
    skip(layout->head);
    if (!layout->element.empty()) skip_counted(layout->element);
  } else if (known == Type::kStream1 || known == Type::kStream2 || known == Type::kStream3) {
    skip_stream(type);
  } else if (known == Type::kStream4 || known == Type::kStream5) {
    skip_stream(type);
    skip_producers();
  } else if (known == Type::kValkeyExpiringHash && valkey_) {
    skip_counted("ss8");
  } else if (known == Type::kArray && !valkey_) {
    skip_array();
  } else if (known == Type::kModule) {
    skip("l");
    skip_module_fields();
  } else {
    return false;
  }
  return true;
}

void FileReader::skip_stream(uint64_t type) {
  const auto version = static_cast<Type>(type);
  skip_counted("ss");
  skip(version >= Type::kStream2 ? "llllllll" : "lll");
  for (uint64_t groups = within_file(length()); groups > 0 && !error_; --groups) {
    skip(version >= Type::kStream2 ? "slll" : "sll");
    skip_counted("888l");
    for (uint64_t consumers = within_file(length()); consumers > 0 && !error_; --consumers) {
      skip(version >= Type::kStream3 ? "s88" : "s8");
      skip_counted("88");
    }
    if (version == Type::kStream5) skip_counted("88");
  }
}

// What XADD with IDMP remembers to recognize duplicates.
void FileReader::skip_producers() {
  skip("ll");
  for (uint64_t producers = within_file(length()); producers > 0 && !error_; --producers) {
    skip("s");
    skip_counted("sll");
  }
  skip("ll");
}

// An element is its index, a tag from 0 to 3 (string, integer, double, short string) and its value.
void FileReader::skip_array() {
  constexpr std::string_view kLayoutByTag = "s88s";
  uint64_t count = within_file(length());
  if (length() != 0) skip("l");  // where ARINSERT continues
  for (; count > 0 && !error_; --count) {
    skip("l");
    const uint64_t tag = length();
    if (tag >= kLayoutByTag.size()) return reject("invalid element of an array");
    skip(kLayoutByTag.substr(tag, 1));
  }
}

// Each field starts with a tag from 1 to 5: signed, unsigned, float, double, string. 0 ends them.
bool FileReader::skip_module_fields() {
  constexpr std::string_view kLayoutByTag = "ll48s";
  bool is_empty = true;
  while (const uint64_t tag = length()) {
    if (tag > kLayoutByTag.size()) {
      reject("invalid data of a module");
      return false;
    }
    const size_t start = taken_.size();
    skip(kLayoutByTag.substr(tag - 1, 1));
    is_empty = is_empty && taken_.find_first_not_of('\0', start) == std::string::npos;
  }
  return is_empty;
}

//   section = module-id 2 when { field } 0       `when` is before or after the keys
FileItem FileReader::read_module_section() {
  constexpr uint64_t kUnsignedTag = 2;
  std::string name = module_name(length());
  if (length() != kUnsignedTag) reject("invalid data of a module");
  skip("l");
  return {
      .kind = skip_module_fields() ? FileItem::Kind::kUnusedModule : FileItem::Kind::kModuleData,
      .name = std::move(name)};
}

// In a layout, `s` is a string, `l` a length, `t` a score as text, and a digit that many bytes.
void FileReader::skip(std::string_view layout) {
  for (const char part : layout) {
    if (part == 's') {
      skip_string();
    } else if (part == 't') {
      skip_score_text();
    } else if (part == 'l') {
      length();
    } else {
      take(static_cast<uint64_t>(part - '0'));
    }
  }
}

void FileReader::skip_counted(std::string_view layout) {
  for (uint64_t count = within_file(length()); count > 0 && !error_; --count) skip(layout);
}

void FileReader::skip_string() {
  const uint8_t first = u8();
  if (const int size = number_string_bytes(first); size > 0) {
    take(static_cast<uint64_t>(size));
  } else if (first == kCompressedString) {
    const uint64_t compressed = length();
    within_limit(length());
    take(within_limit(within_file(compressed)));
  } else {
    take(within_limit(within_file(length_after(first))));
  }
}

// The three highest lengths stand for NaN and the infinities.
void FileReader::skip_score_text() {
  if (const uint8_t size = u8(); size < 253) take(size);
}

std::string FileReader::string() {
  taken_.clear();
  skip_string();
  Reader reader(taken_, memory_bytes_max(taken_.size()));
  std::string text = reader.string();
  if (!reader.done()) reject("invalid string");
  return text;
}

uint64_t FileReader::length() {
  return length_after(u8());
}

uint64_t FileReader::length_after(uint8_t first) {
  const std::optional<uint64_t> length = read_length(first, [this](size_t n) { return take(n); });
  if (!length) reject("invalid length");
  return length.value_or(0);
}

uint64_t FileReader::within_file(uint64_t count) {
  if (!error_ && may_have_ && !may_have_(count)) {
    reject(fmt::format("it ends too early for a length of {}, so it is damaged or cut off", count));
  }
  return error_ ? 0 : count;
}

uint64_t FileReader::within_limit(uint64_t bytes) {
  if (bytes > kFileStringBytesMax) {
    reject(fmt::format("a string of {} bytes exceeds the limit of {}, or its length is damaged",
                       bytes, kFileStringBytesMax));
  }
  return error_ ? 0 : bytes;
}

uint8_t FileReader::u8() {
  return ByteReader(take(1)).u8();
}

uint64_t FileReader::u64_le() {
  return ByteReader(take(sizeof(uint64_t))).u64_le();
}

std::string_view FileReader::take(uint64_t size) {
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

void FileReader::reject(const std::string& reason) {
  if (error_) return;
  error_ = Error{reason};
  malformed_ = true;
}

}  // namespace kvorum::rdb
