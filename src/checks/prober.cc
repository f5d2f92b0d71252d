#include "checks/prober.h"

#include <curl/curl.h>

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <utility>

#include "base/file_text.h"
#include "base/parse_number.h"
#include "checks/grpc_health.h"
#include "net/fd.h"

namespace kvorum::checks {

using client::Health;

namespace {

// For the headers and the body together. The rest of a body is not read.
constexpr size_t kResponseBytesMax = size_t{256} << 10;
constexpr long kReceiveBufferBytes = 4096;
constexpr long kAuthoritiesAreFreshS = 300;
constexpr size_t kGrpcBodyBytesMax = 4096;
// With redirects, as in Go.
constexpr size_t kRequestsMax = 10;

bool is_redirect(long status) {
  return (status >= 301 && status <= 303) || status == 307 || status == 308;
}

Health health_of_status(long status) {
  if (status == 429) return Health::kWarning;
  return status / 100 == 2 ? Health::kPassing : Health::kCritical;
}

bool is_protocol_error(CURLcode code) {
  return code == CURLE_OK || code == CURLE_HTTP2 || code == CURLE_HTTP2_STREAM ||
         code == CURLE_GOT_NOTHING || code == CURLE_UNSUPPORTED_PROTOCOL;
}

bool is_shortage(int error) {
  return error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM;
}

}  // namespace

class CurlList {
 public:
  void add(const std::string& line) {
    list_.reset(curl_slist_append(list_.release(), line.c_str()));
  }
  curl_slist* get() const { return list_.get(); }

 private:
  std::unique_ptr<curl_slist, void (*)(curl_slist*)> list_{nullptr, curl_slist_free_all};
};

struct Prober::Multi {
  ~Multi() { curl_multi_cleanup(handle); }
  CURLM* const handle = curl_multi_init();
};

// One probe. It tries the addresses of its host in turn, until one accepts the connection.
// It follows redirects itself, because libcurl would resolve their hosts.
class Prober::Transfer {
 public:
  Transfer(Prober& prober, uint64_t id, const Target& target)
      : prober_(prober), id_(id), first_(target), timer_(prober.loop_, [this] { on_timeout(); }) {
    timer_.once(target.timeout);
  }

  ~Transfer() {
    prober_.names_.cancel(target().host, id_);
    release();
  }

  // May destroy this object.
  void begin_request() {
    headers_ = CurlList();
    for (const std::string& header : target().headers) headers_.add(header);
    addresses_.clear();
    tried_ = 0;
    received_bytes_ = 0;
    status_ = 0;
    reason_.clear();
    trouble_.clear();
    prober_.names_.find(target().host, id_, [this](const auto& answer) { on_resolved(answer); });
  }

  static Transfer* of(CURL* easy) {
    void* transfer = nullptr;
    curl_easy_getinfo(easy, CURLINFO_PRIVATE, &transfer);
    return static_cast<Transfer*>(transfer);
  }

  void on_ended(CURLcode code) {
    if (is_redirected()) return follow_redirect();
    if (status_ != 0) return finish_with_status();
    if (code == CURLE_OK && target().method.empty()) return finish(Health::kPassing, "Success");
    const int error = static_cast<int>(number(CURLINFO_OS_ERRNO));
    const std::string& address = addresses_[tried_ - 1];
    if (!refused_) {
      reason_ = error != 0 ? net::errno_text(error) : curl_easy_strerror(code);
      if (code == CURLE_OK || code == CURLE_UNSUPPORTED_PROTOCOL) reason_ = "the reply is not HTTP";
      if (is_grpc() && is_protocol_error(code)) reason_ = "the reply is not gRPC; does it use TLS?";
      if (received_bytes_ > kResponseBytesMax) reason_ = "the headers of the reply are too long";
    } else if (reason_.empty()) {
      reason_ =
          fmt::format("{} is not allowed; add its network to services.check_networks", address);
    }
    // For IPv6, the same error also means that this machine has no such address.
    const bool lacks_ports = error == EADDRNOTAVAIL && !address.starts_with('[');
    if (is_shortage(error) || lacks_ports || code == CURLE_SSL_CACERT_BADFILE)
      note_trouble(reason_);
    // Also libcurl's answer to a header line beyond its own limit.
    if (code == CURLE_OUT_OF_MEMORY) reason_ = "a header of the reply is too long";
    const bool unreached = code == CURLE_COULDNT_CONNECT || code == CURLE_OPERATION_TIMEDOUT;
    if (unreached && tried_ < addresses_.size()) return try_next_address();
    finish(Health::kCritical, reason_);
  }

