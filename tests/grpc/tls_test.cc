#include <openssl/pem.h>
#include <openssl/ssl.h>

#include "tests/grpc/rig.h"

namespace kvorum::grpc {
namespace {

template <class T>
using OpenSslPtr = std::unique_ptr<T, void (*)(T*)>;

std::shared_ptr<const net::TlsContext> self_signed_context() {
  const OpenSslPtr<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"), EVP_PKEY_free);
  const OpenSslPtr<X509> certificate(X509_new(), X509_free);
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), 0);
  X509_gmtime_adj(X509_getm_notAfter(certificate.get()), 3600);
  X509_set_pubkey(certificate.get(), key.get());
  EXPECT_GT(X509_sign(certificate.get(), key.get(), nullptr), 0);
  const TempFolder folder;
  const std::string path = folder.path() + "/both.pem";
  OpenSslPtr<BIO> file(BIO_new_file(path.c_str(), "w"), BIO_free_all);
  PEM_write_bio_X509(file.get(), certificate.get());
  PEM_write_bio_PrivateKey(file.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  file.reset();
  return net::TlsContext::load({path, path, "", net::TlsVerify::kOff}).value();
}

class GrpcTls : public testing::Test {
 protected:
  // The protocol that the server chooses from a list in ALPN's format.
  std::string shake_hands(const net::Fd& socket, std::string_view offers) {
    ssl.reset(SSL_new(context->native()));
    SSL_set_fd(ssl.get(), socket.get());
    SSL_set_alpn_protos(ssl.get(), reinterpret_cast<const unsigned char*>(offers.data()),
                        static_cast<unsigned>(offers.size()));
    bool done = false;
    rig.until([&] { return done = done || SSL_connect(ssl.get()) == 1; });
    const unsigned char* chosen = nullptr;
    unsigned size = 0;
    SSL_get0_alpn_selected(ssl.get(), &chosen, &size);
    return {chosen, chosen + size};
  }

  const std::shared_ptr<const net::TlsContext> context = self_signed_context();
  Rig rig{{.connections_max = 8, .message_bytes_max = 100, .tls = [&] { return context; }}};
  OpenSslPtr<SSL> ssl{nullptr, SSL_free};
};

TEST_F(GrpcTls, AgreesToHttp2AndServesACall) {
  const net::Fd socket = rig.dial();
  EXPECT_EQ(shake_hands(socket, "\x08http/1.1\x02h2"), "h2");
  Peer peer(kPeerWindowBytes);
  Asked& asked = peer.unary("/echo", "secret");
  peer.session.take_output(peer.unsent);
  ASSERT_GT(SSL_write(ssl.get(), peer.unsent.data(), static_cast<int>(peer.unsent.size())), 0);
  rig.until([&] {
    char input[4096];
    const int size = SSL_read(ssl.get(), input, sizeof(input));
    if (size > 0) peer.receive({input, static_cast<size_t>(size)});
    return asked.closed.has_value();
  });
  EXPECT_EQ(asked.body, framed("secret"));
}

TEST_F(GrpcTls, AgreesToHttp1AndNothingElse) {
  EXPECT_EQ(shake_hands(rig.dial(), "\x08http/1.1"), "http/1.1");
  EXPECT_EQ(shake_hands(rig.dial(), "\x06spdy/3"), "");
}

TEST_F(GrpcTls, OtherPortsWithTheSameContextDoNotAgreeToHttp2) {
  auto [ours, theirs] = net::socket_pair();
  net::TestHandler handler;
  rig.test.loop.connections().add(net::Socket(std::move(theirs), context.get()), handler);
  EXPECT_EQ(shake_hands(ours, "\x02h2"), "");
}

}  // namespace
}  // namespace kvorum::grpc
