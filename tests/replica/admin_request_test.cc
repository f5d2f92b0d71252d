// Requests in the form in which nodes send them to each other.
#include "replica/members/admin_request.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

namespace kvorum::replica {
namespace {

using ::testing::ElementsAre;

TEST(AdminRequest, IsTheSameAfterTheWay) {
  const std::vector<AdminWords> all = {
      {"add", "2", "host:1", "host:2"},
      {"add", "2", "host:1", "", "3"},
      {"move", "2", "host:1", "host:2"},
      {"promote", "2"},
      {"remove", "18446744073709551615"},
      {"transfer", "0"},
      {"check"},
      {"members"},
  };
  for (size_t i = 0; i < all.size(); ++i) {
    const AdminRequest request = decode_admin_request(all[i]);
    EXPECT_FALSE(std::holds_alternative<UnknownRequest>(request)) << all[i][0];
    EXPECT_EQ(encode(request), all[i]);
  }
}

TEST(AdminRequest, SaysWhichFeatureLevelANewMemberSupports) {
  const AdminRequest request = AddMember{{raft::NodeId(2), "host:1", "host:2"}, FeatureLevel(3)};
  EXPECT_THAT(encode(request), ElementsAre("add", "2", "host:1", "host:2", "3"));
}

TEST(AdminRequest, WhatANewerVersionAsksIsUnknown) {
  for (const AdminWords& words : std::vector<AdminWords>{{},
                                                         {"dance"},
                                                         {"remove"},
                                                         {"remove", "1", "2"},
                                                         {"move", "1", "a", "b", "c"},
                                                         {"check", "1"}}) {
    EXPECT_TRUE(std::holds_alternative<UnknownRequest>(decode_admin_request(words)));
  }
}

}  // namespace
}  // namespace kvorum::replica