  void note_trouble(std::string_view what) { trouble_ = what; }

 private:
  const Target& target() const { return redirected_ ? *redirected_ : first_; }
  bool is_grpc() const { return first_.kind == client::Check::Kind::kGrpc; }
  bool is_redirected() const { return first_.follows_redirects && is_redirect(status_); }

  void on_resolved(const HostNames::Answer& answer) {
    if (answer.is_local_trouble) note_trouble(answer.error);
    addresses_ = answer.addresses;
    addresses_.empty() ? finish(Health::kCritical, answer.error) : try_next_address();
  }

  void follow_redirect() {
    trouble_.clear();
    curl_header* location = nullptr;
    if (curl_easy_header(easy_, "Location", 0, CURLH_HEADER, -1, &location) != CURLHE_OK) {
      return finish(Health::kCritical, fmt::format("{} without a Location", status_));
    }
    if (++redirects_ == kRequestsMax) {
      return finish(Health::kCritical, fmt::format("stopped after {} redirects", kRequestsMax));
    }
    Result<Target> next = target().redirected(status_, location->value, first_);
    if (!next) return finish(Health::kCritical, next.error().message);
    release();
    redirected_ = std::make_unique<Target>(std::move(*next));
    begin_request();
  }

  template <class Value>
  void set(CURLoption option, Value value) {
    configured_ = curl_easy_setopt(easy_, option, value) == CURLE_OK && configured_;
  }

  long number(CURLINFO what) const {
    long value = 0;
    curl_easy_getinfo(easy_, what, &value);
    return value;
  }

  void try_next_address() {
    release();
    easy_ = curl_easy_init();
    refused_ = false;
    route_ = CurlList();
    route_.add(fmt::format("::{}:", addresses_[tried_++]));
    configure_connection();
    target().method.empty() ? set(CURLOPT_CONNECT_ONLY, 1L) : configure_request();
    configure_tls();
    if (configured_ && curl_multi_add_handle(prober_.multi_->handle, easy_) == CURLM_OK) return;
    note_trouble("libcurl cannot start the request");
    finish(Health::kCritical, {});
  }

  void configure_connection() {
    set(CURLOPT_PRIVATE, this);
    set(CURLOPT_URL, target().url.c_str());
    set(CURLOPT_CONNECT_TO, route_.get());
    set(CURLOPT_PROTOCOLS_STR, "http,https");
    set(CURLOPT_PROXY, "");
    set(CURLOPT_NETRC, long{CURL_NETRC_IGNORED});
    set(CURLOPT_FOLLOWLOCATION, 0L);
    set(CURLOPT_OPENSOCKETFUNCTION, open_socket);
    set(CURLOPT_OPENSOCKETDATA, this);
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_FRESH_CONNECT, 1L);
    set(CURLOPT_FORBID_REUSE, 1L);
    set(CURLOPT_BUFFERSIZE, kReceiveBufferBytes);
    // libcurl caches numeric addresses too, and walks that cache after each transfer.
    set(CURLOPT_DNS_CACHE_TIMEOUT, 0L);
    if (tried_ == addresses_.size()) return;
    const long share_ms = target().timeout.count() / static_cast<long>(addresses_.size());
    set(CURLOPT_CONNECTTIMEOUT_MS, share_ms + 1);
  }

  void configure_request() {
    const std::string& method = target().method;
    if (method == "HEAD") {
      set(CURLOPT_NOBODY, 1L);
    } else if (!target().body.empty() || method == "POST" || method == "PUT" || method == "PATCH") {
      set(CURLOPT_POSTFIELDSIZE, static_cast<long>(target().body.size()));
      set(CURLOPT_POSTFIELDS, target().body.data());
    }
    set(CURLOPT_CUSTOMREQUEST, method.c_str());
    set(CURLOPT_PATH_AS_IS, 1L);
    set(CURLOPT_HTTP_VERSION,
        long{is_grpc() ? CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE : CURL_HTTP_VERSION_1_1});
    set(CURLOPT_HTTPHEADER, headers_.get());
    set(CURLOPT_HEADERFUNCTION, on_header);
    set(CURLOPT_HEADERDATA, this);
    set(CURLOPT_WRITEFUNCTION, on_body);
    set(CURLOPT_WRITEDATA, this);
  }

