// Tests the workarounds for libraft that cluster-design.md lists. One node gets the messages
// of peers that the test plays. The simulation in tests/cluster covers whole clusters.
#include "server/cluster/raft/consensus.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/cluster/raft/framer.h"
#include "server/cluster/raft/leadership.h"
#include "server/cluster/raft/quorum_disk_space.h"
#include "server/cluster/raft/roster.h"
#include "tests/sim/simulated_file_system.h"
#include "tests/unit/aof/log_fixture.h"

namespace holdfast::cluster {
namespace {

class ConsensusTest : public testing::Test, public Network {
 protected:
  static constexpr NodeId kSelf = 1;
  static constexpr NodeId kPeer = 2;
  static constexpr NodeId kOther = 3;
  static constexpr uint64_t kBase = 2;  // The node's snapshot ends at this entry, of term 1.
  static constexpr uint64_t kTerm = 5;  // The node begins in this term.
  static constexpr int64_t kTimeoutMs = 1000;
  static constexpr uint64_t kWindowBytes = 10'000;

  void Send(NodeId /*to*/, const Message& message) override { sent_.push_back(message); }
  uint64_t QueuedBytes(NodeId /*to*/) const override { return 0; }
  bool Connected(NodeId /*to*/) const override { return true; }

  static Members Three(bool self_votes = true, bool others_vote = true) {
    Members members;
    members.Put({kSelf, self_votes, {"a", 1, 2}});
    members.Put({kPeer, others_vote, {"b", 1, 2}});
    members.Put({kOther, others_vote, {"c", 1, 2}});
    return members;
  }
  static Entry Command() { return MakeEntry(kTerm, 0, "*2\r\n$3\r\nDEL\r\n$1\r\nk\r\n"); }
  static std::string Kilobyte() { return '*' + std::string(999, 'x'); }
  static AppendEntries Heartbeat() { return {kTerm, kBase, 1, kBase}; }

  // Opens the node, and lets the promise run out with which every node starts.
  void Open(const Members& members = Three()) {
    const RaftLogOptions options{.file_system = &disk_, .random = &random_, .directory = "/raft"};
    disk_.SetContents("/raft/other", "");
    ASSERT_TRUE(RaftLog::Reset(options, {kBase, 1, members}));
    ASSERT_TRUE(VoteFile::Create(disk_, "/raft", {kTerm, 0}));
    log_ = RaftLog::Open(options, kBase).value();
    node_ = Consensus::Open({kSelf, &clock_, this, kTimeoutMs, 1, kWindowBytes}, *log_,
                            VoteFile::Open(disk_, "/raft").value(), kBase)
                .value();
    clock_.AdvanceMs(kTimeoutMs);
    node_->ReadClock();
  }

  void Pass(int64_t ms) {
    constexpr int64_t kStepMs = 10;
    for (; ms > 0; ms -= kStepMs) {
      clock_.AdvanceMs(kStepMs);
      node_->ReadClock();
      while (log_->NeedsFlush()) ASSERT_TRUE(log_->Flush());
      ASSERT_TRUE(node_->Advance());
    }
  }

  // Returns the newest message of this type, and forgets all that were sent.
  template <typename Type>
  std::optional<Type> Take() {
    std::optional<Type> newest;
    for (const Message& message : std::exchange(sent_, {})) {
      if (const auto* typed = std::get_if<Type>(&message)) newest = *typed;
    }
    return newest;
  }

  void WinPreVote() {
    Pass(2 * kTimeoutMs);
    ASSERT_TRUE(Take<RequestVote>().value().pre_vote);
    ASSERT_TRUE(node_->Receive(kPeer, VoteResult{kTerm + 1, true, true}));
    ASSERT_FALSE(Take<RequestVote>().value().pre_vote);
    ASSERT_EQ(node_->term(), kTerm + 1);
  }

  void WinElection() {
    WinPreVote();
    ASSERT_TRUE(node_->Receive(kPeer, VoteResult{kTerm + 1, true, false}));
    ASSERT_TRUE(node_->leads());
  }

