// One member of a group of three.  The others are this test: they vote for whoever asks and
// agree to everything at once.
#include <gtest/gtest.h>

#include "engine/base/bytes.h"
#include "engine/membership/nodes.h"
#include "engine/metadata/raft_metadata.h"
#include "tests/engine/wal/wal_node.h"
#include "tests/support/counting_random.h"

namespace perdure::metadata {
namespace {

constexpr NodeId self(1), other(2);

Proposal put_a(std::uint64_t id, std::uint64_t expected, std::string value) {
  Proposal proposal{.id = {.high = 1, .low = id}};
  proposal.writes.push_back({.key = "a", .expected = expected, .value = std::move(value)});
  return proposal;
}

class MemberTest : public testing::Test, private Members {
 protected:
  MemberTest() {
    node_.start();
    EXPECT_TRUE(node_.run([&] {
      auto opened = RaftMetadata::open({.fibers = node_.loop->fibers,
                                        .random = random_,
                                        .trace = trace_,
                                        .wal = *node_.wal,
                                        .members = *this},
                                       {.self = self, .first_members = members_});
      ASSERT_TRUE(opened) << opened.error().detail;
      member_ = std::move(*opened);
    }));
  }
  ~MemberTest() override {
    node_.loop->scheduler.kill_all();
    member_.reset();
  }

  // From the other one, in that term; and what comes of it.
  void hear(Term term, decltype(raft::Envelope::message) message) {
    EXPECT_TRUE(node_.run([&] {
      receive(term, std::move(message));
      (void)node_.loop->fibers.sleep_until(node_.loop->in(std::chrono::milliseconds(20)));
    }));
  }
  // Entry 1 of term 1, which writes "a".
  static raft::Append first(Index commit) {
    raft::Append append{.commit = commit};
    append.entries.push_back({.term = Term(1),
                              .index = Index(1),
                              .bytes = MetadataState::entry_of(put_a(1, 0, "first"))});
    return append;
  }
  std::uint64_t syncs() { return node_.trace.counts["wal.syncs"]; }
  Instant soon() { return node_.loop->in(std::chrono::seconds(1)); }
  void lead() {  // parks until it does
    io::Event role(node_.loop->fibers);
    member_->on_role([&] { role.notify_all(); });
    ASSERT_TRUE(role.wait(node_.loop->in(std::chrono::seconds(10))));
    member_->on_role({});
  }
  static Proposal third_is_gone() {
    const membership::Nodes nodes{
        .nodes = {{.id = NodeId(3), .state = membership::NodeState::gone}, {.id = NodeId(4)}}};
    Proposal proposal{.id = {.high = 1, .low = 2}};
    proposal.writes.push_back(
        {.key = std::string(membership::nodes_key), .expected = 0, .value = wire::encode(nodes)});
    return proposal;
  }

  wal::WalNode node_;
  std::unique_ptr<RaftMetadata> member_;
  const raft::Configuration members_{.voters = {self, other, NodeId(3)}, .learners = {}};
  std::optional<std::uint64_t> syncs_at_vote_;
  std::optional<Versioned> value_on_leader_;

 private:
  void receive(Term term, decltype(raft::Envelope::message) message) {
    std::string bytes;
    put_be(bytes, std::uint64_t{0});
    wire::encode_to(
        bytes,
        raft::Envelope{.from = other, .to = self, .term = term, .message = std::move(message)});
    member_->receive(other, bytes);
  }
  void send(NodeId to, std::string message) override {
    const auto e = wire::decode<raft::Envelope>(std::string_view(message).substr(8));
    ASSERT_TRUE(e);
    if (const auto* const vote = std::get_if<raft::VoteReply>(&e->message)) {
      if (vote->granted && !vote->pre) syncs_at_vote_ = syncs();
    }
    if (to != other) return;
    if (const auto* const asked = std::get_if<raft::VoteRequest>(&e->message)) {
      receive(e->term, raft::VoteReply{.pre = asked->pre, .granted = true});
    }
    if (const auto* const append = std::get_if<raft::Append>(&e->message)) {
      const Index last = append->previous + append->entries.size();
      receive(e->term,
              raft::AppendReply{
                  .agrees = true, .matched = last, .durable = last, .round = append->round});
    }
  }
  Result<std::string> ask(NodeId to, std::string_view, Instant) override {
    if (to == other && value_on_leader_) return answer_of(*value_on_leader_);
    return fail(Code::not_found, "nobody answers questions");
  }

