#include "snapshot/rdb/rdb_reader.h"

#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "holdfast/check.h"
#include "holdfast/random.h"
#include "memtable/rdb/stream_rdb.h"
#include "tests/sim/simulated_file_system.h"
#include "tests/unit/snapshot/rdb/rdb_text.h"

namespace holdfast::snapshot {
namespace {

using namespace std::string_literals;  // NOLINT(google-build-using-namespace)

struct ReadOutcome {
  // "database:key=value", and "@expiry" if there is one. The value of a collection:
  // "hash{a=1,b=2}".
  std::vector<std::string> entries;
  std::optional<Error> error;
  uint64_t offset = 0;
  bool has_checksum = false;
  UnixMs written_ms = 0;
  bool log_base = false;

  std::string ErrorText() const { return error ? error->message : ""; }
  bool Says(std::string_view text) const { return ErrorText().find(text) != std::string::npos; }
};

Result<std::string> ItemsText(RdbReader& reader, memtable::ValueType type) {
  constexpr std::string_view kNames[] = {"string", "list", "set", "zset", "hash"};
  std::string text(kNames[static_cast<size_t>(type)]);
  memtable::CollectionItem item;
  char before = '{';
  while (HF_TRY(reader.NextItem(item))) {
    (text += std::exchange(before, ',')) += item.name;
    if (type == memtable::ValueType::kHash) (text += '=') += item.value;
    if (type == memtable::ValueType::kSortedSet) text += fmt::format("={}", item.score);
    if (item.expiry_ms != memtable::kNoExpiry) text += fmt::format("@{}", item.expiry_ms);
  }
  return text + '}';
}

Status ReadInto(FileSystem& disk, uint64_t piece_bytes, ReadOutcome& outcome) {
  const auto file = HF_TRY(disk.Open("f", {}));
  const uint64_t size = HF_TRY(file->Size());
  const auto reader = HF_TRY(RdbReader::Open(*file, size, piece_bytes));
  RdbEntry entry;
  while (true) {
    const auto more = reader->Next(entry);
    outcome.offset = reader->offset();
    outcome.has_checksum = reader->has_checksum();
    outcome.written_ms = reader->written_ms();
    outcome.log_base = reader->log_base();
    if (!more) return std::unexpected(more.error());
    if (!*more) return {};
    if (entry.is_library) {
      outcome.entries.push_back("library " + entry.value);
      continue;
    }
    const bool is_string = entry.type == memtable::ValueType::kString;
    const std::string value = is_string ? entry.value : HF_TRY(ItemsText(*reader, entry.type));
    std::string text = fmt::format("{}:{}={}", entry.database, entry.key, value);
    if (entry.expiry_ms != memtable::kNoExpiry) text += fmt::format("@{}", entry.expiry_ms);
    outcome.entries.push_back(std::move(text));
  }
}

ReadOutcome Read(FileSystem& disk, uint64_t piece_bytes = RdbReader::kPieceBytes) {
  ReadOutcome outcome;
  if (Status status = ReadInto(disk, piece_bytes, outcome); !status) outcome.error = status.error();
  return outcome;
}

ReadOutcome Read(std::string_view bytes) {
  sim::SimulatedFileSystem disk;
  disk.SetContents("f", bytes);
  const ReadOutcome whole = Read(disk);
  for (const uint64_t piece_bytes : {1, 7, 4096}) {
    if (bytes.size() / piece_bytes > 10'000) continue;
    const ReadOutcome pieces = Read(disk, piece_bytes);
    EXPECT_TRUE(pieces.entries == whole.entries);
    EXPECT_EQ(pieces.ErrorText(), whole.ErrorText());
    EXPECT_EQ(pieces.offset, whole.offset);
  }
  return whole;
}

using Entries = std::vector<std::string>;

RdbText Sample() {
  RdbText text;
  text.Aux("redis-ver", "7.0.15").Aux("ctime", "1700000000").Aux("aof-base", "0");
  text.Select(0).Byte(251).Length(3).Length(1);
  text.String("a", "1").String("long", std::string(500, 'x'));
  text.ExpireMs(1'800'000'000'123).Byte(248).Length(77).String("b", "-300");
  return text.Select(9).ExpireSeconds(1'900'000'000).Byte(249).Byte(5).String("", "70000");
}

// Written by redis-server 7.0.15: SET a 1, SET c 70000, in database 3 SET d -5 PXAT
// 4102444800000, SET b of 40 times 'x'.
constexpr char kRedisBytes[] =
    "REDIS0010\xfa\x09redis-ver\x06"
    "7.0.15\xfa\x0aredis-bits\xc0@\xfa\x05"
    "ctime\xc2"
    "\xf3n\x03k\xfa\x08used-mem\xc2"
    "0\xb6\x0e\x00\xfa\x08"
    "aof-base\xc0\x00\xfe\x00\xfb"
    "\x03\x00\x00\x01"
    "b\xc3\x09(\x01xx\xe0\x1b\x00\x01xx\x00\x01"
    "a\xc0\x01\x00\x01"
    "c"
    "\xc2p\x11\x01\x00\xfe\x03\xfb\x01\x01\xfc\x00\xd8\xc3,\xbb\x03\x00\x00\x00\x01"
    "d"
    "\xc0\xfb\xff\xf1\x85\xf3*\x22(\x18\xed";
constexpr std::string_view kOfRedis(kRedisBytes, sizeof(kRedisBytes) - 1);

TEST(RdbReaderTest, ReadsWhatRedisWrote) {
  const ReadOutcome read = Read(kOfRedis);
  EXPECT_EQ(read.ErrorText(), "");
  EXPECT_THAT(read.entries,
              testing::UnorderedElementsAre("0:a=1", "0:c=70000", "0:b=" + std::string(40, 'x'),
                                            "3:d=-5@4102444800000"));
  EXPECT_TRUE(read.has_checksum);
  EXPECT_FALSE(read.log_base);
  EXPECT_EQ(read.offset, kOfRedis.size());
  EXPECT_GT(read.written_ms, 1'700'000'000'000);
}

// Written by valkey-server 9.1.2: SET greeting hello, SET number 12345, SET long of 100 times "ab",
// in database 3 SET later x PXAT 4102444800000.
constexpr char kValkeyBytes[] =
    "VALKEY080\xfa\x0avalkey-ver\x05"
    "9.1.2\xfa\x0aredis-bits\xc0@\xfa\x05"
    "ctime\xc2\xf5\x0f\x04k\xfa\x08used-mem\xc2\x00I\x10\x00\xfa\x08"
    "aof-base\xc0\x00\xfe\x00\xfb\x03\x00\x00\x08greeting\x05hello"
    "\x00\x06number\xc1"
    "90\x00\x04long\xc3\x0a@\xc8\x02"
    "aba\xe0\xba\x01\x01"
    "ab\xfe\x03\xfb\x01\x01\xfc\x00\xd8\xc3,\xbb\x03\x00\x00\x00"
    "\x05later\x01x\xff\x15XeB\xcf"
    "4\xb1N";
constexpr std::string_view kOfValkey(kValkeyBytes, sizeof(kValkeyBytes) - 1);

TEST(RdbReaderTest, ReadsWhatValkeyWrote) {
  const ReadOutcome read = Read(kOfValkey);
  EXPECT_EQ(read.ErrorText(), "");
  std::string text;
  for (int i = 0; i < 100; ++i) text += "ab";
  EXPECT_EQ(read.entries, (Entries{"0:greeting=hello", "0:number=12345", "0:long=" + text,
                                   "3:later=x@4102444800000"}));
  EXPECT_TRUE(read.has_checksum);
  EXPECT_EQ(read.offset, kOfValkey.size());
}

// Written by redis-server 7.0.15.
constexpr std::string_view kCollectionsHex =
    "524544495330303130fa0972656469732d76657206372e302e3135fa0a72656469732d62697473c040fa05637469"
    "6d65c2d39d2a6bfa08757365642d6d656dc210a01000fa08616f662d62617365c000fe00fb050112016c01021010"
    "0000000300816102816202dfff02ff020173010161fc00d8c32cbb03000011017ac31b240d240000000400816102"
    "93302e3130e005000731148162020201ff1001681414000000040081660201018167028374776f04ff0b01690e02"
    "00000003000000010002000300fe02fb030000037374720176040462696768010166c3094042017979e035000179"
    "79050362696702016d000000000000f07fc3094041017878e03400017878000000000000f03fff922715e592b79b"
    "3e";

std::string OfCollections() {
  std::string bytes;
  const auto digit = [](char c) { return c <= '9' ? c - '0' : c - 'a' + 10; };
  for (size_t i = 0; i < kCollectionsHex.size(); i += 2)
    bytes += static_cast<char>(digit(kCollectionsHex[i]) << 4 | digit(kCollectionsHex[i + 1]));
  return bytes;
}

TEST(RdbReaderTest, ReadsCollectionsThatRedisWrote) {
  const ReadOutcome read = Read(OfCollections());
  EXPECT_EQ(read.ErrorText(), "");
  EXPECT_EQ(read.entries,
            (Entries{"0:l=list{a,b,-1}", "0:s=set{a}", "0:z=zset{a=0.1,b=2}@4102444800000",
                     "0:h=hash{f=1,g=two}", "0:i=set{1,2,3}", "2:str=v",
                     "2:bigh=hash{f=" + std::string(66, 'y') + "}",
                     "2:big=zset{m=inf," + std::string(65, 'x') + "=1}"}));
  EXPECT_TRUE(read.has_checksum);
}

// As Redis does: a bug of old made such keys. Their expiry goes with them.
TEST(RdbReaderTest, LeavesEmptyCollectionsOut) {
  RdbText text;
  text.String("a", "1").ExpireMs(5).Value("none", "\x04\x00"s).String("b", "2");
  text.Value("l", "\x0e\x00"s).Value("z", "\x05\x00"s);
  const ReadOutcome read = Read(text.End());
  EXPECT_EQ(read.ErrorText(), "");
  EXPECT_EQ(read.entries, (Entries{"0:a=1", "0:b=2"}));
}

// Whoever does not want all items calls Next.
TEST(RdbReaderTest, ItemsMayBeLeft) {
  const std::vector<std::string> names = {"a", "b", "c", "d"};
  RdbText text;
  for (const char* key : {"0", "1", "2", "3", "4"})
    text.Value(key, CollectionBody(memtable::ValueType::kHash, names, *key % 2 == 0));
  sim::SimulatedFileSystem disk;
  disk.SetContents("f", text.End());
  const auto file = disk.Open("f", {});
  ASSERT_TRUE(file);
  const auto reader = RdbReader::Open(**file, text.End().size());
  ASSERT_TRUE(reader);
  RdbEntry entry;
  memtable::CollectionItem item;
  for (int taken = 0; taken < 5; ++taken) {
    ASSERT_TRUE((*reader)->Next(entry).value_or(false));
    EXPECT_EQ(entry.key, std::to_string(taken));
    for (int i = 0; i < taken; ++i) {
      ASSERT_TRUE((*reader)->NextItem(item).value_or(false));
      EXPECT_EQ(item.name, names[static_cast<size_t>(i)]);
    }
  }
  EXPECT_EQ((*reader)->Next(entry), false);
}

TEST(RdbReaderTest, ReadsValkeysVersions) {
  const auto valkey = [](std::string_view version) { return RdbText(version, "VALKEY"); };
  EXPECT_EQ(Read(valkey("080").String("k", "v").End()).entries, Entries{"0:k=v"});
  EXPECT_EQ(Read(valkey("081").String("k", "v").End()).entries, Entries{"0:k=v"});
  const ReadOutcome newer = Read(valkey("082").Byte(200).End());
  EXPECT_EQ(newer.error->code, ErrorCode::kUnsupported);
  EXPECT_TRUE(newer.Says(
      "is an unknown type or opcode of Valkey's RDB version 82; versions up to 81 are supported"));
  for (const char* bad : {"011", "079", "8x0", "-80"})
    EXPECT_EQ(Read(valkey(bad).End()).error->code, ErrorCode::kCorruption) << bad;
  EXPECT_EQ(Read(RdbText("0100", "VALKE").End()).error->code, ErrorCode::kCorruption);
  // Its own kind of hash, what stands behind it among Redis's, and what a node of a cluster may
  // write.
  const std::string time("\x00\x40\x94\x52\xa3\x03\x00\x00", 8);
  const std::string never(8, '\xff');
  const std::string items =
      "\x02\x01"
      "a\x01"
      "1" +
      time +
      "\x01"
      "b\x01"
      "2" +
      never;
  EXPECT_EQ(Read(valkey("080").Value("h", "\x16" + items).End()).entries,
            Entries{"0:h=hash{a=1@4000000000000,b=2}"});
  const std::string negative =
      "\x01\x01"
      "a\x01"
      "1" +
      std::string(7, '\xff') + "\xfe";
  EXPECT_EQ(Read(valkey("080").Value("h", "\x16" + negative).End()).error->code,
            ErrorCode::kCorruption);
  const ReadOutcome hash = Read(valkey("080").Byte(24).Text("h").Bytes("\x01").End());
  EXPECT_TRUE(hash.Says("byte 24 at offset 9 is not a valid type")) << hash.ErrorText();
  EXPECT_EQ(Read(valkey("080").Byte(243).Text("job").End()).error->code, ErrorCode::kUnsupported);
  EXPECT_EQ(Read(RdbText().Byte(243).Text("job").End()).error->code, ErrorCode::kCorruption);
}

TEST(RdbReaderTest, ReadsAllItems) {
  const ReadOutcome read = Read(Sample().End());
  EXPECT_EQ(read.ErrorText(), "");
  EXPECT_EQ(read.entries, (Entries{"0:a=1", "0:long=" + std::string(500, 'x'),
                                   "0:b=-300@1800000000123", "9:=70000@1900000000000"}));
  EXPECT_EQ(read.written_ms, 1'700'000'000'000);
  EXPECT_TRUE(read.has_checksum);
}

TEST(RdbReaderTest, ReadsEveryVersion) {
  for (int version = 1; version <= kRdbVersionMax; ++version) {
    RdbText text(fmt::format("{:04}", version));
    text.Select(1).String("k", "v");
    const bool checksummed = version >= 5;
    const ReadOutcome read = Read(checksummed ? text.End() : text.End(""));
    EXPECT_EQ(read.ErrorText(), "") << version;
    EXPECT_EQ(read.entries, Entries{"1:k=v"}) << version;
    EXPECT_EQ(read.has_checksum, checksummed) << version;
  }
  EXPECT_EQ(Read(RdbText("0018").String("k", "v").End()).entries, Entries{"0:k=v"});
  const ReadOutcome newer = Read(RdbText("0018").Byte(240).End());
  EXPECT_EQ(newer.error->code, ErrorCode::kUnsupported);
  EXPECT_TRUE(newer.Says("byte 240 at offset 9 is an unknown type or opcode of RDB version 18"));
  for (const char* bad : {"0000", "00x1", "-001", "    "}) {
    EXPECT_EQ(Read(RdbText(bad).End()).error->code, ErrorCode::kCorruption) << bad;
  }
}

TEST(RdbReaderTest, ReadsHashesWithTemplates) {
  const auto with_template = [] {
    RdbText text("0015");
    text.Byte(242).Length(7).Length(2).Text("a").Text("b");
    return text;
  };
  const auto packed = [](std::initializer_list<std::string_view> elements) {
    memtable::ListpackWriter writer;
    for (const std::string_view element : elements) writer.Append(element);
    return std::string(writer.End());
  };
  RdbText text = with_template();
  text.Byte(30).Text("p").Text(packed({"7", "1", "x"}));
  text.Byte(32).Text("q").Length(7).Text("2").Text("y");
  text.Byte(29).Text("r").Length(0).Text(packed({"c", "5"})).Text(packed({"99", "3", "z"}));
  text.Byte(31).Text("s").Length(1).Length(1).Text("d").Text("4");
  EXPECT_EQ(Read(text.End()).entries, (Entries{"0:p=hash{a=1,b=x}", "0:q=hash{a=2,b=y}",
                                               "0:r=hash{c=3,5=z}", "0:s=hash{d=4}"}));
  for (const std::string& values :
       {packed({}), packed({"8", "1", "2"}), packed({"7", "1"}), packed({"7", "1", "2", "3"})}) {
    const ReadOutcome read = Read(with_template().Byte(30).Text("p").Text(values).End());
    EXPECT_EQ(read.error.value_or(Error{ErrorCode::kIoError, ""}).code, ErrorCode::kCorruption);
  }
}

TEST(RdbReaderTest, NamesTheNewestFeaturesThatItLacks) {
  const std::pair<std::string, std::string_view> files[] = {
      {RdbText("0017").Byte(33).Text("k").End(), "is a Roaring bitmap"},
      {RdbText("0017").Byte(34).Text("k").End(), "is a set with expiring members"},
      {RdbText("0017").Byte(35).Text("k").End(), "is a set with expiring members"},
      {RdbText("0017").Byte(241).String("k", "v").End(), "BLESS"},
      {RdbText("081", "VALKEY").Byte(23).Text("k").End(), "is a path hash"},
      {RdbText("081", "VALKEY").Byte(242).End(), "forkless"}};
  for (const auto& [file, feature] : files) {
    const ReadOutcome read = Read(file);
    EXPECT_TRUE(read.Says(feature)) << read.ErrorText();
    EXPECT_EQ(read.error.value_or(Error{ErrorCode::kIoError, ""}).code, ErrorCode::kUnsupported);
  }
  EXPECT_TRUE(Read(RdbText("0014").Byte(33).Text("k").End()).Says("is not a valid type"));
}

TEST(RdbReaderTest, SkipsSlotsOfLaterVersions) {
  RdbText text("0012");
  text.Select(0).Byte(244).Length(5).Length(1).Length(0).String("k", "v");
  EXPECT_EQ(Read(text.End()).entries, Entries{"0:k=v"});
}

TEST(RdbReaderTest, SkipsOnlyOptionalKeyMetadata) {
  // The class is "ABCD", with six bits for each character. Its lowest flag makes it optional.
  const auto file = [](std::string_view version, uint32_t flags) {
    RdbText text(version);
    text.ExpireMs(5000).Byte(243).Length(1).Bytes(
        LittleEndian((1 << 12 | 2 << 6 | 3) << 8 | flags, 4));
    text.Length(2).Length(70'000).Length(4).Bytes("12345678").Length(5).Text("text").Length(0);
    return text.String("k", "v").End();
  };
  EXPECT_EQ(Read(file("0013", 1)).entries, Entries{"0:k=v@5000"});
  const ReadOutcome required = Read(file("0014", 0));
  ASSERT_TRUE(required.error);
  EXPECT_EQ(required.error->code, ErrorCode::kUnsupported);
  EXPECT_TRUE(required.Says("module metadata of the class ABCD")) << required.ErrorText();
  EXPECT_TRUE(Read(file("0012", 1)).Says("is not a valid type or opcode"));
}

TEST(RdbReaderTest, AChecksumOfZeroIsNone) {
  const ReadOutcome read = Read(Sample().End("\0\0\0\0\0\0\0\0"s));
  EXPECT_EQ(read.ErrorText(), "");
  EXPECT_EQ(read.entries.size(), 4U);
  EXPECT_FALSE(read.has_checksum);
}

TEST(RdbReaderTest, SaysThatItIsTheBaseOfALog) {
  EXPECT_TRUE(Read(RdbText().Aux("aof-base", "1").End()).log_base);
  EXPECT_TRUE(Read(RdbText("0009").Aux("aof-preamble", "1").End()).log_base);
}

TEST(RdbReaderTest, StopsAtTheEnd) {
  const std::string text = Sample().End();
  const ReadOutcome read = Read(text + "*1\r\n");
  EXPECT_EQ(read.ErrorText(), "");
  EXPECT_EQ(read.offset, text.size());
}

TEST(RdbReaderTest, NamesTypesThatAreNotThere) {
  for (int type = 1; type <= 28; ++type) {
    const auto name = memtable::RdbTypeName(static_cast<uint8_t>(type));
    RdbText text;
    text.Select(4).String("a", "1");
    const size_t at = text.size();
    text.Byte(type).Text("the\nkey").Bytes("\x03xyz");
    const ReadOutcome read = Read(text.End());
    EXPECT_EQ(read.entries.size(), 1U);
    EXPECT_EQ(read.offset, at) << type;
    if (name.empty()) {
      EXPECT_EQ(read.error->code, ErrorCode::kCorruption) << type;
      continue;
    }
    // Of a type that is read these bytes are none.
    const bool is_read = memtable::CollectionOfRdbType(static_cast<uint8_t>(type)).has_value() ||
                         memtable::IsStreamRdbType(static_cast<uint8_t>(type));
    EXPECT_EQ(read.error->code, is_read ? ErrorCode::kCorruption : ErrorCode::kUnsupported) << type;
    const std::string says = is_read ? ": " : fmt::format(" is a {}, ", name);
    EXPECT_TRUE(read.Says("the key 'the\\x0akey' of database 4" + says)) << read.ErrorText();
  }
  const ReadOutcome long_key = Read(RdbText().Byte(7).Text(std::string(9000, 'k')).End());
  EXPECT_TRUE(long_key.Says("'" + std::string(64, 'k') + "'... of")) << long_key.ErrorText();
}

TEST(RdbReaderTest, GivesLibrariesOfFunctions) {
  const std::string code = "#!lua name=mylib\nredis.x()";
  const ReadOutcome read =
      Read(RdbText().Byte(245).Text(code).Select(3).String("k", "v").Byte(245).Text("b").End());
  EXPECT_EQ(read.ErrorText(), "");
  EXPECT_EQ(read.entries, (Entries{"library " + code, "3:k=v", "library b"}));
}

TEST(RdbReaderTest, NamesOldLibraries) {
  const ReadOutcome library = Read(RdbText().Byte(246).Text("old").End());
  EXPECT_EQ(library.error->code, ErrorCode::kUnsupported);
  EXPECT_TRUE(library.Says("function library 'old'")) << library.ErrorText();
}

TEST(RdbReaderTest, SkipsAuxiliaryRecordsOfModules) {
  // "ABCDEFGHI", version 1: six bits for each character.
  uint64_t id = 0;
  for (uint64_t i = 0; i < 9; ++i) id = id << 6 | i;
  id = id << 10 | 1;
  RdbText text;
  text.Byte(247).Length(id).Length(2).Length(1).Length(0).String("a", "1");
  text.Byte(247).Length(id).Length(2).Length(2);
  text.Length(1).Length(UINT64_MAX).Length(2).Length(300).Length(3).Bytes("1234");
  text.Length(4).Bytes("12345678").Length(5).Text(std::string(5000, 'x')).Length(0);
  const ReadOutcome read = Read(text.String("b", "2").End());
  EXPECT_EQ(read.ErrorText(), "");
  EXPECT_EQ(read.entries, (Entries{"0:a=1", "0:b=2"}));

  const ReadOutcome key = Read(text.Byte(7).Text("doc").Length(id).Length(0).End());
  EXPECT_TRUE(key.Says("the key 'doc'") && key.Says("module type ABCDEFGHI")) << key.ErrorText();
  EXPECT_TRUE(Read(RdbText().Byte(247).Length(id).Length(5).End()).Says("wrong header"));
  EXPECT_TRUE(Read(RdbText().Byte(247).Length(id).Length(2).Length(1).Length(6).End())
                  .Says("unknown field type"));
}

TEST(RdbReaderTest, EveryCutIsFound) {
  for (const std::string& whole :
       {Sample().End(), std::string(kOfRedis), std::string(kOfValkey), OfCollections()}) {
    for (size_t size = 0; size < whole.size(); ++size) {
      const ReadOutcome read = Read(whole.substr(0, size));
      ASSERT_TRUE(read.error) << size;
      EXPECT_EQ(read.error->code, ErrorCode::kCorruption) << size;
      EXPECT_TRUE(read.Says("should follow at offset")) << size << " " << read.ErrorText();
      EXPECT_LE(read.offset, size);
    }
  }
}

TEST(RdbReaderTest, EveryChangedBitIsFound) {
  for (const std::string& whole :
       {Sample().End(), std::string(kOfRedis), std::string(kOfValkey), OfCollections()}) {
    for (size_t at = 0; at < whole.size(); ++at) {
      for (int bit = 0; bit < 8; ++bit) {
        std::string changed = whole;
        changed[at] = static_cast<char>(changed[at] ^ (1 << bit));
        const ReadOutcome read = Read(changed);
        // A version before checksums leaves bytes behind the end.
        EXPECT_TRUE(read.error || read.offset + 8 == whole.size()) << at << " " << bit;
      }
    }
  }
}

TEST(RdbReaderTest, NoLengthIsBelieved) {
  const std::string huge[] = {
      "\x80\x20\x00\x00\x00"s,                                      // 512 MiB
      "\x80\xff\xff\xff\xff"s,                                      // 4 GiB - 1
      "\x81\x7f\xff\xff\xff\xff\xff\xff\xff"s,                      // 2^63 - 1
      "\x81\xff\xff\xff\xff\xff\xff\xff\xff"s,                      // 2^64 - 1
      "\xc3\x81\xff\xff\xff\xff\xff\xff\xff\xff\x05"s,              // compressed bytes
      "\xc3\x04\x81\xff\xff\xff\xff\xff\xff\xff\xff\x01\x61\x61"s,  // 2^64 - 1 of four
      "\xc3\x04\x80\xff\xff\xff\xff\x01\x61\x61\x61"s,              // 4 GiB of four
      "\xc3\x00\x05"s,
      "\xc2\x01"s,
      "\xc7\x01"s,
      "\x82\x01"s,
  };
  for (const std::string& length : huge) {
    for (const std::string& before : {""s, "\x01k"s}) {
      const ReadOutcome read = Read(RdbText().Byte(0).Bytes(before + length).End(""));
      ASSERT_TRUE(read.error);
      EXPECT_EQ(read.error->code, ErrorCode::kCorruption) << read.ErrorText();
      EXPECT_EQ(read.offset, 9U);
    }
    EXPECT_TRUE(Read(RdbText().Byte(250).Text("name").Bytes(length).End("")).error);
    EXPECT_TRUE(Read(RdbText().Byte(245).Bytes(length).End("")).error);
  }
  EXPECT_TRUE(Read(RdbText().Select(uint64_t{1} << 31).End())
                  .Says("database number 2147483648 is out of range"));
  EXPECT_TRUE(Read(RdbText().Byte(254).Bytes("\xc0\x01").End()).error);
}

// A file of that size of which only the beginning is not zeros.
class HugeFile final : public File {
 public:
  HugeFile(std::string head, uint64_t size) : head_(std::move(head)), size_(size) {}
  Result<size_t> ReadAt(uint64_t offset, std::span<char> out) override {
    HF_CHECK(offset <= size_ && out.size() <= size_ - offset && out.size() <= (1 << 20));
    std::ranges::fill(out, '\0');
    if (offset < head_.size()) head_.copy(out.data(), out.size(), offset);
    return out.size();
  }
  Status WriteAt(uint64_t, std::span<const std::string_view>) override { return {}; }
  Status Sync() override { return {}; }
  Status Truncate(uint64_t) override { return {}; }
  Result<uint64_t> Size() override { return size_; }

 private:
  const std::string head_;
  const uint64_t size_;
};

TEST(RdbReaderTest, NoRoomIsMadeForWhatIsTooLong) {
  constexpr uint64_t kBytes = uint64_t{5} << 30;
  const std::string length = "\x81\x00\x00\x00\x01\x00\x00\x00\x00"s;  // 4 GiB
  for (const std::string& text : {"\x01k"s + length, length, "\x01k\xc3"s + length + "\x05"}) {
    HugeFile file("REDIS0010\x00"s + text, kBytes);
    const auto reader = RdbReader::Open(file, kBytes);
    ASSERT_TRUE(reader);
    RdbEntry entry;
    const auto read = (*reader)->Next(entry);
    ASSERT_FALSE(read);
    EXPECT_EQ(read.error().code, ErrorCode::kUnsupported) << read.error().message;
    EXPECT_NE(read.error().message.find("a string of 4294967296 bytes, longer than"),
              std::string::npos)
        << read.error().message;
    EXPECT_EQ((*reader)->offset(), 9U);
  }
}

// Strings of all sizes, before, across and behind the pieces in which the file is read.
TEST(RdbReaderTest, StringsLieAcrossPieces) {
  SeededRandom random(3);
  for (const bool compress : {true, false}) {
    RdbText text;
    Entries expected;
    for (const size_t size : {70'000UL, 1'048'576UL, 5UL, 1'048'570UL, 3'000'000UL, 65'536UL,
                              65'535UL, 1'000'000UL, 17UL, 2'097'152UL, 40UL}) {
      std::string value(size, 'v');
      // Every other one does not compress.
      if (expected.size() % 2 == 1) {
        for (char& c : value) c = static_cast<char>(random.Next());
      }
      const std::string key(expected.size() % 3 == 2 ? size / 2 : 9, 'k');
      text.String(key, value, compress);
      expected.push_back(fmt::format("0:{}={}", key, value));
    }
    const ReadOutcome read = Read(text.End());
    EXPECT_EQ(read.ErrorText(), "");
    EXPECT_TRUE(read.entries == expected);
  }
}

TEST(RdbReaderTest, AFailingDiskIsNamedAsSuch) {
  RdbText text;
  text.String("a", std::string(3'000'000, 'a'), false).String("b", "1");
  for (uint64_t n = 1;; ++n) {
    sim::SimulatedFileSystem disk;
    disk.SetContents("f", text.End());
    disk.FailAt({.calls = sim::kRead, .nth = n});
    const ReadOutcome read = Read(disk);
    if (disk.FaultsRaised() == 0) {
      EXPECT_EQ(read.entries.size(), 2U);
      EXPECT_GE(n, 3U);
      break;
    }
    ASSERT_TRUE(read.error);
    EXPECT_EQ(read.error->code, ErrorCode::kIoError) << n;
  }
}

}  // namespace
}  // namespace holdfast::snapshot