  void configure_tls() {
    // A server of another protocol may refuse a client that offers HTTP.
    if (target().method.empty()) set(CURLOPT_SSL_ENABLE_ALPN, 0L);
    // With a folder of authorities, libcurl would parse the whole bundle for each connection.
    const char* const none = nullptr;
    set(CURLOPT_CAPATH, none);
    set(CURLOPT_CA_CACHE_TIMEOUT, kAuthoritiesAreFreshS);
    if (!target().verifies) {
      set(CURLOPT_SSL_VERIFYPEER, 0L);
      set(CURLOPT_SSL_VERIFYHOST, 0L);
      set(CURLOPT_CAINFO, none);
    } else if (!prober_.settings_.ca_file.empty()) {
      set(CURLOPT_CAINFO, prober_.settings_.ca_file.c_str());
    }
  }

  static curl_socket_t open_socket(void* self, curlsocktype, curl_sockaddr* to) {
    Transfer& transfer = *static_cast<Transfer*>(self);
    net::SocketAddress address;
    address.size = std::min<socklen_t>(to->addrlen, sizeof address.storage);
    // The address is longer than the type of its member.
    const char* bytes = reinterpret_cast<const char*>(to) + offsetof(curl_sockaddr, addr);
    std::memcpy(&address.storage, bytes, address.size);
    transfer.refused_ = !transfer.prober_.settings_.allows(address);
    if (transfer.refused_) return CURL_SOCKET_BAD;
    const int fd = socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
    if (fd < 0 && is_shortage(errno)) transfer.note_trouble(net::errno_text(errno));
    transfer.socket_ = fd;
    return fd;
  }

  size_t accept(size_t bytes) {
    received_bytes_ += bytes;
    return received_bytes_ > kResponseBytesMax ? 0 : bytes;
  }

  static size_t on_body(char* data, size_t, size_t bytes, void* self) {
    Transfer& transfer = *static_cast<Transfer*>(self);
    if (transfer.is_grpc()) {
      if (transfer.grpc_body_.size() + bytes > kGrpcBodyBytesMax) return 0;
      transfer.grpc_body_.append(data, bytes);
    }
    return transfer.accept(bytes);
  }

  // Also receives trailers. The body of a redirect is not read.
  static size_t on_header(char* data, size_t, size_t bytes, void* self) {
    constexpr std::string_view kGrpcStatus = "grpc-status:";
    Transfer& transfer = *static_cast<Transfer*>(self);
    if (const std::string_view line(data, bytes); line == "\r\n" || line == "\n") {
      const long status = transfer.number(CURLINFO_RESPONSE_CODE);
      if (status >= 200) transfer.status_ = status;
    } else if (line.starts_with(kGrpcStatus)) {
      transfer.grpc_code_ = parse_number<unsigned>(without_blanks(line.substr(kGrpcStatus.size())));
    }
    return transfer.is_redirected() ? 0 : transfer.accept(bytes);
  }

  void on_timeout() {
    if (status_ != 0 && !is_grpc()) return finish_with_status();
    if (addresses_.empty()) note_trouble("the name servers do not answer");
    finish(Health::kCritical, fmt::format("no answer within {} ms", target().timeout.count()));
  }

  void finish_with_status() {
    trouble_.clear();
    if (!is_grpc()) return finish(health_of_status(status_), std::to_string(status_));
    const Status serving = judge_grpc_health(grpc_code_, grpc_body_);
    serving ? finish(Health::kPassing, "SERVING")
            : finish(Health::kCritical, serving.error().message);
  }

  // Destroys this object.
  void finish(Health health, std::string_view detail) {
    if (health == Health::kCritical && !trouble_.empty()) {
      prober_.done_(id_, std::nullopt, trouble_);
    } else {
      const bool is_elsewhere = redirected_ && health != Health::kPassing;
      const std::string where = is_elsewhere ? redirected_->label + ": " : "";
      prober_.done_(id_, health, fmt::format("{}: {}{}", first_.label, where, detail));
    }
    prober_.cancel(id_);
  }

  void release() {
    if (easy_ == nullptr) return;
    prober_.without_watch(socket_,
                          [this] { curl_multi_remove_handle(prober_.multi_->handle, easy_); });
    curl_easy_cleanup(std::exchange(easy_, nullptr));
  }

