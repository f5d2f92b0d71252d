// NotifyFlags: the value of notify-keyspace-events, in Redis' letters. K enables the __keyspace
// channels, E the __keyevent channels, and S, T, I and V those that name the fields of hashes. The
// others enable classes of events. A means all classes except m, n, o and c.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum {

class NotifyFlags {
 public:
  enum Bit : uint32_t {
    kKeyspace = 1 << 0,           // K
    kKeyevent = 1 << 1,           // E
    kGeneric = 1 << 2,            // g
    kString = 1 << 3,             // $
    kList = 1 << 4,               // l
    kSet = 1 << 5,                // s
    kHash = 1 << 6,               // h
    kZset = 1 << 7,               // z
    kExpired = 1 << 8,            // x
    kEvicted = 1 << 9,            // e
    kStream = 1 << 10,            // t
    kModule = 1 << 11,            // d
    kKeyMiss = 1 << 12,           // m
    kNewKey = 1 << 13,            // n
    kArray = 1 << 14,             // a; there are no arrays
    kOverwritten = 1 << 15,       // o
    kTypeChanged = 1 << 16,       // c
    kSubkeyspace = 1 << 17,       // S
    kSubkeyevent = 1 << 18,       // T
    kSubkeyspaceItem = 1 << 19,   // I
    kSubkeyspaceEvent = 1 << 20,  // V
    kReplaced = kOverwritten | kTypeChanged,
    kSubkeys = kSubkeyspace | kSubkeyevent | kSubkeyspaceItem | kSubkeyspaceEvent,
    kOfRedis8 = kArray | kReplaced | kSubkeys,
    kAll =
        kGeneric | kString | kList | kSet | kHash | kZset | kExpired | kEvicted | kStream | kModule,
  };

  constexpr NotifyFlags() = default;
  constexpr explicit NotifyFlags(uint32_t bits) : bits_(bits) {}

  // Nothing if there is an unknown letter.
  static std::optional<NotifyFlags> parse(std::string_view letters);
  // In Redis' normal form: "KEA" becomes "AKE".
  std::string to_string() const;

  constexpr uint32_t bits() const { return bits_; }
  constexpr bool has(Bit bit) const { return (bits_ & bit) != 0; }
  // True if any event would be published, which takes a channel family and a class.
  constexpr bool active() const {
    constexpr uint32_t kChannels = kKeyspace | kKeyevent | kSubkeys;
    return (bits_ & kChannels) != 0 && (bits_ & ~kChannels) != 0;
  }
  constexpr bool operator==(const NotifyFlags&) const = default;

 private:
  uint32_t bits_ = 0;
};

}  // namespace kvorum