  tests::CountingRandom random_;
  tests::SilentTrace trace_;
};

// §5.2: a member that forgot whom it voted for would vote again.
TEST_F(MemberTest, AVoteIsOnItsDiskBeforeItIsSaid) {
  const std::uint64_t before = syncs();
  hear(Term(1), raft::VoteRequest());
  ASSERT_TRUE(syncs_at_vote_);
  EXPECT_GT(*syncs_at_vote_, before);
}

// What finds room of them must not be written again whenever the rest finds none.  Found by
// cluster, seed 700134: a wiped node never came to the end of it.
TEST_F(MemberTest, MoreEntriesThanASegmentHoldsAreKept) {
  raft::Append append{.commit = Index(40)};
  for (std::uint64_t n = 1; n <= 40; ++n) {
    append.entries.push_back(
        {.term = Term(1),
         .index = Index(n),
         .bytes = MetadataState::entry_of(put_a(n, n - 1, std::string(3000, 'x')))});
  }
  hear(Term(1), append);
  node_.loop->run_for(std::chrono::seconds(1));
  EXPECT_EQ(member_->state().get("a").version, 40u);
}

TEST_F(MemberTest, WithAFullLogItWatchesTheLeader) {
  value_on_leader_ = Versioned{.version = 7, .value = "newer"};
  raft::Append append;
  for (std::uint64_t n = 1; n <= 400; ++n) {
    append.entries.push_back(
        {.term = Term(1),
         .index = Index(n),
         .bytes = MetadataState::entry_of(put_a(n, n - 1, std::string(3000, 'x')))});
  }
  Result<Versioned> seen;
  hear(Term(1), append);
  EXPECT_TRUE(node_.run(
      [&] { seen = member_->wait_newer("a", 0, node_.loop->in(std::chrono::seconds(60))); }));
  EXPECT_TRUE(node_.wal->is_full());
  ASSERT_TRUE(seen) << seen.error().detail;
  EXPECT_EQ(*seen, *value_on_leader_);
}

// §7: what it had is none of the group's history any more.
TEST_F(MemberTest, WhoIsSentASnapshotForgetsWhatItHad) {
  hear(Term(1), first(Index(1)));
  ASSERT_EQ(member_->state().get("a").value, "first");
  MetadataState later;
  for (std::uint64_t n = 0; n < 3; ++n) {
    ASSERT_TRUE(later.decide(MetadataState::entry_of(put_a(n + 1, n, "later"))));
  }
  const std::string bytes = later.snapshot();
  hear(Term(1),
       raft::SnapshotPart{
           .part = {.last = Index(9), .term = Term(1), .configuration = members_, .bytes = bytes},
           .size = bytes.size()});
  EXPECT_EQ(member_->state(), later);
}

// §8, T6.4: what a former leader has committed is known to be so only once something of the
// new term is; a read that came before that waits for it, and sees it.
TEST_F(MemberTest, AReadSeesWhatWasCommittedBeforeItsLeaderKnew) {
  hear(Term(1), first(Index(0)));
  ASSERT_EQ(member_->state().get("a").version, 0u);
  EXPECT_TRUE(node_.run([&] {
    io::Event role(node_.loop->fibers);
    member_->on_role([&] { role.notify_all(); });
    ASSERT_TRUE(role.wait(node_.loop->in(std::chrono::seconds(10))));
    ASSERT_TRUE(member_->leads());
    ASSERT_EQ(member_->state().get("a").version, 0u);
    const auto found = member_->get("a", node_.loop->in(std::chrono::seconds(5)));
    ASSERT_TRUE(found) << found.error().detail;
    EXPECT_EQ(found->value, "first");
    member_->on_role({});
  }));
}

// Found by cluster, seed 711071: a wiped node came back under a new id and was a voter beside its
// former self; two more lost their disks, and three of six elected nobody.
TEST_F(MemberTest, WhoIsGoneLeavesBeforeANewcomerVotes) {
  hear(Term(1), first(Index(1)));
  EXPECT_TRUE(node_.run([&] {
    lead();
    ASSERT_TRUE(member_->compare_and_set(third_is_gone(), soon()));
    // It says nothing, and stays a learner.
    EXPECT_FALSE(member_->act(GroupAct::add, NodeId(4), soon()));
  }));
  const raft::Configuration expected{.voters = {self, other}, .learners = {NodeId(4)}};
  EXPECT_EQ(member_->raft().configuration(), expected);
}

// Its process, started again with the old disk, asks before it learns that it must end; of two
// voters one would be dead then.
TEST_F(MemberTest, WhoIsGoneIsNotAddedAgain) {
  EXPECT_TRUE(node_.run([&] {
    lead();
    ASSERT_TRUE(member_->compare_and_set(third_is_gone(), soon()));
    ASSERT_TRUE(member_->act(GroupAct::remove, NodeId(3), soon()));
    const auto added = member_->act(GroupAct::add, NodeId(3), soon());
    ASSERT_FALSE(added);
    EXPECT_EQ(added.error().code, Code::fenced);
  }));
  EXPECT_FALSE(member_->raft().configuration().is_member(NodeId(3)));
}

TEST_F(MemberTest, AVoteStaysIfTheOtherVotersAreNoLiveMajority) {
  EXPECT_TRUE(node_.run([&] {
    lead();
    const auto demoted = member_->act(GroupAct::demote, other, soon());
    ASSERT_FALSE(demoted);
    EXPECT_EQ(demoted.error().code, Code::conflict);
    EXPECT_TRUE(demoted.error().detail.contains("N3 does not respond"));
    EXPECT_TRUE(member_->compare_and_set(third_is_gone(), soon()));
  }));
  EXPECT_TRUE(member_->raft().configuration().is_voter(other));
}

TEST_F(MemberTest, VotesAreTakenAwayUpToTheLast) {
  EXPECT_TRUE(node_.run([&] {
    lead();
    for (const NodeId node : {NodeId(3), other, other}) {
      ASSERT_TRUE(member_->act(GroupAct::demote, node, soon()));
    }
    const auto last = member_->act(GroupAct::demote, self, soon());
    ASSERT_FALSE(last);
    EXPECT_EQ(last.error().code, Code::conflict);
  }));
  const raft::Configuration expected{.voters = {self}, .learners = {other, NodeId(3)}};
  EXPECT_EQ(member_->raft().configuration(), expected);
}

}  // namespace
}  // namespace perdure::metadata