  Prober& prober_;
  const uint64_t id_;
  const Target& first_;
  std::unique_ptr<Target> redirected_;
  size_t redirects_ = 0;
  net::Timer timer_;
  CurlList headers_;
  CurlList route_;
  CURL* easy_ = nullptr;
  int socket_ = -1;  // the last one that was opened; libcurl closes it
  bool configured_ = true;
  std::vector<std::string> addresses_;
  size_t tried_ = 0;
  bool refused_ = false;  // the current address is not allowed
  size_t received_bytes_ = 0;
  long status_ = 0;  // once all headers have arrived
  std::optional<unsigned> grpc_code_;
  std::string grpc_body_;
  std::string reason_;
  std::string trouble_;
};

// It is never cleaned up, because the host program of an embedded node may use libcurl too.
Status Prober::prepare_library() {
  static const CURLcode code = curl_global_init(CURL_GLOBAL_DEFAULT);
  if (code != CURLE_OK) return fail("libcurl cannot start: {}", curl_easy_strerror(code));
  return ok();
}

Prober::Prober(net::EventLoop& loop, const Settings& settings, HostNames& names, ProbeDone done)
    : loop_(loop),
      settings_(settings),
      names_(names),
      done_(std::move(done)),
      scripts_(loop, settings, done_),
      timer_(loop, [this] { act(CURL_SOCKET_TIMEOUT, 0); }),
      multi_(std::make_unique<Multi>()) {
  const curl_socket_callback on_socket = [](CURL* easy, int socket, int what, void* self, void*) {
    static_cast<Prober*>(self)->watch(socket, what, Transfer::of(easy));
    return 0;
  };
  const curl_multi_timer_callback on_timer = [](CURLM*, long delay_ms, void* self) {
    net::Timer& timer = static_cast<Prober*>(self)->timer_;
    delay_ms < 0 ? timer.cancel() : timer.once(std::chrono::milliseconds(delay_ms));
    return 0;
  };
  curl_multi_setopt(multi_->handle, CURLMOPT_SOCKETFUNCTION, on_socket);
  curl_multi_setopt(multi_->handle, CURLMOPT_SOCKETDATA, this);
  curl_multi_setopt(multi_->handle, CURLMOPT_TIMERFUNCTION, on_timer);
  curl_multi_setopt(multi_->handle, CURLMOPT_TIMERDATA, this);
}

Prober::~Prober() = default;

void Prober::start(uint64_t id, const Target& target) {
  if (target.kind == client::Check::Kind::kScript) return scripts_.start(id, target);
  (transfers_[id] = std::make_unique<Transfer>(*this, id, target))->begin_request();
}

void Prober::cancel(uint64_t id) {
  transfers_.erase(id);
  scripts_.cancel(id);
}

void Prober::watch(int socket, int what, Transfer* transfer) {
  watches_.erase(socket);
  if (what == CURL_POLL_REMOVE) return;
  using Events = net::SocketWatch::Events;
  const Events wanted{(what & CURL_POLL_IN) != 0, (what & CURL_POLL_OUT) != 0};
  Watch& added = watches_[socket];
  added.what = what;
  added.events.emplace(loop_, socket, wanted, [this, socket](Events is) {
    act(socket, (is.read ? CURL_CSELECT_IN : 0) | (is.write ? CURL_CSELECT_OUT : 0));
  });
  if (!added.events->is_active() && transfer != nullptr) {
    transfer->note_trouble("the kernel cannot watch more sockets");
  }
}

// libcurl 7.88 closes a connecting socket before it ends the watch. By then, another thread may
// have opened a file with that number. So the watch pauses during a call that may close its socket.
void Prober::without_watch(int socket, const std::function<void()>& call) {
  auto found = watches_.find(socket);
  if (found != watches_.end()) found->second.events.reset();
  call();
  found = watches_.find(socket);
  if (found != watches_.end() && !found->second.events) watch(socket, found->second.what, nullptr);
}

void Prober::act(int socket, int events) {
  int count = 0;
  without_watch(socket, [&] { curl_multi_socket_action(multi_->handle, socket, events, &count); });
  while (const CURLMsg* message = curl_multi_info_read(multi_->handle, &count)) {
    if (message->msg != CURLMSG_DONE) continue;
    Transfer::of(message->easy_handle)->on_ended(message->data.result);
  }
}

}  // namespace kvorum::checks
