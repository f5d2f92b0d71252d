// Query and Message: parse and build DNS messages with libknot. Both reuse their buffers.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

struct knot_pkt;

namespace kvorum::dns {

inline constexpr size_t kMessageBytesMax = 65'535;

class Sections;

// Whether it has a header, and is no reply.
bool is_request(std::string_view bytes);

struct FreePacket {
  void operator()(knot_pkt* packet) const;
};
using Packet = std::unique_ptr<knot_pkt, FreePacket>;

class Query {
 public:
  Query();

  // `bytes` must contain at least a header. Returns false if the rest is malformed. A signature
  // is taken off the packet's bytes.
  bool parse(std::string_view bytes);
  const knot_pkt* packet() const { return packet_.get(); }
  std::string_view name() const;
  uint16_t type() const;
  bool is_transfer() const;
  // The error for an unknown version, opcode or class, or 0.
  uint16_t objection(bool may_update = false) const;
  // At least 512.
  size_t offered_udp_bytes() const;
  // The same, but at most 4096.
  size_t udp_bytes_max() const;
  // The serial that the sender of an IXFR query has.
  std::optional<uint32_t> known_serial() const;
  // The serial in the reply to an SOA query.
  std::optional<uint32_t> answered_serial() const;

 private:
  Packet packet_;
};

class Message {
 public:
  Message();

  // With `options`, the message will end with an OPT record that contains them.
  void begin_reply(const Query& query, size_t bytes_max, std::optional<std::string_view> options);
  // Drops the records and flags of the reply.
  void begin_again(const Query& query);
  void begin_soa_query(std::string_view zone, uint16_t id);
  void begin_notify(std::string_view zone, uint16_t id);
  void begin_authority();
  void begin_additional();
  // Once a record does not fit, it and all later ones are left out.
  void add(std::string_view owner, uint16_t type, uint32_t ttl, std::string_view data);
  // They must fit into free_bytes(), and follow no records but answers.
  void append(const Sections& sections);
  bool full() const { return full_; }
  size_t size() const;
  size_t answers() const;
  size_t room() const;
  // The same without the room for the OPT record.
  size_t free_bytes() const;
  void set_recursion_available();
  void set_authoritative();
  void set_truncated();
  // The bytes are valid until the next message begins.
  std::string_view finish(uint16_t code);

 private:
  bool put(std::string_view owner, uint16_t type, uint16_t record_class, uint32_t ttl,
           std::string_view data);

  Packet packet_;
  std::vector<uint16_t> record_;  // in libknot's layout
  std::optional<std::string_view> options_;
  bool dnssec_ok_ = false;
  bool full_ = false;
};

}  // namespace kvorum::dns
