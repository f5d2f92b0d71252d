#include <kvorum/kvorum.h>

#include <iostream>

int main(int argc, char** argv) {
  if (argc < 3) return 2;  // member <data folder> <own port> [<address of another member>]
  kvorum::Options options{{"node.data_dir", argv[1]}, {"raft.peer_port", argv[2]}};
  if (argc > 3) options["raft.join"] = argv[3];
  const kvorum::Node node = kvorum::Node::open(options).value();

  node.on_status([](const kvorum::Status& now) {
    if (now.leader != 0)
      std::cout << (now.leads() ? "leading" : "following") << " in term " << now.term << std::endl;
  });
  const kvorum::Watch watch = node.watch("message").value();
  watch.each([](const kvorum::Result<kvorum::Event>& event) {
    std::cout << (event.ok() ? "got " + event.value().value : event.error().what()) << std::endl;
  });
  for (std::string line; std::getline(std::cin, line);) {
    const kvorum::Result<> written = node.put("message", line).wait();
    if (!written.ok()) std::cerr << written.error().what() << '\n';
  }
}
