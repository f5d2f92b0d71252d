#include "checks/prober.h"

#include <curl/curl.h>

#include <cerrno>
#include <cstddef>
#include <cstring>
#include <utility>

#include "net/fd.h"

namespace kvorum::checks {

using client::Health;

namespace {

// For the headers and the body together. The rest of a body is not read.
constexpr size_t kResponseBytesMax = size_t{256} << 10;
constexpr long kReceiveBufferBytes = 4096;
constexpr long kAuthoritiesAreFreshS = 300;

Health health_of_status(long status) {
  if (status == 429) return Health::kWarning;
  return status / 100 == 2 ? Health::kPassing : Health::kCritical;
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
class Prober::Transfer {
 public:
  Transfer(Prober& prober, uint64_t id, const Target& target)
      : prober_(prober), id_(id), target_(target), timer_(prober.loop_, [this] { on_timeout(); }) {
    timer_.once(target.timeout);
    for (const std::string& header : target.headers) headers_.add(header);
  }

  ~Transfer() {
    prober_.names_.cancel(target_.host, id_);
    release();
  }

  static Transfer* of(CURL* easy) {
    void* transfer = nullptr;
    curl_easy_getinfo(easy, CURLINFO_PRIVATE, &transfer);
    return static_cast<Transfer*>(transfer);
  }

  void on_resolved(const HostNames::Answer& answer) {
    if (answer.is_local_trouble) note_trouble(answer.error);
    addresses_ = answer.addresses;
    addresses_.empty() ? finish(Health::kCritical, answer.error) : try_next_address();
  }

  void on_ended(CURLcode code) {
    if (status_ != 0) return finish_with_status();
    if (code == CURLE_OK && target_.method.empty()) return finish(Health::kPassing, "Success");
    const int error = static_cast<int>(number(CURLINFO_OS_ERRNO));
    const std::string& address = addresses_[tried_ - 1];
    if (!refused_) {
      reason_ = error != 0 ? net::errno_text(error) : curl_easy_strerror(code);
      if (code == CURLE_OK || code == CURLE_UNSUPPORTED_PROTOCOL) reason_ = "the reply is not HTTP";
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
    target_.method.empty() ? set(CURLOPT_CONNECT_ONLY, 1L) : configure_request();
    if (configured_ && curl_multi_add_handle(prober_.multi_->handle, easy_) == CURLM_OK) return;
    note_trouble("libcurl cannot start the request");
    finish(Health::kCritical, {});
  }

  void configure_connection() {
    set(CURLOPT_PRIVATE, this);
    set(CURLOPT_URL, target_.url.c_str());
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
    const long share_ms = target_.timeout.count() / static_cast<long>(addresses_.size());
    set(CURLOPT_CONNECTTIMEOUT_MS, share_ms + 1);
  }

  void configure_request() {
    const std::string& method = target_.method;
    if (method == "HEAD") {
      set(CURLOPT_NOBODY, 1L);
    } else if (!target_.body.empty() || method == "POST" || method == "PUT" || method == "PATCH") {
      set(CURLOPT_POSTFIELDSIZE, static_cast<long>(target_.body.size()));
      set(CURLOPT_POSTFIELDS, target_.body.data());
    }
    set(CURLOPT_CUSTOMREQUEST, method.c_str());
    set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    set(CURLOPT_HTTPHEADER, headers_.get());
    set(CURLOPT_HEADERFUNCTION, on_header);
    set(CURLOPT_HEADERDATA, this);
    set(CURLOPT_WRITEFUNCTION, on_bytes);
    set(CURLOPT_WRITEDATA, this);
    // With a folder of authorities, libcurl would parse the whole bundle for each connection.
    const char* const none = nullptr;
    set(CURLOPT_CAPATH, none);
    set(CURLOPT_CA_CACHE_TIMEOUT, kAuthoritiesAreFreshS);
    if (!target_.verifies) {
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

  static size_t on_bytes(char*, size_t, size_t bytes, void* self) {
    size_t& received = static_cast<Transfer*>(self)->received_bytes_;
    received += bytes;
    return received > kResponseBytesMax ? 0 : bytes;
  }

  static size_t on_header(char* data, size_t, size_t bytes, void* self) {
    Transfer& transfer = *static_cast<Transfer*>(self);
    if (const std::string_view line(data, bytes); line == "\r\n" || line == "\n") {
      const long status = transfer.number(CURLINFO_RESPONSE_CODE);
      if (status >= 200) transfer.status_ = status;
    }
    return on_bytes(data, 1, bytes, self);
  }

  void on_timeout() {
    if (status_ != 0) return finish_with_status();
    if (addresses_.empty()) note_trouble("the name servers do not answer");
    finish(Health::kCritical, fmt::format("no answer within {} ms", target_.timeout.count()));
  }

  void finish_with_status() {
    trouble_.clear();
    finish(health_of_status(status_), std::to_string(status_));
  }

  // Destroys this object.
  void finish(Health health, std::string_view detail) {
    if (health == Health::kCritical && !trouble_.empty()) {
      prober_.done_(id_, std::nullopt, trouble_);
    } else {
      prober_.done_(id_, health, fmt::format("{}: {}", target_.label, detail));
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
  const Target& target_;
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
  std::string reason_;
  std::string trouble_;
};

// It is never cleaned up, because the host program of an embedded node may use libcurl too.
Status Prober::prepare_library() {
  static const CURLcode code = curl_global_init(CURL_GLOBAL_DEFAULT);
  if (code != CURLE_OK) return fail("libcurl cannot start: {}", curl_easy_strerror(code));
  return ok();
}

Prober::Prober(net::EventLoop& loop, const Settings& settings, HostNames& names, Done done)
    : loop_(loop),
      settings_(settings),
      names_(names),
      done_(std::move(done)),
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
  Transfer* transfer = (transfers_[id] = std::make_unique<Transfer>(*this, id, target)).get();
  names_.find(target.host, id, [transfer](const auto& answer) { transfer->on_resolved(answer); });
}

void Prober::cancel(uint64_t id) {
  transfers_.erase(id);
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
