// A careless host program gets errors, and the library leaves the state of its process alone.

#include <sys/resource.h>
#include <sys/wait.h>

#include <cfenv>
#include <clocale>
#include <csignal>
#include <filesystem>
#include <fstream>

#include "child_process.h"

namespace kvorum::test {
namespace {

TEST(Misuse, BadOptionsAndAFolderInUseAreRefused) {
  const TestNode first;
  const Folder folder;
  EXPECT_EQ(code_of(Node::open({})), Code::kRefused);
  for (const Options::value_type& wrong :
       std::initializer_list<Options::value_type>{{"", ""},
                                                  {"server.port", "-1"},
                                                  {"server.io_threads", "65"},
                                                  {"config", folder.path()},
                                                  {"config", "/dev/null/file"},
                                                  {"log.file", "/dev/null/file"},
                                                  {"acl.file", "/dev/null/file"},
                                                  {"server.pid_file", "/dev/null/file"},
                                                  {"server.unix_socket", "/dev/null/file"},
                                                  {"node.data_dir", "/dev/null/folder"},
                                                  {"node.data_dir", std::string(5000, 'x')},
                                                  {"node.data_dir", first.path() + "/data"}}) {
    EXPECT_EQ(code_of(Node::open(options_in(folder, {wrong}))), Code::kRefused) << wrong.first;
  }
  first.put("a", "1").value();
  EXPECT_TRUE(Node::open(options_in(folder)).ok());
}

TEST(Misuse, ARelativeFolderInARemovedWorkingDirectoryIsRefused) {
  const Folder folder;
  const std::filesystem::path before = std::filesystem::current_path();
  const std::string removed = folder.path() + "/removed";
  std::filesystem::create_directory(removed);
  std::filesystem::current_path(removed);
  std::filesystem::remove(removed);
  EXPECT_EQ(code_of(Node::open({{"node.data_dir", "data"}})), Code::kRefused);
  std::filesystem::current_path(before);
}

TEST(Misuse, NullPointersGiveErrors) {
  const Folder folder;
  const kvorum_option option{"node.data_dir", folder.path().c_str()};
  kvorum_node* node = nullptr;
  const auto code = [](kvorum_result* result) { return code_of(Future<>(result)); };
  EXPECT_EQ(code(nullptr), Code::kRefused);
  EXPECT_EQ(code(kvorum_get(nullptr, {}, nullptr)), Code::kClosed);
  EXPECT_EQ(code(kvorum_watch_poll(nullptr, -1)), Code::kClosed);
  EXPECT_EQ(code(kvorum_open(&option, 1, nullptr)), Code::kRefused);
  ASSERT_EQ(code(kvorum_open(&option, 1, &node)), std::nullopt);
  EXPECT_EQ(code(kvorum_watch_open(node, {}, {}, 0, 0, nullptr)), Code::kRefused);
  EXPECT_EQ(code(kvorum_execute(node, {}, nullptr)), Code::kRefused);
  kvorum_node_free(node);
}

TEST(Misuse, HugeArgumentsAreRefused) {
  const TestNode node;
  const std::string huge(1 << 20, 'x');
  EXPECT_EQ(code_of(node.put(huge, "")), Code::kRefused);
  EXPECT_EQ(code_of(node.put("a", "", std::chrono::milliseconds::max())), Code::kRefused);
  EXPECT_EQ(code_of(node.get("a", {Consistency::kEventual, UINT32_MAX})), Code::kRefused);
  EXPECT_EQ(code_of(node.watch("*", {.after = std::string(50, '9')})), Code::kRefused);
  EXPECT_EQ(code_of(node.watch("*", {.after = "-"})), Code::kRefused);
  EXPECT_TRUE(node.scan("*", UINT32_MAX).value().entries.empty());
}

TEST(Misuse, EveryCommandGetsExactlyOneReply) {
  const TestNode node;
  const Reply names = node.execute({"COMMAND", "LIST"}).value();
  ASSERT_GT(names.elements.size(), 200U);
  for (const Reply& name : names.elements) {
    if (name.text == "shutdown") continue;
    const size_t bar = name.text.find('|');
    std::vector<std::string> words{name.text.substr(0, bar)};
    if (bar != std::string::npos) words.push_back(name.text.substr(bar + 1));
    // These would wait for as many seconds.
    const bool waits = name.text.starts_with('b') || name.text == "debug|sleep";
    for (; words.size() < 6; words.emplace_back(waits ? "0.001" : "1")) {
      ASSERT_TRUE(node.execute(words).ready(kPatience)) << name.text;
    }
    ASSERT_EQ(node.execute({"ECHO", name.text}).value().text, name.text);
  }
}

TEST(Misuse, ACallbackMayThrowAnything) {
  Collected<bool> called;
  const TestNode node;
  node.put("a", "1").then([](const Result<>&) { throw std::logic_error("careless"); });
  node.put("a", "2").then([](const Result<>&) { throw 42; });
  node.put("a", "3").then([&](const Result<>&) { called.add(true); });
  EXPECT_TRUE(called.reaches(1));
}

TEST(Misuse, ResultsAndWatchesOutliveANodeThatItsCallbackDestroys) {
  Collected<bool> destroyed;
  auto node = std::make_unique<TestNode>();
  const Watch watch = node->watch("other").value();
  const auto blocked = node->execute({"BLPOP", "jobs", "0"});
  node->put("a", "1").then([&](const Result<>&) {
    node.reset();
    destroyed.add(true);
  });
  ASSERT_TRUE(destroyed.reaches(1));
  EXPECT_EQ(code_of(blocked), Code::kUncertain);
  EXPECT_EQ(code_of(watch.poll(kPatience)), Code::kClosed);
}

TEST(Misuse, AForkedChildKeepsNeitherTheFolderNorThePort) {
  const Port port;
  TestNode node(Options{{"server.port", port.text()}});
  const pid_t child = fork();
  ASSERT_GE(child, 0);
  if (child == 0) {
    sleep(static_cast<unsigned>(kPatience.count()));
    std::_Exit(0);
  }
  EXPECT_NO_THROW(node.reopen());
  kill(child, SIGKILL);
  waitpid(child, nullptr, 0);
}

// The allocators of the sanitizers may be locked in the child.
#ifndef KVORUM_SANITIZE
TEST(Misuse, AForkedChildGetsErrors) {
  const TestNode node;
  const auto blocked = node.execute({"BLPOP", "jobs", "0"});
  const pid_t child = fork();
  if (child == 0) {
    alarm(static_cast<unsigned>(kPatience.count()));
    node.close();
    std::_Exit(code_of(node.get("a")) == Code::kClosed && blocked.ready() ? 0 : 1);
  }
  int status = -1;
  waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
  node.put("a", "1").value();
}
#endif

TEST(Misuse, ANodeStillWorksWhileTheProgramExits) {
  in_child_process([] {
    static TestNode* node = nullptr;
    static constexpr auto kUse = [] {
      node->execute({"EVAL", "return redis.call('INCR', redis.sha1hex('a'))", "0"}).value();
      EXPECT_EQ(node->execute({"CONFIG", "GET", "maxclients"}).value().elements.size(), 2U);
    };
    // This runs after the destructors of all static objects that are created later.
    std::atexit([] {
      run_and_exit([] {
        kUse();
        delete node;
      });
    });
    node = new TestNode();
    kUse();
    std::exit(1);
  });
}

TEST(Misuse, SignalsAndLimitsStayAsTheyWere) {
  in_child_process([] {
    rlimit limit{512, 1024};
    ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &limit), 0);
    const auto numbers = {SIGPIPE, SIGTERM, SIGINT, SIGXFSZ};
    for (int number : numbers) std::signal(number, SIG_DFL);
    const Port port;
    const TestNode node(Options{{"http.port", port.text()}});
    for (int number : numbers) EXPECT_EQ(std::signal(number, SIG_DFL), SIG_DFL) << number;
    getrlimit(RLIMIT_NOFILE, &limit);
    EXPECT_EQ(limit.rlim_cur, 512U);
  });
}

