// Lists, small and large. Many changes are compared with a deque, and so is a copy of the list that
// only events maintain, as a watcher would.
#include <algorithm>
#include <charconv>
#include <deque>
#include <random>

#include "base/feature_level.h"
#include "command/handled_value.h"
#include "command_fixture.h"
#include "tests/base/sanitized.h"

namespace kvorum::command::testing {
namespace {

using Deque = std::deque<std::string>;

// Removes the number at the beginning of an event's value, and the space after it.
size_t take_number(std::string_view& text) {
  size_t number = 0;
  const char* end = std::from_chars(text.data(), text.data() + text.size(), number).ptr;
  text.remove_prefix(std::min<size_t>(static_cast<size_t>(end - text.data()) + 1, text.size()));
  return number;
}

void follow(const HistoryEvent& event, Deque& copy) {
  const std::string_view name = event.kind->name;
  std::string_view value = event.value.value_or("");
  const auto at = [&copy](size_t index) { return copy.begin() + static_cast<ptrdiff_t>(index); };
  if (name == "lpush") {
    copy.emplace_front(value);
  } else if (name == "rpush") {
    copy.emplace_back(value);
  } else if (name == "lpop") {
    EXPECT_EQ(copy.front(), value);
    copy.pop_front();
  } else if (name == "rpop") {
    EXPECT_EQ(copy.back(), value);
    copy.pop_back();
  } else if (name == "lset") {
    const size_t index = take_number(value);
    copy.at(index) = value;
  } else if (name == "linsert") {
    const size_t index = take_number(value);
    copy.emplace(at(index), value);
  } else if (name == "lrem") {
    copy.erase(at(take_number(value)));
  } else if (name == "ltrim") {
    const size_t start = take_number(value);
    const size_t stop = take_number(value);
    copy.erase(at(std::min(stop + 1, copy.size())), copy.end());
    copy.erase(copy.begin(), at(std::min(start, copy.size())));
  } else {
    EXPECT_EQ(name, "del");
    copy.clear();
  }
}

class ListCommands : public CommandTest {
 protected:
  // Elements "0", "1", … in a list that is large if there are more than 128.
  void make(const std::string& key, int elements) {
    Words push = {"RPUSH", key};
    for (int i = 0; i < elements; ++i) push.push_back(std::to_string(i));
    EXPECT_EQ(run.run(push), std::to_string(elements));
  }
  uint64_t element_rows() { return run.element_rows(); }
};
KVORUM_COMMAND_TESTS(ListCommands);

TEST_P(ListCommands, PushAndPopAtBothEnds) {
  expect_replies(run, {{"RPUSH l c d", "2"},
                       {"LPUSH l b a", "4"},
                       {"LRANGE l 0 -1", "[\"a\", \"b\", \"c\", \"d\"]"},
                       {"LPOP l", "\"a\""},
                       {"RPOP l", "\"d\""},
                       {"LLEN l", "2"},
                       {"RPOP l 5", "[\"c\", \"b\"]"},
                       {"EXISTS l", "0"},
                       {"LPOP l", "(nil)"},
                       {"LPOP l 2", "(nil array)"},
                       {"LPUSHX l a", "0"},
                       {"RPUSHX l a", "0"},
                       {"EXISTS l", "0"},
                       {"RPUSH l a", "1"},
                       {"LPUSHX l b c", "3"},
                       {"RPUSHX l d", "4"},
                       {"LPOP l 0", "[]"},
                       {"LPOP l 2", "[\"c\", \"b\"]"}});
}

TEST_P(ListCommands, FindElementsByPosition) {
  for (int elements : {10, 1000}) {
    make("l", elements);
    const std::string last = fmt::format("\"{}\"", elements - 1);
    expect_replies(run, {{"LINDEX l 0", "\"0\""},
                         {"LINDEX l 7", "\"7\""},
                         {"LINDEX l -1", last},
                         {"LINDEX l 1000", "(nil)"},
                         {"LINDEX l -1001", "(nil)"},
                         {"LRANGE l 3 5", "[\"3\", \"4\", \"5\"]"},
                         {"LRANGE l -1 1000000", "[" + last + "]"},
                         {"LRANGE l -5000 1", "[\"0\", \"1\"]"},
                         {"LRANGE l 5 3", "[]"},
                         {"LRANGE l 1000 2000", "[]"},
                         {"LSET l 7 x", "OK"},
                         {"LSET l -1 y", "OK"},
                         {"LINDEX l 7", "\"x\""},
                         {"LINDEX l -1", "\"y\""},
                         {"LSET l 1000 z", "(error) ERR index out of range"},
                         {"DEL l", "1"}});
  }
}

TEST_P(ListCommands, FindElementsByValue) {
  expect_replies(run, {{"RPUSH l a b c 1 2 3 c c", "8"},
                       {"LPOS l c", "2"},
                       {"LPOS l x", "(nil)"},
                       {"LPOS l c RANK 2", "6"},
                       {"LPOS l c RANK -1", "7"},
                       {"LPOS l c RANK 4", "(nil)"},
                       {"LPOS l c COUNT 2", "[2, 6]"},
                       {"LPOS l c COUNT 0", "[2, 6, 7]"},
                       {"LPOS l c RANK -1 COUNT 2", "[7, 6]"},
                       {"LPOS l c RANK -2 COUNT 0", "[6, 2]"},
                       {"LPOS l c COUNT 0 MAXLEN 7", "[2, 6]"},
                       {"LPOS l c MAXLEN 2", "(nil)"},
                       {"LPOS l x COUNT 1", "[]"},
                       {"LPOS none c COUNT 1", "[]"},
                       {"LPOS none c", "(nil)"}});
}

TEST_P(ListCommands, InsertAndRemoveByValue) {
  expect_replies(run, {{"RPUSH l a b c b a b", "6"},
                       {"LINSERT l BEFORE b x", "7"},
                       {"LINSERT l after c y", "8"},
                       {"LINSERT l BEFORE none z", "-1"},
                       {"LINSERT none BEFORE a z", "0"},
                       {"LRANGE l 0 -1", R"(["a", "x", "b", "c", "y", "b", "a", "b"])"},
                       {"LREM l 1 a", "1"},
                       {"LREM l -2 b", "2"},
                       {"LRANGE l 0 -1", R"(["x", "b", "c", "y", "a"])"},
                       {"LREM l 0 none", "0"},
                       {"LREM none 0 a", "0"},
                       {"RPUSH one 1 1 1", "3"},
                       {"LREM one 0 1", "3"},
                       {"EXISTS one", "0"}});
}

TEST_P(ListCommands, Trim) {
  for (int elements : {10, 1000, 100'000}) {
    make("l", elements);
    expect_replies(run, {{"LTRIM l 0 -1", "OK"},
                         {"LTRIM l 1 -2", "OK"},
                         {"LINDEX l 0", "\"1\""},
                         {"LTRIM l 2 5", "OK"},
                         {"LRANGE l 0 -1", R"(["3", "4", "5", "6"])"},
                         {"LTRIM l 3 1", "OK"},
                         {"EXISTS l", "0"},
                         {"LTRIM l 0 1", "OK"}});
    for (int i = 0; i < 10; ++i) run.expire_due(1000);
    EXPECT_EQ(element_rows(), 0U);
  }
}

TEST_P(ListCommands, MoveElements) {
  expect_replies(run, {{"RPUSH a 1 2 3", "3"},
                       {"LMOVE a b LEFT RIGHT", "\"1\""},
                       {"LMOVE a b right left", "\"3\""},
                       {"RPOPLPUSH a b", "\"2\""},
                       {"EXISTS a", "0"},
                       {"LRANGE b 0 -1", R"(["2", "3", "1"])"},
                       {"RPOPLPUSH b b", "\"1\""},
                       {"LMOVE b b LEFT RIGHT", "\"1\""},
                       {"LMOVE b b LEFT LEFT", "\"2\""},
                       {"LMOVE b b RIGHT RIGHT", "\"1\""},
                       {"LRANGE b 0 -1", R"(["2", "3", "1"])"},
                       {"LMOVE none b LEFT LEFT", "(nil)"},
                       {"RPUSH one x", "1"},
                       {"RPOPLPUSH one one", "\"x\""},
                       {"LLEN one", "1"}});
}

TEST_P(ListCommands, PopFromTheFirstListThatHasElements) {
  const std::string positive = " should be greater than 0";
  expect_replies(run, {{"RPUSH b 1 2 3 4", "4"},
                       {"LMPOP 2 a b LEFT", R"(["b", ["1"]])"},
                       {"LMPOP 2 a b right count 2", R"(["b", ["4", "3"]])"},
                       {"LMPOP 1 b LEFT COUNT 5", R"(["b", ["2"]])"},
                       {"LMPOP 2 a b LEFT", "(nil array)"},
                       {"LMPOP 0 a LEFT", "(error) ERR numkeys" + positive},
                       {"LMPOP 1 a LEFT COUNT 0", "(error) ERR count" + positive},
                       {"LMPOP 3 a b LEFT", "(error) ERR syntax error"},
                       {"LMPOP 1 a LEFT COUNT", "(error) ERR syntax error"}});
}

TEST_P(ListCommands, RefuseWhatRedisRefuses) {
  const std::string type =
      "(error) WRONGTYPE Operation against a key holding the wrong kind of value";
  const std::string integer = "(error) ERR value is not an integer or out of range";
  const std::string syntax = "(error) ERR syntax error";
  const std::string positive = "(error) ERR value is out of range, must be positive";
  expect_replies(
      run, {{"SET s x", "OK"},
            {"RPUSH l a", "1"},
            {"LPUSH s a", type},
            {"RPUSHX s a", type},
            {"LPOP s 0", type},
            {"LLEN s", type},
            {"LMOVE l s LEFT LEFT", type},
            {"LMOVE s l LEFT LEFT", type},
            {"LLEN l", "1"},
            {"LPOP l -1", positive},
            {"RPOP l x", positive},
            {"LPOP l 1 2", "(error) ERR wrong number of arguments for 'lpop' command"},
            {"LSET none x y", "(error) ERR no such key"},
            {"LSET l x y", integer},
            {"LINDEX l x", integer},
            {"LINDEX none x", "(nil)"},
            {"LRANGE none x 1", integer},
            {"LTRIM none 1 x", integer},
            {"LREM none x y", integer},
            {"LINSERT none around a b", syntax},
            {"LMOVE l l LEFT UP", syntax},
            {"LPOS l a RANK", syntax},
            {"LPOS l a RANK 0",
             "(error) ERR RANK can't be zero: use 1 to start from the first match, 2 from the "
             "second ... or use negative to start from the end of the list"},
            {"LPOS l a RANK -9223372036854775808",
             "(error) ERR value is out of range, value must between -9223372036854775807 and "
             "9223372036854775807"},
            {"LPOS l a COUNT x", "(error) ERR COUNT can't be negative"},
            {"LPOS l a MAXLEN -1", "(error) ERR MAXLEN can't be negative"}});
}

TEST_P(ListCommands, OfOneElementOfAnySizeAreOneRow) {
  const std::string large(100'000, 'x');
  run.run({"LPUSH", "l", large});
  EXPECT_EQ(element_rows(), 0U);
  run("LPUSH l small");
  EXPECT_GT(element_rows(), 0U);
  EXPECT_EQ(run("LPOP l"), "\"small\"");
  EXPECT_EQ(run("LPOP l"), "\"" + large + "\"");
  EXPECT_EQ(run("EXISTS l"), "0");
}

TEST_P(ListCommands, NameTheEncodingThatRedisWouldChoose) {
  make("numbers", 3000);
  EXPECT_EQ(run("OBJECT ENCODING numbers"), "\"quicklist\"");
  run("LTRIM numbers 0 1999");
  EXPECT_EQ(run("OBJECT ENCODING numbers"), "\"listpack\"");
  run.run({"RPUSH", "one", std::string(8185, 'x')});
  EXPECT_EQ(run("OBJECT ENCODING one"), "\"listpack\"");
  run.run({"LSET", "one", "0", std::string(8186, 'x')});
  EXPECT_EQ(run("OBJECT ENCODING one"), "\"quicklist\"");
}

// A write says how much it returns, so that only few long replies are under way at once.
TEST_P(ListCommands, KnowHowLongTheirElementsAre) {
  const auto handled = [this](std::string_view line) {
    const Words args = words(line);
    const std::vector<std::string_view> views(args.begin(), args.end());
    auto reader = store_.get().new_reader();
    Keyspace keys(reader->begin(), 0, 0);
    const auto& write = std::get<Write>(test_table().find(views)->handler);
    const uint64_t bytes = handled_bytes(write, keys, views);
    reader->end();
    return bytes;
  };
  run.run({"RPUSH", "l", "a", std::string(50'000, 'x'), "b"});
  EXPECT_EQ(handled("LPOP none"), 0U);
  for (std::string_view line : {"LPOP l", "LMOVE l m LEFT LEFT", "LMPOP 2 none l LEFT"}) {
    EXPECT_GE(handled(line), 50'000U);
    EXPECT_LT(handled(line), 51'000U);
  }
  EXPECT_GE(handled("RPOP l 2"), 100'000U);
  EXPECT_LT(handled("RPOP l 9223372036854775807"), 160'000U);
  run("LPOP l 2");
  EXPECT_LT(handled("RPOP l"), 100U);
}

// The reply is all that is left of popped elements, so it must never become too long to arrive.
TEST_P(ListCommands, PopFewerElementsIfTheyAreLong) {
  store_.set_feature_level(kAnySize.previous());
  run.limits.value_bytes_max = 10'000;
  for (int i = 0; i < 5; ++i) run.run({"RPUSH", "l", std::string(4000, 'x')});
  run.raw({"LPOP", "l", "5"});
  EXPECT_EQ(run("LLEN l"), "3");
  run.raw({"RPOP", "l", "5"});
  EXPECT_EQ(run("LLEN l"), "1");
  run.raw({"LPOP", "l", "5"});
  EXPECT_EQ(run("LLEN l"), "0");
}

TEST_P(ListCommands, TellOfEachChange) {
  using Events = std::vector<std::string>;
  const auto made = [this](std::string_view line) {
    run(line);
    return run.events();
  };
  EXPECT_EQ(made("RPUSH l a b"), Events({"rpush 1-0 l=a", "rpush 1-1 l=b"}));
  EXPECT_EQ(run.event_batch()[0].kind->notify, NotifyClass::kList);
  EXPECT_EQ(run.event_batch()[1].kind->notify, NotifyClass::kNone);
  EXPECT_EQ(made("LSET l -1 c"), Events({"lset 2-0 l=1 c"}));
  EXPECT_EQ(made("LINSERT l AFTER a a"), Events({"linsert 3-0 l=1 a"}));
  EXPECT_EQ(made("LREM l 0 a"), Events({"lrem 4-0 l=0", "lrem 4-1 l=0"}));
  EXPECT_EQ(made("LMOVE l m LEFT RIGHT"), Events({"rpush 5-0 m=c", "lpop 5-1 l=c", "del 5-2 l"}));
  EXPECT_EQ(made("RPOPLPUSH m m"), Events({"lpush 6-0 m=c", "rpop 6-1 m=c"}));
  EXPECT_EQ(made("LTRIM m 0 5"), Events({"ltrim 7-0 m=0 0"}));
  EXPECT_EQ(made("LTRIM m 1 5"), Events({"ltrim 8-0 m=1 0", "del 8-1 m"}));
  EXPECT_EQ(made("LTRIM m 1 5"), Events());
  EXPECT_EQ(made("LPOP m 1"), Events());
}

// Compares one list with a deque.
class ListModel {
 public:
  ListModel(CommandRunner& run, uint64_t seed) : run_(run), random_(seed) {}

  uint64_t below(uint64_t n) { return random_() % n; }
  const Deque& elements() const { return expected_; }

  // `long_share`: one in so many elements is long; 0: none.
  void set_long_share(uint64_t long_share) { long_share_ = long_share; }

  void push(int times) {
    const bool left = below(2) == 0;
    Words words = {left ? "LPUSH" : "RPUSH", "l"};
    for (int i = 0; i < times; ++i) {
      words.push_back(element());
      left ? expected_.push_front(words.back()) : expected_.push_back(words.back());
    }
    expect(words, std::to_string(expected_.size()));
  }
  void pop() {
    if (expected_.empty()) return;
    const bool left = below(2) == 0;
    const std::string popped = left ? expected_.front() : expected_.back();
    left ? expected_.pop_front() : expected_.pop_back();
    expect({left ? "LPOP" : "RPOP", "l"}, quoted(popped));
  }
  void change() {
    if (expected_.empty()) return;
    const size_t index = below(expected_.size());
    switch (below(4)) {
      case 0:
        expected_[index] = element();
        expect({"LSET", "l", std::to_string(index), expected_[index]}, "OK");
        break;
      case 1:
        insert(expected_[index], element());
        break;
      case 2:
        remove(expected_[index], static_cast<int>(below(5)) - 2);
        break;
      default:
        move();
    }
  }
  void insert(const std::string& pivot, const std::string& value) {
    const bool after = below(2) == 0;
    const auto at = std::ranges::find(expected_, pivot);
    const Words words = {"LINSERT", "l", after ? "AFTER" : "BEFORE", pivot, value};
    expected_.insert(after ? at + 1 : at, value);
    expect(words, std::to_string(expected_.size()));
  }
  void trim(size_t start, size_t stop) {
    expect({"LTRIM", "l", std::to_string(start), std::to_string(stop)}, "OK");
    expected_.erase(expected_.begin() + static_cast<ptrdiff_t>(stop + 1), expected_.end());
    expected_.erase(expected_.begin(), expected_.begin() + static_cast<ptrdiff_t>(start));
  }
  // Compares a part of the list, and its copy.
  void look(size_t elements_max) {
    if (expected_.empty()) return;
    const size_t start = below(expected_.size());
    const size_t end = std::min(expected_.size(), start + elements_max);
    std::string text;
    for (size_t i = start; i < end; ++i) text += (text.empty() ? "" : ", ") + quoted(expected_[i]);
    expect({"LRANGE", "l", std::to_string(start), std::to_string(end - 1)}, "[" + text + "]");
    ASSERT_EQ(run_("LLEN l"), std::to_string(expected_.size()));
    ASSERT_EQ(run_.run({"LINDEX", "l", std::to_string(start)}), quoted(expected_[start]));
  }
  void compare_all() {
    std::string text;
    for (const std::string& value : expected_) text += (text.empty() ? "" : ", ") + quoted(value);
    ASSERT_TRUE(run_("LRANGE l 0 -1") == "[" + text + "]");
    ASSERT_TRUE(copy_ == expected_);
  }

 private:
  static std::string quoted(const std::string& value) { return "\"" + value + "\""; }
  std::string element() {
    if (long_share_ > 0 && below(long_share_) == 0) {
      return std::string(below(3000), static_cast<char>('a' + below(26)));
    }
    return std::to_string(below(2000));
  }
  void expect(const Words& words, const std::string& reply) {
    ASSERT_EQ(run_.run(words), reply) << words[0];
    for (const HistoryEvent& event : run_.event_batch()) follow(event, copy_);
  }
  void remove(const std::string& value, int count) {
    uint64_t removed = 0;
    const uint64_t most = count == 0 ? expected_.size() : static_cast<uint64_t>(std::abs(count));
    const Words words = {"LREM", "l", std::to_string(count), value};  // `value` is an element
    if (count < 0) std::ranges::reverse(expected_);
    Deque rest;
    for (const std::string& element : expected_) {
      if (element == words[3] && removed < most) {
        ++removed;
      } else {
        rest.push_back(element);
      }
    }
    expected_ = std::move(rest);
    if (count < 0) std::ranges::reverse(expected_);
    expect(words, std::to_string(removed));
  }
  void move() {
    const bool from = below(2) == 0;
    const bool to = below(2) == 0;
    const std::string moved = from ? expected_.front() : expected_.back();
    from ? expected_.pop_front() : expected_.pop_back();
    to ? expected_.push_front(moved) : expected_.push_back(moved);
    expect({"LMOVE", "l", "l", from ? "LEFT" : "RIGHT", to ? "LEFT" : "RIGHT"}, quoted(moved));
  }

  CommandRunner& run_;
  std::mt19937_64 random_;
  uint64_t long_share_ = 0;
  Deque expected_;
  Deque copy_;  // what a watcher would have
};

TEST_P(ListCommands, BehaveLikeDeques) {
  const auto elements = static_cast<size_t>(scaled(10'000, 10'000, 3000));
  for (uint64_t long_share : {0, 10}) {
    ListModel model(run, long_share);
    model.set_long_share(long_share);
    for (int round = 0; round < scaled(2, 1, 1); ++round) {
      while (model.elements().size() < elements && !HasFatalFailure()) {
        model.push(1 + static_cast<int>(model.below(100)));
        if (model.below(4) == 0) model.pop();
        if (model.below(4) == 0) model.change();
        if (model.below(8) == 0) model.look(200);
      }
      model.compare_all();
      for (int i = 0; i < scaled(400, 100, 50) && !HasFatalFailure(); ++i) {
        model.change();
        if (i % 10 == 0) model.look(200);
      }
      model.compare_all();
      while (model.elements().size() > 500 && !HasFatalFailure()) {
        const size_t size = model.elements().size();
        const size_t start = model.below(size / 8);
        model.trim(start, size - 1 - model.below(size / 8));
        for (int i = 0; i < 100; ++i) model.pop();
        model.look(200);
      }
      model.compare_all();
      for (int i = 0; i < scaled(2000, 2000, 1000) && !HasFatalFailure(); ++i) {
        model.below(10) < 4 ? model.push(1) : model.pop();
        if (i % 10 == 0) model.change();
      }
      model.compare_all();
    }
    run("DEL l");
  }
}

TEST_P(ListCommands, GoOnWhereLongTrimsHaveRemovedBlocks) {
  ListModel model(run, 5);
  for (int round = 0; round < scaled(6, 2, 2) && !HasFatalFailure(); ++round) {
    while (model.elements().size() < 14'000) model.push(1000);
    const size_t size = model.elements().size();
    const size_t start = round % 3 == 1 ? 0 : 4500 + model.below(1500);
    model.trim(start, size - 1 - (round % 3 == 2 ? 0 : 4500 + model.below(1500)));
    for (int i = 0; i < 30; ++i) {
      model.look(5);
      i % 2 == 0 ? model.change() : model.pop();
    }
    model.compare_all();
  }
}

// Only the list that was made after the level rose has groups of groups.
TEST_P(ListCommands, FindAnyIndexWhicheverLevelTheListWasMadeAt) {
  constexpr int kElements = 3000;
  const auto element = [](int number) { return fmt::format("{:01000}", number); };
  const auto push = [&](const std::string& key, int first, int end) {
    Words line{"RPUSH", key};
    for (int i = first; i < end; ++i) line.push_back(element(i));
    run.run(line);
  };
  store_.set_feature_level(kAnySize.previous());
  push("early", 0, kElements / 2);
  store_.set_feature_level(kAnySize);
  push("early", kElements / 2, kElements);
  for (int i = 0; i < kElements; i += 100) push("late", i, i + 100);
  for (const std::string key : {"early", "late"}) {
    run.raw({"LPOP", key, "700"});
    for (int i = 700; i < kElements; i += 23) {
      ASSERT_EQ(run.run({"LINDEX", key, std::to_string(i - 700)}), '"' + element(i) + '"') << key;
    }
  }
}

}  // namespace
}  // namespace kvorum::command::testing