  sim::SimulatedFileSystem disk_;
  aof::TestClock clock_;
  aof::TestRandom random_{1};
  std::vector<Message> sent_;
  std::unique_ptr<RaftLog> log_;
  std::unique_ptr<Consensus> node_;
};

TEST_F(ConsensusTest, ACandidateThatIsCutOffDoesNotRaiseItsTermAgain) {
  Open();
  WinPreVote();
  Pass(10 * kTimeoutMs);
  EXPECT_TRUE(Take<RequestVote>().value().pre_vote);
  EXPECT_EQ(node_->term(), kTerm + 1);
}

TEST_F(ConsensusTest, ARefusedPreVoteCarriesTheVotersTerm) {
  Open();
  ASSERT_TRUE(node_->Receive(kPeer, RequestVote{2, kBase + 9, 1, /*pre_vote=*/true}));
  const VoteResult result = Take<VoteResult>().value();
  EXPECT_FALSE(result.granted);
  EXPECT_EQ(result.term, kTerm);
}

TEST_F(ConsensusTest, AMemberVotesBeforeItKnowsThatItIsAVoter) {
  Open(Three(/*self_votes=*/false));
  ASSERT_TRUE(node_->Receive(kPeer, Heartbeat()));
  const RequestVote request{kTerm + 1, kBase, 1};
  ASSERT_TRUE(node_->Receive(kOther, request));
  EXPECT_FALSE(Take<VoteResult>().value().granted) << "its leader is still alive";
  Pass(2 * kTimeoutMs);
  EXPECT_EQ(node_->leader(), 0U);
  ASSERT_TRUE(node_->Receive(kOther, request));
  EXPECT_TRUE(Take<VoteResult>().value().granted);
}

TEST_F(ConsensusTest, AFollowerVotesAtOnceWhenTheLeadersLinkHasEnded) {
  Open();
  ASSERT_TRUE(node_->Receive(kPeer, Heartbeat()));
  node_->NoteLinkEnded(kPeer);
  ASSERT_TRUE(node_->Receive(kOther, RequestVote{kTerm + 1, kBase, 1}));
  EXPECT_TRUE(Take<VoteResult>().value().granted);
}

TEST_F(ConsensusTest, ASingleVoterBeginsANewTerm) {
  Open(Three(/*self_votes=*/true, /*others_vote=*/false));
  EXPECT_TRUE(node_->leads());
  EXPECT_EQ(node_->term(), kTerm + 1);
}

TEST_F(ConsensusTest, AnAppendOfAnOldTermOnlyLearnsTheTerm) {
  Open();
  ASSERT_TRUE(node_->Receive(kPeer, AppendEntries{kTerm - 1, kBase, 1, kBase}));
  const AppendResult result = Take<AppendResult>().value();
  EXPECT_EQ(result.term, kTerm);
  EXPECT_EQ(result.last_index, 0U);
  EXPECT_EQ(node_->leader(), 0U);
}

TEST_F(ConsensusTest, AMessageMayBeginBeforeTheSnapshotAndChangeTheMembersInItsMiddle) {
  Open();
  Members two = Three();
  two.Remove(kOther);
  const std::vector<Entry> entries = {MakeEntry(1, 0, std::string(BarrierNote())), Command(),
                                      MakeEntry(kTerm, 0, FormatMembersNote(two)), Command()};
  ASSERT_TRUE(node_->Receive(kPeer, AppendEntries{kTerm, kBase - 1, 1, kBase, entries}));
  Pass(1);
  EXPECT_EQ(Take<AppendResult>().value().last_index, kBase + 3);
  EXPECT_EQ(node_->members().members, two);
  EXPECT_EQ(node_->core().uncommitted_members_index(), kBase + 2);
}

TEST_F(ConsensusTest, AnyContactWithTheLeaderPreventsAnElection) {
  Open();
  ASSERT_TRUE(node_->Receive(kPeer, Heartbeat()));
  for (int round = 0; round < 10; ++round) {
    Pass(kTimeoutMs / 2);
    ASSERT_TRUE(node_->KeepAlive(kPeer));
  }
  EXPECT_FALSE(Take<RequestVote>());
  EXPECT_EQ(node_->leader(), kPeer);
}

TEST_F(ConsensusTest, ALeaderGivesUpItsTermIfAFollowerHasLostEntries) {
  Open();
  WinElection();
  ASSERT_TRUE(node_->Submit(std::string(BarrierNote())));
  Pass(1);
  const uint64_t last = log_->last_index();
  ASSERT_TRUE(node_->Receive(kPeer, AppendResult{kTerm + 1, 0, last}));
  EXPECT_EQ(node_->commit_index(), last);
  const Status lost = node_->Receive(kPeer, AppendResult{kTerm + 1, last, last - 1});
  EXPECT_TRUE(!lost && lost.error().message.contains("has lost entries"));
}

TEST_F(ConsensusTest, AnImpairedNodeCampaignsOnlyAfterTheOthersHadTheirChance) {
  Open();
  node_->SetImpairment(Impairment::kRefusesCommands);
  ASSERT_TRUE(node_->Receive(kPeer, Heartbeat()));
  Pass(1);
  node_->NoteLinkEnded(kPeer);
  Pass(2 * kTimeoutMs + 100);
  EXPECT_FALSE(Take<RequestVote>());
  Pass(kTimeoutMs);
  EXPECT_TRUE(Take<RequestVote>());
}

TEST_F(ConsensusTest, ALeaderWaitsForAFollowersSyncsButKeepsSendingHeartbeats) {
  Members two = Three();
  two.Remove(kOther);
  Open(two);
  WinElection();
  ASSERT_TRUE(node_->Receive(kPeer, AppendResult{kTerm + 1, 0, kBase}));
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(node_->Submit(Kilobyte()));
  const auto sent_up_to = [this] {
    EXPECT_TRUE(node_->SendEntries());
    const AppendEntries append = Take<AppendEntries>().value();
    return append.previous_index + append.entries.size();
  };
  const uint64_t first = sent_up_to();
  EXPECT_TRUE(first >= kBase + 9 && first <= kBase + 20) << first;
  ASSERT_TRUE(node_->KeepAlive(kPeer));
  Pass(kTimeoutMs / 10);
  EXPECT_EQ(sent_up_to(), first);
  ASSERT_TRUE(node_->Receive(kPeer, AppendResult{kTerm + 1, 0, first}));
  EXPECT_GT(sent_up_to(), first);
}

TEST_F(ConsensusTest, AFollowerTakesNoEntriesWhileTooManyWaitForTheirSync) {
  Open();
  const auto offer = [this] {
    const uint64_t last = log_->last_index();
    return node_->Receive(
        kPeer,
        AppendEntries{kTerm, last, log_->TermOf(last), kBase, {MakeEntry(kTerm, 0, Kilobyte())}});
  };
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(offer());
  const uint64_t taken = log_->last_index();
  EXPECT_LE(taken, kBase + 20);
  Pass(1);
  ASSERT_TRUE(offer());
  EXPECT_EQ(log_->last_index(), taken + 1);
}

TEST_F(ConsensusTest, ASilentMemberKeepsItsEntriesForAWhile) {
  Open();
  WinElection();
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(node_->Submit(Kilobyte()));
  Pass(1);
  ASSERT_TRUE(node_->Receive(kPeer, AppendResult{.term = kTerm + 1, .last_index = kBase + 1}));
  Roster roster(*node_);
  roster.NoteHeard(kPeer);
  clock_.AdvanceMs(3 * kTimeoutMs);
  node_->ReadClock();
  EXPECT_FALSE(roster.IsResponsive(kPeer));
  EXPECT_EQ(roster.LeastIndexOfLiveMembers(), kBase + 1);
  clock_.AdvanceMs(kFullLogPatienceMs - 4 * kTimeoutMs);
  node_->ReadClock();
  EXPECT_EQ(roster.LeastIndexOfLiveMembers(), log_->last_index()) << "deletions would be refused";
}

TEST_F(ConsensusTest, TheLogIsKeptFromATransferUntilTheMemberHasCaughtUp) {
  constexpr int64_t kMinuteMs = 60'000;
  Open();
  WinElection();
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(node_->Submit(Kilobyte()));
  Pass(1);
  const uint64_t last = log_->last_index();
  ASSERT_TRUE(node_->Receive(kOther, AppendResult{.term = kTerm + 1, .last_index = last}));
  Roster roster(*node_);
  const auto report_after = [&](int64_t minutes, const FollowerReport& report) {
    clock_.AdvanceMs(minutes * kMinuteMs);
    node_->ReadClock();
    roster.Sample();
    roster.NoteHeard(kPeer);
    roster.Receive(kPeer, report);
  };
  report_after(0, {});
  roster.NoteSentSnapshot(kPeer, kBase);
  EXPECT_EQ(roster.LeastIndexAfterTransfers(), last) << "another member is fetching it";
  report_after(0, {.snapshot_total_bytes = 1});
  roster.NoteSentSnapshot(kPeer, kBase);
  report_after(60, {.snapshot_total_bytes = 1});
  roster.NoteSentSnapshot(kPeer, kBase + 3);
  report_after(9, {});
  EXPECT_EQ(roster.LeastIndexAfterTransfers(), kBase) << "it is opening its store";
  ASSERT_TRUE(node_->Receive(kPeer, AppendResult{.term = kTerm + 1, .last_index = kBase + 1}));
  report_after(9, {.applied_index = kBase + 1});
  EXPECT_EQ(roster.LeastIndexAfterTransfers(), kBase + 1);
  report_after(11, {.applied_index = kBase + 1});
  EXPECT_EQ(roster.LeastIndexAfterTransfers(), last) << "it makes no progress";
  report_after(0, {.applied_index = kBase + 2});
  EXPECT_EQ(roster.LeastIndexAfterTransfers(), kBase + 1);
  report_after(0, {.applied_index = last});
  EXPECT_EQ(roster.LeastIndexAfterTransfers(), last) << "it has caught up";
}

TEST_F(ConsensusTest, AFullLeaderDelaysItsHandOverForAMemberThatIsBehind) {
  Open();
  WinElection();
  ASSERT_TRUE(node_->Submit('*' + std::string(2 * kLagBytes, 'x')));
  ASSERT_TRUE(node_->Receive(kOther, AppendResult{.term = kTerm + 1, .last_index = kBase}));
  node_->SetImpairment(Impairment::kAtDiskLimit);
  SettingsExchange settings(*node_, *this);
  const auto delay_ms = [&](uint64_t successor_room) {
    Leadership leadership(*node_, *this, settings);
    FollowerReport report{.term = kTerm + 1, .applied_index = kBase};
    AddCondition(report, {.data_room = successor_room});
    leadership.roster().Receive(kPeer, report);
    int64_t waited_ms = 0;
    for (; waited_ms < kFullLogPatienceMs; waited_ms += kTimeoutMs) {
      leadership.roster().NoteHeard(kPeer);
      leadership.roster().NoteHeard(kOther);
      EXPECT_TRUE(leadership.Turn(/*store=*/nullptr));
      if (leadership.hands_over()) break;
      clock_.AdvanceMs(kTimeoutMs);
      node_->ReadClock();
    }
    return waited_ms;
  };
  EXPECT_EQ(delay_ms(/*successor_room=*/kLagBytes), kLagPatienceMs);
  EXPECT_EQ(delay_ms(/*successor_room=*/UINT64_MAX), 3 * kTimeoutMs);
}

TEST_F(ConsensusTest, ARecordThatIsTooLargeToSendIsNeverSubmitted) {
  Open(Three(/*self_votes=*/true, /*others_vote=*/false));
  ASSERT_TRUE(node_->Submit(std::string(BarrierNote())));
  ReplicatedLog ring(log_->last_index(), [] {});
  Rounds rounds(*node_, *this);
  Framer framer(*node_, rounds, ring, /*most_entry_bytes=*/Kilobyte().size());
  aof::LogSlot& slot = ring.BorrowSlot();
  const uint64_t expected = log_->last_index() + 1;
  for (const std::string& record : {Kilobyte(), Kilobyte() + 'x', Kilobyte()}) {
    ring.Append(slot, record);
    clock_.AdvanceMs(GroupCommit::kMostDelayMs);
    node_->ReadClock();
    EXPECT_TRUE(framer.Turn());
    EXPECT_EQ(log_->last_index(), expected);
  }
  ring.ReturnSlot(slot);
  EXPECT_TRUE(ring.GivenUp());
  EXPECT_TRUE(ring.UnsavedReason().contains("more than the 4000 MB"));
}

}  // namespace
}  // namespace holdfast::cluster
