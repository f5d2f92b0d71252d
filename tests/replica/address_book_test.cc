#include "replica/members/address_book.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "raft/configuration.h"

namespace kvorum::replica {
namespace {

struct AddressBookTest : testing::Test {
  static raft::Member at(uint64_t id, const std::string& address) {
    return {raft::NodeId(id), address, ""};
  }
  AddressBookTest() { book.configure({at(1, "a"), at(2, "b"), at(3, "c")}); }

  // Returns the addresses that were asked. `nodes` answer, with `links`.
  std::string search(const std::map<std::string, uint64_t>& nodes,
                     const std::vector<raft::Member>& links = {}) {
    std::string asked;
    if (!book.begin_search(true)) return asked;
    while (const std::optional<std::string> address = book.next_address()) {
      asked += *address;
      if (nodes.contains(*address)) book.met(*address, raft::NodeId(nodes.at(*address)), links);
    }
    return asked;
  }
  std::string dialled(uint64_t id) const {
    const std::vector<raft::Member> links = book.links();
    const raft::Member* link = raft::find_member(links, raft::NodeId(id));
    return link == nullptr ? "none" : link->peer_address;
  }

  AddressBook book{at(1, "a"), {"a", "l"}};
};

TEST_F(AddressBookTest, FindsMembersAtSwappedAndListedAddresses) {
  EXPECT_EQ(search({{"b", 3}, {"l", 2}}), "bcl");
  EXPECT_EQ(dialled(2), "l");
  EXPECT_EQ(dialled(3), "b");
}

TEST_F(AddressBookTest, DialsALeadOnlyAfterTheMemberHasAnsweredThere) {
  book.told(raft::NodeId(2), "x");
  EXPECT_EQ(search({}), "xbcl");
  EXPECT_EQ(dialled(2), "b");
  book.told(raft::NodeId(2), "x");
  EXPECT_EQ(search({{"x", 2}, {"y", 3}}, {at(3, "y")}), "xbcly");
  EXPECT_EQ(dialled(2), "x");
  EXPECT_EQ(dialled(3), "y");
}

TEST_F(AddressBookTest, NeverGivesUpALinkThatIsUp) {
  book.set_linked(raft::NodeId(2), true);
  search({{"l", 2}});
  EXPECT_EQ(dialled(2), "b");
}

TEST_F(AddressBookTest, FollowsTheConfigurationWhenThatChanges) {
  search({{"l", 2}});
  book.configure({at(1, "a"), at(2, "c"), at(3, "")});
  EXPECT_EQ(dialled(2), "c");
  EXPECT_EQ(dialled(3), "c") << "the last known address is better than none";
}

TEST_F(AddressBookTest, LinksToAStrangerOnlyAfterItHasSentAMessage) {
  search({{"l", 4}});
  EXPECT_EQ(dialled(4), "none");
  EXPECT_TRUE(book.heard_from_stranger(raft::NodeId(4)));
  EXPECT_FALSE(book.heard_from_stranger(raft::NodeId(4)));
  search({{"l", 4}});
  EXPECT_EQ(dialled(4), "l");
}

TEST_F(AddressBookTest, SearchesRarelyWithoutNewsAndNotAtAllWhileEverybodyIsLinked) {
  int searches = 0;
  for (int look = 0; look < 100; ++look) searches += search({}).empty() ? 0 : 1;
  EXPECT_EQ(searches, 19);
  for (const uint64_t id : {2u, 3u}) book.set_linked(raft::NodeId(id), true);
  EXPECT_EQ(search({{"b", 2}, {"c", 3}}), "bcl");
  for (int look = 0; look < 20; ++look) EXPECT_EQ(search({}), "");
}

// A single voter changes its address in the configuration without any other member.
TEST_F(AddressBookTest, SearchesUntilEachLinkedMemberHasHeardItsAddress) {
  for (const uint64_t id : {2u, 3u}) book.set_linked(raft::NodeId(id), true);
  EXPECT_EQ(search({}), "bcl");
  EXPECT_EQ(search({{"b", 2}}), "bcl");
  EXPECT_EQ(search({{"c", 3}}), "bcl");
  EXPECT_EQ(search({}), "");
  for (const bool up : {false, true}) book.set_linked(raft::NodeId(2), up);
  EXPECT_EQ(search({{"b", 2}}), "bcl") << "it may have restarted";
  EXPECT_EQ(search({}), "");
}

TEST(AddressBookDoubt, ReturnsToTheConfiguredAddressAlthoughTheLinkIsUp) {
  const std::vector<raft::Member> members{{raft::NodeId(1), "a:1", ""},
                                          {raft::NodeId(2), "b:1", ""}};
  AddressBook book(members[0], {});
  book.configure(members);
  book.met("stale:1", members[1].id, {});
  book.set_linked(members[1].id, true);
  EXPECT_EQ(book.links()[1].peer_address, "stale:1");
  book.doubt(members[1].id);
  EXPECT_EQ(book.links(), members);
}

}  // namespace
}  // namespace kvorum::replica
