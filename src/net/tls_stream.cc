#include "net/tls_stream.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>

#include "base/check.h"

namespace kvorum::net {

namespace {

// An idle stream keeps an output buffer up to this size.
constexpr size_t kKeptRecordBytesMax = 512;
// Only reached if the other end provokes alerts and does not read them.
constexpr size_t kUnsentRecordBytesMax = size_t{1} << 20;
constexpr size_t kRecordOverheadMax = 32;
// Clients and peers without TLS would not understand an alert, but they show this line.
constexpr std::string_view kAnswerToPlainText = "-ERR this port requires TLS\r\n";

// The header of a record, and that of the handshake message in it.
constexpr size_t kHelloHeadersBytes = 9;
// OpenSSL refuses a longer hello.
constexpr size_t kHelloBytesMax = size_t{128} * 1024;

// OpenSSL allocates the whole hello as soon as it knows its size.
size_t hello_bytes(std::string_view headers) {
  if (headers.size() < kHelloHeadersBytes) return 0;
  const auto byte = [&](size_t at) { return size_t{static_cast<unsigned char>(headers[at])}; };
  const bool size_is_split = (byte(3) << 8 | byte(4)) < 4;
  if (size_is_split) return kHelloBytesMax;
  return std::min(kHelloBytesMax, byte(6) << 16 | byte(7) << 8 | byte(8));
}

// SSL_get_error would blame this stream for an older error. Looking is much cheaper than clearing.
void forget_tls_errors() {
  if (ERR_peek_error() != 0) ERR_clear_error();
}

// A zero byte does not end the name, which could then pass for a shorter one.
void add_certified_name(const ASN1_STRING* name, std::vector<std::string>& names) {
  unsigned char* text = nullptr;
  const int size = ASN1_STRING_to_UTF8(&text, name);
  if (size > 0) names.emplace_back(reinterpret_cast<const char*>(text), static_cast<size_t>(size));
  OPENSSL_free(text);
}

}  // namespace

const BIO_METHOD* TlsStream::transport() {
  static const BIO_METHOD* const kMethod = [] {
    BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "kvorum");
    CHECK(method != nullptr);
    BIO_meth_set_read_ex(method, &pull);
    BIO_meth_set_write_ex(method, &push);
    BIO_meth_set_ctrl(
        method, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return method;
  }();
  return kMethod;
}

int TlsStream::pull(BIO* bio, char* data, size_t size, size_t* done) {
  std::string_view& input = static_cast<TlsStream*>(BIO_get_data(bio))->input_;
  *done = input.copy(data, size);
  input.remove_prefix(*done);
  BIO_clear_retry_flags(bio);
  if (*done > 0) return 1;
  BIO_set_retry_read(bio);
  return 0;
}

int TlsStream::push(BIO* bio, const char* data, size_t size, size_t* done) {
  static_cast<TlsStream*>(BIO_get_data(bio))->output_.append(data, size);
  *done = size;
  return 1;
}

TlsStream::TlsStream(const TlsContext& context, TlsRole role) : ssl_(SSL_new(context.native())) {
  BIO* bio = BIO_new(transport());
  CHECK(ssl_ != nullptr && bio != nullptr, "out of memory for a TLS connection");
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_, bio, bio);
  if (role != TlsRole::kConnects) {
    if (role == TlsRole::kAcceptsHttp2) SSL_set_app_data(ssl_, this);
    SSL_set_accept_state(ssl_);
    awaits_hello_ = true;
  } else {
    stopped(SSL_connect(ssl_));
  }
}

TlsStream::~TlsStream() {
  SSL_free(ssl_);
}

