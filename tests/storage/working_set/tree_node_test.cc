#include "storage/working_set/tree_node.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <random>
#include <set>
#include <string>

#include "storage/working_set/tree.h"

namespace kvorum::storage {
namespace {

class TreeNodeTest : public testing::Test {
 protected:
  void SetUp() override { tree_.clear(true); }
  void TearDown() override { free_tree(); }

  void free_tree() {
    heap_.free_new(tree_.root().node);
    heap_.roll_back();
  }
  // Returns whether the key had an entry.
  bool toggle(const std::string& key) {
    const bool had = tree_.locate(key).row != nullptr;
    had ? tree_.remove() : tree_.insert(tree_.new_key(key), false);
    return had;
  }
  static void for_each_node(const TreeNode& node, const FunctionRef<void(const TreeNode&)>& visit) {
    visit(node);
    for (unsigned i = 0; !node.is_leaf() && i <= node.count; ++i) {
      for_each_node(*node.child(i), visit);
    }
  }

  PieceHeap heap_{""};
  Tree tree_{heap_};
};

TEST_F(TreeNodeTest, KeysWithALongCommonPrefixAreToldApartWithoutTheirRows) {
  for (int i = 0; i < 3000; ++i) toggle(fmt::format("services/gateway/{:012}", i * 7 % 3000));
  for_each_node(*tree_.root().node, [](const TreeNode& node) {
    for (unsigned i = 1; i < node.count; ++i) ASSERT_LT(node.heads[i - 1], node.heads[i]);
  });
}

// Each key differs from the last one at a random place, so prefixes shrink by any number of bytes.
TEST_F(TreeNodeTest, HeadsStayThoseOfTheRows) {
  std::mt19937_64 random(1);
  for (int round = 0; round < 200; ++round) {
    std::set<std::string> keys;
    std::string key(60, '\0');
    for (char& c : key) c = static_cast<char>(random());
    for (int i = 0; i < 150; ++i) {
      if (random() % 8 == 0) key[random() % key.size()] = "\0a\xff"[random() % 3];
      const std::string used = key.substr(0, random() % 16 == 0 ? random() % 60 : 60 - round % 50) +
                               static_cast<char>(random() % 16);
      const bool had = keys.erase(used) > 0;
      if (!had) keys.insert(used);
      ASSERT_EQ(toggle(used), had);
    }
    for (const std::string& each : keys) ASSERT_NE(find_entry(tree_.root(), each).row, nullptr);
    for_each_node(*tree_.root().node, [](const TreeNode& node) {
      for (unsigned i = 0; i < node.count; ++i) {
        ASSERT_EQ(node.heads[i], Probe(node.rows[i]->key()).head(node.prefix_bytes));
      }
    });
    free_tree();
    tree_.clear(true);
  }
}

}  // namespace
}  // namespace kvorum::storage
