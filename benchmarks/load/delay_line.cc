// Relays the peer connections of a cluster on loopback, and delays those between different sites.
// Reads its orders from standard input, and answers each with an empty line:
//
//   route <port> <target port> <site>     node <id> <site>     delay <milliseconds one way>
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <deque>
#include <iostream>
#include <list>
#include <map>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "base/check.h"

namespace kvorum::benchmarks {
namespace {

using Clock = std::chrono::steady_clock;

struct Socket {
  explicit Socket(int descriptor) : fd(descriptor) {
    const int on = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  }
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;
  ~Socket() { close(fd); }

  // `action` is bind or connect.
  bool at(uint16_t port, int (*action)(int, const sockaddr*, socklen_t)) const {
    const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
    return action(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
  }

  const int fd;
};

struct Route {
  Socket listener{socket(AF_INET, SOCK_STREAM, 0)};
  uint16_t target = 0;
  std::string site;
};

// One direction of a connection.
struct Direction {
  std::shared_ptr<Socket> from;
  std::shared_ptr<Socket> to;
  std::string site;  // of the acceptor, until the dialler's greeting has been read
  bool distant = false;
  bool ended = false;
  std::deque<std::pair<Clock::time_point, std::string>> pieces = {};
};

class DelayLine {
 public:
  // Returns false at the end of the orders.
  bool turn() {
    std::vector<pollfd> polled{{STDIN_FILENO, POLLIN, 0}};
    for (const Route& route : routes_) polled.push_back({route.listener.fd, POLLIN, 0});
    for (const Direction& each : directions_)
      polled.push_back({each.ended ? -1 : each.from->fd, POLLIN, 0});
    poll(polled.data(), polled.size(), 1);
    auto event = polled.begin() + 1 + static_cast<std::ptrdiff_t>(routes_.size());
    for (Direction& direction : directions_) {
      if ((event++)->revents != 0) receive(direction);
      pass_on(direction);
    }
    directions_.remove_if([](const Direction& each) { return each.ended && each.pieces.empty(); });
    event = polled.begin() + 1;
    for (const Route& route : routes_) {
      if ((event++)->revents != 0) take_connection(route);
    }
    return polled[0].revents == 0 || obey();
  }

 private:
  bool obey() {
    std::string line;
    if (!std::getline(std::cin, line)) return false;
    std::istringstream words(line);
    std::string order;
    words >> order;
    if (order == "route") {
      uint16_t port = 0;
      Route& route = routes_.emplace_back();
      words >> port >> route.target >> route.site;
      CHECK(route.listener.at(port, bind) && listen(route.listener.fd, SOMAXCONN) == 0, "port {}",
            port);
    } else if (order == "node") {
      std::string id;
      words >> id;
      words >> sites_[id];
    } else {
      words >> delay_ms_;
    }
    std::cout << std::endl;
    return true;
  }

  void take_connection(const Route& route) {
    const auto dialler = std::make_shared<Socket>(accept(route.listener.fd, nullptr, nullptr));
    const auto acceptor = std::make_shared<Socket>(socket(AF_INET, SOCK_STREAM, 0));
    if (!acceptor->at(route.target, connect)) return;
    directions_.push_back({dialler, acceptor, route.site});
    directions_.push_back({acceptor, dialler, ""});
  }

  // Messages only travel from the dialler, whose id is the fifth word of its greeting.
  void receive(Direction& direction) {
    const ssize_t got = read(direction.from->fd, buffer_.data(), buffer_.size());
    direction.ended = got <= 0;
    std::string piece(buffer_.data(), direction.ended ? 0 : static_cast<size_t>(got));
    if (!direction.site.empty()) {
      std::istringstream words(piece);
      std::string id;
      for (int line = 0; line < 11; ++line) words >> id;
      direction.distant = sites_[id] != direction.site;
      direction.site.clear();
    }
    const std::chrono::milliseconds delay(direction.distant ? delay_ms_ : 0);
    direction.pieces.emplace_back(Clock::now() + delay, std::move(piece));
  }

  static void pass_on(Direction& direction) {
    const Clock::time_point now = Clock::now();
    std::string due;
    for (auto& pieces = direction.pieces; !pieces.empty() && pieces.front().first <= now;
         pieces.pop_front()) {
      due += pieces.front().second;
    }
    if (!due.empty()) send(direction.to->fd, due.data(), due.size(), MSG_NOSIGNAL);
    if (direction.ended && direction.pieces.empty()) shutdown(direction.to->fd, SHUT_WR);
  }

  std::list<Route> routes_;
  std::list<Direction> directions_;
  std::map<std::string, std::string> sites_;
  int64_t delay_ms_ = 0;
  std::array<char, 1 << 18> buffer_{};
};

}  // namespace
}  // namespace kvorum::benchmarks

int main() {
  const auto line = std::make_unique<kvorum::benchmarks::DelayLine>();
  while (line->turn()) {
  }
}
