// ROLE, REPLICAOF, WAIT, WAITAOF of a store that has no peer. Nothing can listen on port 0.
#include "tests/unit/engine/commands/command_fixture.h"

namespace holdfast::commands {
namespace {

class ReplicationTest : public CommandTest {};

TEST_F(ReplicationTest, APrimaryWithoutReplicas) {
  Expect({{"ROLE", "[\"master\", 0, []]"},
          {"REPLICAOF NO ONE", "OK"},
          {"SLAVEOF no one", "OK"},
          {"REPLICAOF localhost 65536", "ERR Invalid master port"},
          {"SLAVEOF no two", "ERR Invalid master port"}});
}

TEST_F(ReplicationTest, RestoreAskingChecksItsPayloadAsRestoreDoes) {
  Expect({{"RESTORE-ASKING k 0 short", "ERR DUMP payload version or checksum are wrong"}});
}

// As redis-server does whose primary does not answer: tests/compat/replica_test.py compares them.
TEST_F(ReplicationTest, AReplicaNeverReachesItsPrimary) {
  constexpr std::string_view kReadOnly = "READONLY You can't write against a read only replica.";
  constexpr std::string_view kNoPrimary =
      "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
  Expect({{"SET k v", "OK"},
          {"SET short v PX 10", "OK"},
          {"CONFIG SET min-replicas-to-write 1", "OK"},  // that is asked of primaries
          {"REPLICAOF localhost 0", "OK"},
          {"REPLICAOF Localhost 0", "OK Already connected to specified master"},
          {"ROLE", "[\"slave\", \"localhost\", 0, \"connect\", -1]"},
          {"CONFIG GET slaveof", "{\"slaveof\": \"localhost 0\"}"},
          {"GET k", "\"v\""},
          {"SET k w", kReadOnly},
          {"EVAL return{redis.call('get','k')} 0", "[\"v\"]"},
          {"MULTI", "OK"},
          {"DEL k", kReadOnly},
          {"EXEC", "EXECABORT Transaction discarded because of previous errors."},
          {"CONFIG SET replica-serve-stale-data no", "OK"},
          {"GET k", kNoPrimary},
          {"EVAL 'return 1' 0", kNoPrimary},
          {"ECHO text", "\"text\""},
          {"CONFIG SET replica-serve-stale-data yes replica-read-only no", "OK"},
          {"SET k w", "OK"},
          {"CONFIG SET replica-read-only yes min-replicas-to-write 0", "OK"}});
  EXPECT_THAT(Run("EVAL \"return redis.call('set','k','v')\" 0"), testing::StartsWith(kReadOnly));
  const std::string info = Run("INFO replication");
  for (const std::string_view line : {"role:slave\r\n", "master_host:localhost\r\n",
                                      "master_link_status:down\r\n", "slave_read_only:1\r\n"})
    EXPECT_THAT(info, testing::HasSubstr(line));
  AdvanceMs(20);
  Expect({{"GET short", "nil"},
          {"DBSIZE", "2"},  // its primary says when a key goes
          {"REPLICAOF NO ONE", "OK"},
          {"DEL short", "0"},
          {"DBSIZE", "1"},
          {"SET k v", "OK"},
          {"ROLE", "[\"master\", 0, []]"}});
}

TEST_F(ReplicationTest, WaitReadsItsArgumentsAsRedisDoes) {
  Expect({{"WAIT 0 0", "0"},
          {"WAIT -1 9000000000000000000", "0"},
          {"WAIT -1 9223372036854775807", "ERR timeout is out of range"},
          {"WAITAOF 0 0 9223372036854775807", "ERR timeout is out of range"},
          {"XREAD BLOCK 9223372036854775807 STREAMS s $", "ERR timeout is out of range"},
          {"WAIT x -1", "ERR value is not an integer or out of range"},
          {"WAIT 1 -1", "ERR timeout is negative"},
          {"WAIT 1 x", "ERR timeout is not an integer or out of range"},
          {"WAITAOF 2 0 0", "ERR value is out of range, value must between 0 and 1"},
          {"WAITAOF 0 -1 0", "ERR value is out of range, must be positive"},
          {"WAITAOF 0 0 -1", "ERR timeout is negative"},
          {"WAITAOF 1 0 0",
           "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled."}});
}

TEST_F(ReplicationTest, WritesAreRefusedForWantOfReplicas) {
  constexpr std::string_view kRefusal = "NOREPLICAS Not enough good replicas to write.";
  Expect({{"SET k v", "OK"},
          {"CONFIG SET min-replicas-to-write 1", "OK"},
          {"SET k w", kRefusal},
          {"DEL k", kRefusal},
          {"PING", "PONG"},
          {"GET k", "\"v\""},
          {"EVAL return{redis.call('get','k')} 0", "[\"v\"]"},
          {"MULTI", "OK"},
          {"DEL k", kRefusal},
          {"EXEC", "EXECABORT Transaction discarded because of previous errors."},
          {"CONFIG SET min-replicas-max-lag 0", "OK"},
          {"SET k w", "OK"},
          {"CONFIG SET min-replicas-max-lag 10", "OK"},
          {"DEL k", kRefusal},
          {"CONFIG SET min-replicas-to-write 0", "OK"},
          {"DEL k", "1"}});
}

// No replica has ever connected, so such a wait could only time out.
TEST_F(ReplicationTest, AnEmbeddedCallerDoesNotWait) {
  Expect({{"WAIT 1 0", "0"}, {"WAITAOF 0 1 0", "[0, 0]"}});
}

}  // namespace
}  // namespace holdfast::commands