size_t TlsStream::decrypt(std::string_view records, std::span<char> room) {
  CHECK(room.size() >= records.size() + kRecordBytesMax);
  if (std::exchange(awaits_hello_, false) && !records.starts_with(char{SSL3_RT_HANDSHAKE})) {
    output_ = kAnswerToPlainText;
    failure_ = "the other side sent plain text";
  }
  if (!established_) {
    first_bytes_.append(records.substr(0, kHelloHeadersBytes - first_bytes_.size()));
    handshake_bytes_ += records.size();
  }
  forget_tls_errors();
  size_t filled = 0;
  for (input_ = records; !input_.empty() && !ended_ && failure_.empty();) {
    size_t got = 0;
    const int result = SSL_read_ex(ssl_, room.data() + filled, room.size() - filled, &got);
    if (result == 1) {
      filled += got;
    } else {
      stopped(result);
    }
    established_ = established_ || SSL_is_init_finished(ssl_) == 1;
  }
  input_ = {};
  if (output_.size() > kUnsentRecordBytesMax) failure_ = "the other side does not read its alerts";
  return filled;
}

size_t TlsStream::incomplete_bytes() const {
  if (!established_) return std::max(handshake_bytes_, hello_bytes(first_bytes_));
  return SSL_has_pending(ssl_) == 1 ? kRecordBytesMax : 0;
}

bool TlsStream::is_certified() const {
  return established_ && SSL_get0_peer_certificate(ssl_) != nullptr &&
         SSL_get_verify_result(ssl_) == X509_V_OK;
}

std::vector<std::string> TlsStream::certified_names(CertificateField field) const {
  std::vector<std::string> names;
  if (!is_certified()) return names;
  const X509* certificate = SSL_get0_peer_certificate(ssl_);
  if (field == CertificateField::kCommonName) {
    const X509_NAME* subject = X509_get_subject_name(certificate);
    const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (at >= 0)
      add_certified_name(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)), names);
    return names;
  }
  auto* others = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  for (int i = 0; i < sk_GENERAL_NAME_num(others); ++i) {
    int type = 0;
    const void* name = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(others, i), &type);
    if (type == GEN_URI) add_certified_name(static_cast<const ASN1_STRING*>(name), names);
  }
  GENERAL_NAMES_free(others);
  return names;
}

void TlsStream::stopped(int result) {
  const int why = SSL_get_error(ssl_, result);
  if (why == SSL_ERROR_WANT_READ) return;
  if (why == SSL_ERROR_ZERO_RETURN) {
    ended_ = true;
    return;
  }
  failure_ = take_tls_error();
  if (const auto verdict = SSL_get_verify_result(ssl_); verdict != X509_V_OK) {
    failure_ += fmt::format(" ({})", X509_verify_cert_error_string(verdict));
  }
}

// Small pieces share a record, because copying them costs less than a record for each.
void TlsStream::encrypt(std::span<const iovec> pieces, size_t size) {
  output_.reserve(output_.size() + size + (size / kRecordBytesMax + 1) * kRecordOverheadMax);
  std::array<char, kRecordBytesMax> record;
  size_t filled = 0;
  for (const iovec& piece : pieces) {
    std::string_view bytes(static_cast<const char*>(piece.iov_base), std::min(piece.iov_len, size));
    if (filled == 0 && bytes.size() == size) return write(bytes);
    size -= bytes.size();
    while (!bytes.empty()) {
      const size_t copied = bytes.copy(record.data() + filled, record.size() - filled);
      bytes.remove_prefix(copied);
      filled += copied;
      if (filled == record.size()) write({record.data(), std::exchange(filled, 0)});
    }
  }
  write({record.data(), filled});
}

void TlsStream::write(std::string_view bytes) {
  if (bytes.empty() || !failure_.empty()) return;
  size_t written = 0;
  if (SSL_write_ex(ssl_, bytes.data(), bytes.size(), &written) != 1) failure_ = take_tls_error();
}

void TlsStream::finish() {
  if (!established_ || !failure_.empty()) return;
  SSL_shutdown(ssl_);
  forget_tls_errors();
}

void TlsStream::consume(size_t size) {
  sent_ += size;
  if (sent_ < output_.size()) return;
  sent_ = 0;
  output_.clear();
  if (output_.capacity() > kKeptRecordBytesMax) output_.shrink_to_fit();
}

}  // namespace kvorum::net
