#include "state/memory/pass_sorter.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <tuple>
#include <vector>

#include "base/splitmix64.h"

namespace kvorum::command::testing {
namespace {

// A rank, a text, and as the note the position among all.
using SortedTriple = std::tuple<double, std::string, std::string>;

std::vector<SortedTriple> random_triples(size_t count, uint64_t seed) {
  std::vector<SortedTriple> triples;
  for (size_t i = 0; i < count; ++i) {
    const size_t bytes = splitmix64(seed) % 100 == 0 ? 3000 : splitmix64(seed) % 3;
    const auto letter = static_cast<char>('a' + splitmix64(seed) % 3);
    triples.emplace_back(splitmix64(seed) % 20, std::string(bytes, letter), std::to_string(i));
  }
  return triples;
}

std::vector<SortedTriple> sorted_in_passes(const std::vector<SortedTriple>& triples, uint64_t bytes,
                                           PassSorter::Section section, int& passes) {
  passes = 0;
  const auto source = [&](bool first_pass, const PassSorter::Offer& offer) {
    EXPECT_EQ(first_pass, passes++ == 0);
    for (const auto& [rank, text, note] : triples) offer({rank, text, note});
    return true;
  };
  std::vector<SortedTriple> sorted;
  PassSorter(bytes, PassSorter::by_text)
      .for_each(source, section, [&](const PassSorter::Item& item) {
        sorted.emplace_back(item.rank, item.text, item.note);
        return true;
      });
  return sorted;
}

TEST(PassSorter, SortsStablyInAnyMemory) {
  const std::vector<SortedTriple> triples = random_triples(300, 1);
  std::vector<SortedTriple> expected = triples;
  std::stable_sort(expected.begin(), expected.end(), [](const auto& a, const auto& b) {
    return std::tie(std::get<0>(a), std::get<1>(a)) < std::tie(std::get<0>(b), std::get<1>(b));
  });
  const std::vector<SortedTriple> middle(expected.begin() + 100, expected.begin() + 150);
  for (const uint64_t bytes : {0U, 500U, 4000U, 1U << 20}) {
    int passes = 0;
    EXPECT_EQ(sorted_in_passes(triples, bytes, PassSorter::kAll, passes), expected) << bytes;
    EXPECT_EQ(passes == 1, bytes == 1 << 20);
    EXPECT_EQ(sorted_in_passes(triples, bytes, {100, 50}, passes), middle) << bytes;
  }
}

TEST(PassSorter, FindsTheFirstFewInOnePass) {
  std::vector<SortedTriple> descending;
  for (int i = 10'000; i > 0; --i) descending.emplace_back(i, "", "");
  int passes = 0;
  EXPECT_EQ(sorted_in_passes(descending, 4000, {1, 2}, passes),
            (std::vector<SortedTriple>{{2, "", ""}, {3, "", ""}}));
  EXPECT_EQ(passes, 1);
}

}  // namespace
}  // namespace kvorum::command::testing