// Otherwise this member's data would differ from the others'.
void expect_usual_numbers() {
  const TestNode node;
  node.execute({"ZADD", "z", "0.3", "a"}).value();
  EXPECT_EQ(node.execute({"ZCOUNT", "z", "0.3", "0.3"}, Consistency::kEventual).value().integer, 1);
  EXPECT_EQ(node.execute({"EVAL", "return string.format('%.17g', 1 / 3)", "0"}).value().text,
            "0.33333333333333331");
}

TEST(Misuse, TheRoundingModeOfTheHostHasNoEffect) {
  in_child_process([] {
    std::fesetround(FE_UPWARD);
    expect_usual_numbers();
    EXPECT_EQ(std::fegetround(), FE_UPWARD);
  });
}

TEST(Misuse, NoFileOfTheNodeTakesThePlaceOfAClosedStream) {
  in_child_process([] {
    const int saved = dup(STDERR_FILENO);
    close(STDERR_FILENO);
    const TestNode node;
    const std::string target = std::filesystem::read_symlink("/proc/self/fd/2");
    dup2(saved, STDERR_FILENO);
    EXPECT_EQ(target, "/dev/null");
  });
}

TEST(Misuse, TheLocaleOfTheHostHasNoEffect) {
  in_child_process([] {
    const Folder folder;
    const std::string source = folder.path() + "/source";
    std::ofstream(source) << "LC_NUMERIC\ncopy \"de_DE\"\nEND LC_NUMERIC\n";
    ASSERT_NE(
        std::system(("localedef --quiet -ci " + source + " " + folder.path() + "/de").c_str()), -1);
    setenv("LOCPATH", folder.path().c_str(), 1);
    ASSERT_NE(std::setlocale(LC_NUMERIC, "de"), nullptr);
    expect_usual_numbers();
    EXPECT_EQ(std::to_string(0.5), "0,500000");
  });
}

}  // namespace
}  // namespace kvorum::test
