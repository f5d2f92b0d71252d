// The words of notes between members.
#include "replica/note.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "raft/types.h"

namespace kvorum::replica {
namespace {

constexpr NoteType<raft::Index, std::optional<uint64_t>, std::string> kSampleNote{"sample"};

TEST(Note, IsItsNameAndOneWordForEachField) {
  EXPECT_THAT(kSampleNote(raft::Index(7), 8, "a b"),
              ::testing::ElementsAre("sample", "7", "8", "a b"));
  EXPECT_THAT(kSampleNote({}, std::nullopt, ""), ::testing::ElementsAre("sample", "0", "", ""));
}

TEST(Note, IsReadWithoutTheWordsOfLaterVersions) {
  const std::tuple fields(raft::Index(7), std::optional<uint64_t>(), std::string("x"));
  EXPECT_TRUE(kSampleNote.read({"sample", "7", "", "x", "later"}) == fields);
}

TEST(Note, IsIgnoredIfItIsAnotherOneOrMalformed) {
  for (const Note& note : std::vector<Note>{{},
                                            {"other", "7", "8", "x"},
                                            {"sample", "7", "8"},
                                            {"sample", "-7", "8", "x"},
                                            {"sample", "7", "8 ", "x"}}) {
    EXPECT_FALSE(kSampleNote.read(note).has_value()) << ::testing::PrintToString(note);
  }
}

}  // namespace
}  // namespace kvorum::replica
