// Which keyspace events a command makes, in which order: as valkey-server 9.1 tells them with
// notify-keyspace-events KEAmn. tests/compat/events_test.py compares random commands.
#include "engine/store.h"
#include "tests/unit/engine/commands/command_fixture.h"

namespace holdfast::commands {
namespace {

struct Told {
  std::string command;
  std::string_view events;  // separated by commas
};

class KeyEventsTest : public CommandTest {
 protected:
  KeyEventsTest() : CommandTest({{"enable-debug-command", "yes"}}) {}
  void ExpectTold(std::initializer_list<Told> lines) {
    for (const Told& line : lines) {
      std::string all;
      for (const std::string& event : Events(line.command)) {
        if (!all.empty()) all += ", ";
        all += event;
      }
      EXPECT_EQ(all, line.events) << line.command;
    }
  }
};

TEST_F(KeyEventsTest, Strings) {
  ExpectTold({{"SET s 1", "new s, set s"},
              {"SET s 1 EX 10", "set s, expire s"},
              {"SET s 1 NX", ""},
              {"SETEX s 10 1", "set s, expire s"},
              {"SET n 1 GET", "keymiss n, new n, set n"},
              {"GETEX s", ""},
              {"GETEX s PERSIST", "persist s"},
              {"GETEX s EX 10", "expire s"},
              {"GETEX s PXAT 1", "del s"},
              {"DECR n", "incrby n"},
              {"INCRBYFLOAT n 1", "incrbyfloat n"},
              {"APPEND n 1", "append n"},
              {"SETRANGE n 1 ''", ""},
              {"SETRANGE n 1 x", "setrange n"},
              {"MSET a 1 b 2 a 3", "new a, set a, new b, set b, set a"},
              {"MSETNX a 1 c 2", ""},
              {"GETSET a 1", "set a"},
              {"GETDEL a", "del a"},
              {"GETDEL a", "keymiss a"},
              {"GET a", "keymiss a"},
              {"OBJECT ENCODING a", ""}});
}

TEST_F(KeyEventsTest, Bits) {
  ExpectTold({{"SETBIT b 7 0", "new b, setbit b"},
              {"SETBIT b 7 0", ""},
              {"SETBIT b 7 1", "setbit b"},
              {"BITFIELD b GET u8 0", ""},
              {"BITFIELD b SET u8 0 1", ""},
              {"BITFIELD b SET u8 0 2", "setbit b"},
              {"BITFIELD b OVERFLOW FAIL INCRBY u8 64 256", ""},
              {"BITFIELD b SET u8 128 0", "setbit b"},
              {"BITOP AND t b", "new t, set t"},
              {"BITOP AND t nokey", "keymiss nokey, del t"},
              {"PFADD p a", "new p, pfadd p"},
              {"PFADD p a", ""},
              {"PFMERGE p", "pfadd p"},
              {"PFCOUNT p", ""}});
}

TEST_F(KeyEventsTest, Keys) {
  ExpectTold({{"SET k 1", "new k, set k"},
              {"RENAME k l", "new l, rename_from k, rename_to l"},
              {"COPY l k", "new k, copy_to k"},
              {"COPY l k", ""},
              {"COPY l k REPLACE", "new k, copy_to k"},
              {"RENAME l k", "new k, rename_from l, rename_to k"},
              {"RENAME k k", ""},
              {"MOVE k 1", "new k, move_from k, move_to k"},
              {"SET k 1", "new k, set k"},
              {"EXPIRE k 10", "expire k"},
              {"PERSIST k", "persist k"},
              {"PERSIST k", ""},
              {"EXPIRE k -1", "del k"},
              {"MSET k 1 l 2", "new k, set k, new l, set l"},
              {"UNLINK k nokey l", "del k, del l"},
              {"TTL k", "keymiss k"}});
}

TEST_F(KeyEventsTest, Lists) {
  ExpectTold({{"RPUSH l a b c", "new l, rpush l"},
              {"LPUSHX nokey a", ""},
              {"LINSERT l BEFORE b x", "linsert l"},
              {"LINSERT l BEFORE nosuch x", ""},
              {"LSET l 0 y", "lset l"},
              {"LREM l 0 nosuch", ""},
              {"LREM l 0 x", "lrem l"},
              {"LTRIM l 0 -1", "ltrim l"},
              {"LTRIM nokey 0 -1", ""},
              {"LMOVE l m LEFT RIGHT", "new m, rpush m, lpop l"},
              {"RPOPLPUSH m l", "lpush l, rpop m, del m"},
              {"RPOPLPUSH l l", "lpush l, rpop l"},
              {"LPOP l", "lpop l"},
              {"RPOP l 0", ""},
              {"RPOP l 10", "rpop l, del l"},
              {"RPUSH l a b c", "new l, rpush l"},
              {"LMPOP 2 nokey l LEFT", "lpop l"},
              {"SORT l ALPHA STORE s", "new s, sortstore s"},
              {"SORT nokey STORE s", "keymiss nokey, del s"},
              {"LTRIM l 1 0", "ltrim l, del l"}});
}

TEST_F(KeyEventsTest, Sets) {
  ExpectTold({{"SADD s a b c", "new s, sadd s"},
              {"SADD s a", ""},
              {"SREM s a nosuch", "srem s"},
              {"SMOVE s t b", "srem s, new t, sadd t"},
              {"SMOVE s t c", "srem s, del s, sadd t"},
              {"SMOVE t t c", ""},
              {"SPOP t 1", "spop t"},
              {"SPOP t", "spop t, del t"},
              {"SADD s a b", "new s, sadd s"},
              {"SINTERSTORE t s", "new t, sinterstore t"},
              {"SUNIONSTORE t s", "sunionstore t"},
              {"SDIFFSTORE t s s", "del t"},
              {"SPOP s 5", "spop s, del s"}});
}

TEST_F(KeyEventsTest, SortedSets) {
  ExpectTold({{"ZADD z 1 a 2 b 3 c 4 d", "new z, zadd z"},
              {"ZADD z 1 a", ""},
              {"ZADD nokey XX 1 a", ""},
              {"ZINCRBY z 1 a", "zincr z"},
              {"ZADD z INCR 1 a", "zincr z"},
              {"ZREM z nosuch", ""},
              {"ZREM z a", "zrem z"},
              {"ZPOPMIN z", "zpopmin z"},
              {"ZUNIONSTORE y 1 z", "new y, zunionstore y"},
              {"ZRANGESTORE y z 0 -1", "zrangestore y"},
              {"ZREMRANGEBYRANK z 0 0", "zremrangebyrank z"},
              {"ZREMRANGEBYSCORE z -inf inf", "zremrangebyscore z, del z"},
              {"ZMPOP 2 z y MAX COUNT 5", "zpopmax y, del y"},
              {"GEOADD g 1 1 a", "new g, zadd g"},
              {"GEOSEARCHSTORE y g FROMMEMBER a BYRADIUS 1 m", "new y, geosearchstore y"},
              {"GEORADIUS g 1 1 9 m STORE y", "georadiusstore y"}});
}

TEST_F(KeyEventsTest, Hashes) {
  ExpectTold({{"HSET h f 1 g 2 i 3 j 4", "new h, hset h"},
              {"HSETNX h f 1", ""},
              {"HINCRBY h f 1", "hincrby h"},
              {"HINCRBYFLOAT h f 1", "hincrbyfloat h"},
              {"HDEL h nosuch", ""},
              {"HEXPIRE h 100 FIELDS 2 f g", "hexpire h"},
              {"HEXPIRE h 100 FIELDS 1 nosuch", ""},
              {"HPERSIST h FIELDS 2 f i", "hpersist h"},
              {"HPERSIST h FIELDS 1 i", ""},
              {"HEXPIREAT h 1 FIELDS 1 f", "hexpired h"},
              {"HGETEX h EX 100 FIELDS 1 g", "hexpire h"},
              {"HGETEX h PERSIST FIELDS 1 g", "hpersist h"},
              {"HGETEX h PERSIST FIELDS 1 g", ""},
              {"HGETEX nokey EX 10 FIELDS 1 f", "keymiss nokey"},
              {"HGETDEL nokey FIELDS 1 f", ""},
              {"HGETDEL h FIELDS 2 g nosuch", "hdel h"},
              {"HEXPIRE h 0 FIELDS 2 i j", "hexpired h, del h"},
              {"HSETEX h EX 100 FIELDS 2 f 1 g 2", "new h, hset h, hexpire h"},
              {"HSETEX h KEEPTTL FIELDS 2 f 1 g 2", "hset h"},
              {"HSETEX h PXAT 1 FIELDS 1 f 1", "hset h, hexpire h, hexpired h"},
              {"HDEL h g", "hdel h, del h"},
              {"HSETEX h PXAT 1 FIELDS 1 f 1", "new h, hset h, hexpire h, hexpired h, del h"}});
}

TEST_F(KeyEventsTest, Streams) {
  ExpectTold({{"XADD s 1-1 a 1", "new s, xadd s"},
              {"XADD s 1-1 a 1", ""},
              {"XADD s MAXLEN 1 2-1 a 1", "xadd s, xtrim s"},
              {"XADD s MAXLEN 9 3-1 a 1", "xadd s"},
              {"XDEL s 9-9", ""},
              {"XDEL s 3-1", "xdel s"},
              {"XTRIM s MAXLEN 5", ""},
              {"XSETID s 5-1", "xsetid s"},
              {"XGROUP CREATE s g 0", "xgroup-create s"},
              {"XGROUP CREATE n g 0 MKSTREAM", "new n, xgroup-create n"},
              {"XGROUP CREATECONSUMER s g c", "xgroup-createconsumer s"},
              {"XGROUP CREATECONSUMER s g c", ""},
              {"XREADGROUP GROUP g c STREAMS s >", ""},
              {"XREADGROUP GROUP g d STREAMS s >", "xgroup-createconsumer s"},
              {"XACK s g 2-1", ""},
              {"XCLAIM s g e 0 2-1", "xgroup-createconsumer s"},
              {"XAUTOCLAIM s g f 0 0", "xgroup-createconsumer s"},
              {"XGROUP DELCONSUMER s g c", "xgroup-delconsumer s"},
              {"XGROUP DELCONSUMER s g nosuch", ""},
              {"XGROUP SETID s g 0", "xgroup-setid s"},
              {"XGROUP DESTROY s g", "xgroup-destroy s"},
              {"XGROUP DESTROY s g", ""},
              {"XTRIM s MAXLEN 0", "xtrim s"}});
}

TEST_F(KeyEventsTest, Restore) {
  Run("SET k v");
  const std::string payload = Run("DUMP k");
  ExpectTold({{"RESTORE r 0 " + payload, "new r, restore r"},
              {"RESTORE r 0 " + payload, ""},
              {"RESTORE r 0 " + payload + " REPLACE", "new r, restore r"},
              {"RESTORE r 1 " + payload + " REPLACE ABSTTL", "del r"},
              {"RESTORE r 1 " + payload + " REPLACE ABSTTL", ""}});
}

// Whoever finds a key expired first tells of it, be it deleted later.
TEST_F(KeyEventsTest, Expiry) {
  Run("DEBUG SET-ACTIVE-EXPIRE 0");
  ExpectTold({{"SET k 1 PX 5", "new k, set k, expire k"},
              {"HSETEX h PX 5 FIELDS 1 f 1", "new h, hset h, hexpire h"},
              {"SET l 1 PX 5", "new l, set l, expire l"},
              {"HSETEX i PX 5 FIELDS 1 f 1", "new i, hset i, hexpire i"},
              {"HSET i g 1", "hset i"}});
  AdvanceMs(10);
  ExpectTold({{"GET k", "expired k, keymiss k"},
              {"GET k", "keymiss k"},
              {"SET k 1", "new k, set k"},
              {"SET l 1", "expired l, new l, set l"},
              {"HSET h f 1", "hexpired h, del h, new h, hset h"},
              {"HSET i f 1", "hexpired i, hset i"}});
}

}  // namespace
}  // namespace holdfast::commands
