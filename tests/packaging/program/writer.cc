// writer [<option> <value>]...
// Keeps writing new keys, and runs each line of its input as a command. It prints these lines:
//   acked <key>
//   leader <term> <leader's id> <own id>
//   reply <word>...
#include <kvorum/kvorum.h>

#include <cstdio>
#include <iostream>
#include <iterator>
#include <sstream>
#include <thread>

namespace {

void print(const std::string& line) {
  std::puts(line.c_str());
  std::fflush(stdout);
}

std::string flatten(const kvorum::Reply& reply) {
  std::string words = reply.text;
  for (const kvorum::Reply& element : reply.elements) words += " " + flatten(element);
  return words;
}

void write_keys(const kvorum::Node& node, const std::stop_token& stop) {
  const std::string prefix = std::to_string(node.status().node) + "/";
  while (!stop.stop_requested()) {
    const auto now = std::chrono::steady_clock::now().time_since_epoch();
    const std::string key = prefix + std::to_string(now.count());
    if (node.put(key, "value").wait().ok()) print("acked " + key);
    std::this_thread::sleep_for(std::chrono::milliseconds(1));  // leaves CPU time for other tests
  }
}

}  // namespace

int main(int argc, char** argv) {
  kvorum::Options options;
  for (int i = 1; i + 1 < argc; i += 2) options[argv[i]] = argv[i + 1];
  const kvorum::Node node = kvorum::Node::open(options).value();
  node.on_status([](const kvorum::Status& now) {
    if (now.leader == 0) return;
    print("leader " + std::to_string(now.term) + " " + std::to_string(now.leader) + " " +
          std::to_string(now.node));
  });
  const std::jthread load([&](const std::stop_token& stop) { write_keys(node, stop); });
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words(line);
    const std::vector<std::string> command(std::istream_iterator<std::string>{words}, {});
    const auto reply = node.execute(command, kvorum::Consistency::kLinearizable).wait();
    if (!reply.ok()) std::cerr << reply.error().what() << '\n';
    print("reply " + (reply.ok() ? flatten(reply.value()) : ""));
  }
}
