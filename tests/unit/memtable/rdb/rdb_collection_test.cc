// Lists, hashes, sets and sorted sets in Redis's serial form: what redis-server 7.0 wrote, older
// forms, damage.
#include "memtable/rdb/rdb_collection.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>
#include <string>
#include <vector>

#include "holdfast/bytes.h"
#include "holdfast/random.h"
#include "memtable/rdb/payload.h"
#include "memtable/rdb/quicklist_writer.h"

namespace holdfast::memtable {
namespace {

using std::string_literals::operator""s;

constexpr double kInf = std::numeric_limits<double>::infinity();

struct OwnedItem {
  std::string name;
  std::string value = {};
  double score = 0;
  bool operator==(const OwnedItem&) const = default;
};
using Items = std::vector<OwnedItem>;

void PrintTo(const OwnedItem& item, std::ostream* out) {
  *out << fmt::format("'{:.40}' ({}), '{:.40}' ({}), {}", item.name, item.name.size(), item.value,
                      item.value.size(), item.score);
}

std::string Many(size_t size, char of = 'x') { return std::string(size, of); }

std::string FromHex(std::string_view hex) {
  std::string bytes;
  const auto digit = [](char c) { return c <= '9' ? c - '0' : c - 'a' + 10; };
  for (size_t i = 0; i + 1 < hex.size(); i += 2)
    bytes.push_back(static_cast<char>(digit(hex[i]) << 4 | digit(hex[i + 1])));
  return bytes;
}

EachItem Each(const Items& items) {
  return [&items](const TakeItem& take) {
    for (const OwnedItem& item : items) (void)take({item.name, item.value, item.score});
  };
}

Result<Items> Decode(uint8_t rdb_type, std::string_view value) {
  Items items;
  RdbDecoder in(value);
  HF_TRY_STATUS(DecodeCollection(rdb_type, in, [&](const CollectionItem& item) -> Status {
    items.push_back({std::string(item.name), std::string(item.value), item.score});
    return {};
  }));
  return items;
}

// Of type byte and value, without the footer of a payload.
Result<Items> Decode(std::string_view body) {
  return Decode(static_cast<uint8_t>(body.front()), body.substr(1));
}

Items MustDecode(std::string_view body) {
  auto items = Decode(body);
  EXPECT_TRUE(items.has_value()) << items.error().message;
  return items ? *std::move(items) : Items();
}

// Skiplists are written from their end.
Items InOrderOf(const CollectionForm& form, Items items) {
  if (form.type == ValueType::kSortedSet && form.large) std::ranges::reverse(items);
  return items;
}

// What redis-server 7.0.15 answers to DUMP; the items as LRANGE, HGETALL, SMEMBERS and ZRANGE give
// them.
const struct {
  const char* what;
  CollectionForm form;
  const char* payload;
  Items items;
} kOfRedis[] = {
    {"a list of integers at the bounds of their forms",
     {ValueType::kList, false, false},
     "120102c34075407b1f7b000000160000017f01c08002dfff02cfff02f1001003d00002f1ffef03f1ff16"
     "7f03f200800004f1008003f2ff7fff04f2ffff7f04f30020130105f220050104f3200f01ff05200503ff"
     "7f05f4204b00802003010009202003008005f44015200301ff0940094000017f0940234000028009ff0a"
     "0091bab7dac5e0b12f",
     {{"0"},
      {"127"},
      {"128"},
      {"-1"},
      {"4095"},
      {"4096"},
      {"-4096"},
      {"-4097"},
      {"32767"},
      {"32768"},
      {"-32768"},
      {"-32769"},
      {"8388607"},
      {"8388608"},
      {"-8388608"},
      {"-8388609"},
      {"2147483647"},
      {"2147483648"},
      {"-2147483648"},
      {"-2147483649"},
      {"9223372036854775807"},
      {"-9223372036854775808"}}},
    {"a list of what are no integers",
     {ValueType::kList, false, false},
     "1201023a3a00000008009339323233333732303336383534373735383038148330303704822b3703822d"
     "300380018220310383312e3504846100620a05ff0a00ab4b4967a73728da",
     {{"9223372036854775808"}, {"007"}, {"+7"}, {"-0"}, {""}, {" 1"}, {"1.5"}, {"a\000b\012"s}}},
    {"a list of strings at the bounds of their lengths",
     {ValueType::kList, false, false},
     "120202c3404f508e078e1000000300bf78e035000240e040e0354004787842efff2005e0ff00e0ff00e0"
     "ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e07b0002"
     "2081ff02c34041500e070e1000000100f00020060078e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff"
     "00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e07e00022085ff0a006e99e9e45c643383",
     {{Many(63)}, {Many(64)}, {Many(4095)}, {Many(4096)}}},
    {"a length behind an element of 126",
     {ValueType::kList, false, false},
     "120102c311408908890000000100e07e78e07400020180ff0a00dbe6bf49b32ce9f0",
     {{Many(126)}}},
    {"a length behind an element of 16377",
     {ValueType::kList, false, false},
     "120102c340cd80000040070b074000000100f0f93f000078e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00"
     "e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00"
     "e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00"
     "e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00"
     "e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00"
     "c000027ffeff0a00eb1a657c21bdb55c",
     {{Many(16377)}}},
    {"a length behind an element of 16378",
     {ValueType::kList, false, false},
     "120102c340cf80000040090b094000000100f0fa3f000078e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00"
     "e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00"
     "e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00"
     "e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00"
     "e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00"
     "e000000300ffffff0a0097cdaf89066c8bae",
     {{Many(16378)}}},
    {"a list of two nodes",
     {ValueType::kList, false, false},
     "120202c340715f6708671f00000800e3e878e0ff00e0ff00e0ff00e0c6000107eae3ffebe0ff00e0ff00"
     "e0c900e3ffebe0ff00e0ff00e0cb00e3ffebe0ff00e0ff00e0cb00e3ffebe0ff00e0ff00e0cb00e3ffeb"
     "e0ff00e0ff00e0cb00e3ffebe0ff00e0ff00e0cb00e3ffebe0ff00e0ff00e0cb000207eaff02c31a43f3"
     "08f30300000100e3e878e0ff00e0ff00e0ff00e0c6000207eaff0a0090dc03ffce259d81",
     {{Many(1000)},
      {Many(1000)},
      {Many(1000)},
      {Many(1000)},
      {Many(1000)},
      {Many(1000)},
      {Many(1000)},
      {Many(1000)},
      {Many(1000)}}},
    {"a list with an element longer than a node",
     {ValueType::kList, false, false},
     "120302c340745ff208f21f00000300eff078e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00"
     "e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e06e00011ff2effff3e0ff00e0ff00e0ff00e0ff00"
     "e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e07100051ff2816102ff02c3"
     "407a633607362300000100f02820060078e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0"
     "ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0"
     "ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e00e000246adff"
     "020a0a0000000100816202ff0a00056d52c1e6f84d6d",
     {{Many(4080)}, {Many(4080)}, {"a"}, {Many(9000)}, {"b"}}},
    {"nodes at their bound",
     {ValueType::kList, false, false},
     "120302c340765ffc08fc1f00000200efee78e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00"
     "e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e06c00031ff0efffe06c78e0ff00e0ff00e0ff00e0"
     "ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e00900022081ff"
     "02c33e4ff908f90f00000100efee78e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00"
     "e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e06c00021ff0ff02c34041500e070e1000000100f0002006"
     "0078e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0ff00e0"
     "ff00e0ff00e07e00022085ff0a001e5b5f55f1f69a32",
     {{Many(4078)}, {Many(4095)}, {Many(4078)}, {Many(4096)}}},
    {"a small hash",
     {ValueType::kHash, false, false},
     "10c31e361636000000060081660201018167028374776f0480019e78e01400011fff0a007dc81ea1c821"
     "4fff",
     {{"f", "1"}, {"g", "two"}, {"", Many(30)}}},
    {"a large hash",
     {ValueType::kHash, true, false},
     "04030166c3094041017878e03400017878c3091e017878e0110001787801680167c0fb0a008429081c5c"
     "b68327",
     {{"f", Many(65)}, {Many(30), "h"}, {"g", "-5"}}},
    {"integers of 2 bytes",
     {ValueType::kSet, false, true},
     "0b0e0200000003000000ffff020003000a00c87a922a3d7de78c",
     {{"-1"}, {"2"}, {"3"}}},
    {"integers of 4 bytes",
     {ValueType::kSet, false, true},
     "0b100400000002000000ff7fffff030000000a00c8f8d0b90c824556",
     {{"-32769"}, {"3"}}},
    {"integers of 8 bytes",
     {ValueType::kSet, false, true},
     "0b200800000003000000ffffff7fffffffff0700000000000000ffffffffffffff7f0a00e5723436f077"
     "e565",
     {{"-2147483649"}, {"7"}, {"9223372036854775807"}}},
    {"a set of strings",
     {ValueType::kSet, false, false},
     "0203c00cc30919017878e00c0001787801610a008f102acd3a379a42",
     {{"12"}, {Many(25)}, {"a"}}},
    {"a small sorted set",
     {ValueType::kSortedSet, false, false},
     "11c340b240bd1fbd0000001a00817a02842d696e6605817902982d312e373937363933313334381f3632"
     "33313537652b33303819816302dfff02816402000181650297342e3934301a3635363435383431323436"
     "3534652d3332341881660293302e3130e005000831148161020101816240040d6702f40080c6a47e8d03"
     "00098168200c80001f400981690296342e36313136383630313834323733383839652b313817816a020a"
     "8531652b323006816b028320ac0104ff0a0029c88cdc389760ad",
     {{"z", "", -kInf},
      {"y", "", -1.7976931348623157e+308},
      {"c", "", -1},
      {"d", "", 0},
      {"e", "", 5e-324},
      {"f", "", 0.1},
      {"a", "", 1},
      {"b", "", 1},
      {"g", "", 1000000000000000},
      {"h", "", 4.611686018427388e+18},
      {"i", "", 4.611686018427389e+18},
      {"j", "", 1e+20},
      {"k", "", kInf}}},
    {"a large sorted set",
     {ValueType::kSortedSet, true, false},
     "050e016b000000000000f07f016a408cb5781daf15440169010000000000d0430168000000000000d043"
     "016700003426f56b0c43c3094041017878e0340001787800000000000000400162000000000000f03f01"
     "61000000000000f03f01669a9999999999b93f0165010000000000000001640000000000000000016300"
     "0000000000f0bf0179ffffffffffffefff017a000000000000f0ff0a0083a752501bd62bf2",
     {{"z", "", -kInf},
      {"y", "", -1.7976931348623157e+308},
      {"c", "", -1},
      {"d", "", 0},
      {"e", "", 5e-324},
      {"f", "", 0.1},
      {"a", "", 1},
      {"b", "", 1},
      {Many(65), "", 2},
      {"g", "", 1000000000000000},
      {"h", "", 4.611686018427388e+18},
      {"i", "", 4.611686018427389e+18},
      {"j", "", 1e+20},
      {"k", "", kInf}}},
};

TEST(RdbCollection, IsWrittenAndReadAsByRedis) {
  for (const auto& [what, given_form, hex, items] : kOfRedis) {
    CollectionForm form = given_form;
    form.items = items.size();
    const std::string payload = FromHex(hex);
    const bool is_disputed = items.front().name.size() == 16'378;
    EXPECT_EQ(EncodeCollectionPayload(form, Each(items)) == payload, !is_disputed) << what;
    const auto value = DecodePayload(payload);
    ASSERT_TRUE(value.has_value()) << what << ": " << value.error().message;
    EXPECT_EQ(value->type, form.type) << what;
    const auto read = Decode(value->rdb_type, value->value);
    ASSERT_TRUE(read.has_value()) << what << ": " << read.error().message;
    EXPECT_EQ(*read, InOrderOf(form, items)) << what;
  }
}

// Returns a list with one listpack, whose only element is followed by `back_length`.
std::string ListWithBackLength(size_t length, std::string_view back_length) {
  std::string run;
  RdbEncoder encoder(run);
  encoder.PutLittleEndian(12 + length + back_length.size(), 4);
  run += FromHex("0100f0");
  encoder.PutLittleEndian(length, 4);
  run.append(length, 'x').append(back_length) += '\xff';
  std::string body = FromHex("120102");
  RdbEncoder(body).PutString(run, /*compress=*/false);
  return body;
}

TEST(RdbCollection, ReadsBothFormsOfADisputedLength) {
  for (const auto& [length, hex] : {std::pair<size_t, std::string_view>{16'378, "7fff"},
                                    {16'378, "00ffff"},
                                    {2'097'146, "7fffff"},
                                    {2'097'146, "00ffffff"}}) {
    EXPECT_EQ(MustDecode(ListWithBackLength(length, FromHex(hex))), Items{{Many(length)}}) << hex;
    EXPECT_FALSE(Decode(ListWithBackLength(length - 1, FromHex(hex)))) << hex;
    EXPECT_FALSE(Decode(ListWithBackLength(length + 1, FromHex(hex)))) << hex;
  }
  EXPECT_FALSE(Decode(ListWithBackLength(16'377, FromHex("00fffe"))));
}

TEST(RdbCollection, KeepsADisputedLengthOutOfListpacks) {
  for (const size_t length : {size_t{16'378}, size_t{2'097'146}, size_t{268'435'450}}) {
    EXPECT_TRUE(SuitsEveryListpack(length - 1) && SuitsEveryListpack(length + 1));
    EXPECT_FALSE(SuitsEveryListpack(length));
  }
  for (const ValueType type : {ValueType::kList, ValueType::kHash, ValueType::kSortedSet}) {
    const Items items = {{Many(16'378)}};
    std::string body;
    EncodeCollection(body, {.type = type, .items = 1}, Each(items), /*compress=*/false);
    EXPECT_FALSE(body.contains(FromHex("f0fa3f0000")));
    EXPECT_EQ(MustDecode(body), items);
  }
}

// With rdbcompression no.
TEST(RdbCollection, IsWrittenUncompressed) {
  EXPECT_EQ(EncodeCollectionPayload({ValueType::kList}, Each({{Many(40)}, {Many(5, 'y')}}), false),
            FromHex("12010238380000000200a8") + Many(40) + FromHex("2985") + Many(5, 'y') +
                FromHex("06ff0a00efee8b78da93aa26"));
}

// After DEBUG QUICKLIST-PACKED-THRESHOLD 100; by default that is 1 GiB.
TEST(RdbCollection, LongElementsAreNodesByThemselves) {
  const Items items = {{"a"}, {Many(150)}, {"b"}, {"c"}, {Many(100)}, {Many(99)}};
  const std::string value = FromHex(
      "05020a0a0000000100816102ff01c3094096017878e08900017878020d0d0000000200816202816302ff01c30940"
      "64"
      "017878e0570001787802c310406d086d0000000100e06378e059000165ff");
  EXPECT_EQ(MustDecode("\x12" + value), items);
  std::string written;
  QuicklistWriter writer(written, true, 100);
  for (const OwnedItem& item : items) writer.Append(item.name);
  writer.End();
  EXPECT_EQ(written, value);
}

std::string Score(double score) {
  std::string text;
  RdbEncoder(text).PutLittleEndian(std::bit_cast<uint64_t>(score), 8);
  return text;
}

// Made by the public descriptions of the forms; redis-server 7.0.15 restores each (but the set, a
// form of 7.2) and shows these items.
TEST(RdbCollection, OlderFormsAreRead) {
  const struct {
    std::string body;
    Items items;
  } vectors[] = {
      {FromHex("01030161c0fb00"), {{"a"}, {"-5"}, {""}}},
      {FromHex(
           "0a4056560000004b00000010000001610300fe02000000016207f102fd02fe0d03feff03fe8003c08000"
           "04c0008004f000800005f000008005d00000800006d00000008006e000000080000000000ae00000000000"
           "000080ff"),
       {{"a"},
        {""},
        {"b"},
        {"0"},
        {"12"},
        {"13"},
        {"-1"},
        {"-128"},
        {"128"},
        {"-32768"},
        {"32768"},
        {"-8388608"},
        {"8388608"},
        {"-2147483648"},
        {"2147483648"},
        {"-9223372036854775808"}}},
      {FromHex("0a4187870100008301000004000040") + "@" + Many(64) + "\x43\x41\x2c" + Many(300) +
           FromHex("fe2f0100000163070164ff"),
       {{Many(64)}, {Many(300)}, {"c"}, {"d"}}},
      {FromHex(
           "0e0310100000000d000000020000016103f2ff0b0b0000000a0000000000ff0e0e0000000a0000000100"
           "000162ff"),
       {{"a"}, {"1"}, {"b"}}},
      {FromHex(
           "0305016113302e31303030303030303030303030303030310162fe0163ff0164032d3132016516312e30"
           "303030303030303030303030303031652b3330"),
       {{"a", "", 0.1},
        {"b", "", kInf},
        {"c", "", -kInf},
        {"d", "", -12},
        {"e", "", 1.0000000000000001e30}}},
      {FromHex("0c24240000001e000000060000016103042d696e66fe06000000016207f202f80203312e35ff"),
       {{"a", "", -kInf}, {"b", "", 1}, {"7", "", 1.5}}},
      {FromHex("0d1b1b00000017000000040000016103c02c01fe04000000f6060178ff"),
       {{"a", "300"}, {"5", "x"}}},
      {FromHex("09413e0201610102313f3f00fe2c01000002") + Many(300) + "??\xff",
       {{"a", "1"}, {"", Many(300)}}},
      {FromHex("140e0e000000030081610205018001ff"), {{"a"}, {"5"}, {""}}},
      {"\x05\x01\x01z"s + Score(-0.0), {{"z", "", 0}}},
  };
  for (const auto& [body, items] : vectors) {
    const Items read = MustDecode(body);
    EXPECT_EQ(read, items) << "type " << int{body[0]};
    for (const OwnedItem& item : read) EXPECT_TRUE(item.score != 0 || !std::signbit(item.score));
  }
}

TEST(RdbCollection, NamesTheCollectionOfATypeByte) {
  const struct {
    ValueType type;
    std::vector<int> rdb_types;
  } known[] = {{ValueType::kList, {1, 10, 14, 18}},
               {ValueType::kSet, {2, 11, 20}},
               {ValueType::kSortedSet, {3, 5, 12, 17}},
               {ValueType::kHash, {4, 9, 13, 16, 22, 23, 24, 25, 29, 30, 31, 32}}};
  int collections = 0;
  for (int byte = 0; byte < 256; ++byte)
    collections += CollectionOfRdbType(static_cast<uint8_t>(byte)) ? 1 : 0;
  EXPECT_EQ(collections, 23);
  EXPECT_EQ(CollectionOfRdbType(22, true), ValueType::kHash);
  EXPECT_EQ(CollectionOfRdbType(23, true), std::nullopt) << "a number of Redis's alone";
  for (const auto& [type, rdb_types] : known) {
    for (const int byte : rdb_types)
      EXPECT_EQ(CollectionOfRdbType(static_cast<uint8_t>(byte)), type) << byte;
  }
}

TEST(RdbCollection, WhoTakesTheItemsMayEndIt) {
  RdbDecoder in(
      "\x03\x01"
      "a\x01"
      "b\x01"
      "c");
  int taken = 0;
  const Status status = DecodeCollection(1, in, [&](const CollectionItem&) -> Status {
    if (++taken == 2) return MakeError(ErrorCode::kInvalidArgument, "twice");
    return {};
  });
  ASSERT_FALSE(status);
  EXPECT_EQ(status.error().message, "twice");
  EXPECT_EQ(taken, 2);
}

// ---- damage

std::string AsString(std::string_view bytes) {
  std::string text;
  RdbEncoder(text).PutString(bytes, false);
  return text;
}

// An empty value is whole: a file can be read on behind it.
TEST(RdbCollection, EmptyOnesAreAnErrorOfTheirOwn) {
  const std::string ziplist = AsString(FromHex("0b0000000a0000000000ff"));
  const std::string listpack = AsString(FromHex("070000000000ff"));
  const std::string bodies[] = {"\x01\x00"s,
                                "\x02\x00"s,
                                "\x05\x00"s,
                                "\x04\x00"s,
                                "\x12\x00"s,
                                "\x09" + AsString("\x00\xff"s),
                                "\x0a" + ziplist,
                                "\x0e\x02" + ziplist + ziplist,
                                "\x10" + listpack,
                                "\x12\x01\x02" + listpack,
                                "\x0b" + AsString("\x02\x00\x00\x00\x00\x00\x00\x00"s)};
  for (const std::string& body : bodies) {
    const std::string text = body.substr(1) + "!";
    RdbDecoder in(text);
    const Status status = DecodeCollection(static_cast<uint8_t>(body[0]), in,
                                           [](const CollectionItem&) -> Status { return {}; });
    ASSERT_FALSE(status);
    EXPECT_EQ(status.error().code, ErrorCode::kNotFound) << status.error().message;
    EXPECT_EQ(in.rest(), "!") << "type " << int{body[0]};
  }
}

TEST(RdbCollection, WhatDoesNotFitIsRefused) {
  const double nan = std::numeric_limits<double>::quiet_NaN();
  const auto listpack = [](std::string_view hex) { return "\x10" + AsString(FromHex(hex)); };
  const auto ziplist = [](std::string_view hex) { return "\x0d" + AsString(FromHex(hex)); };
  const auto zipmap = [](std::string_view hex) { return "\x09" + AsString(FromHex(hex)); };
  const auto intset = [](std::string_view hex) { return "\x0b" + AsString(FromHex(hex)); };
  EXPECT_EQ(MustDecode(listpack("0b000000020001010201ff")), (Items{{"1", "2"}}));
  EXPECT_EQ(MustDecode(ziplist("0f0000000c000000020000f202f3ff")), (Items{{"1", "2"}}));
  EXPECT_EQ(MustDecode(zipmap("0101610100"
                              "62ff")),
            (Items{{"a", "b"}}));
  EXPECT_EQ(MustDecode(intset("020000000200000001000200")), (Items{{"1"}, {"2"}}));
  const std::string bodies[] = {
      listpack("0a000000020001010201ff"),    // one byte less than there are
      listpack("0b000000030001010201ff"),    // three elements
      listpack("0b000000020001010202ff"),    // the length behind an element
      listpack("0b0000000200010102ff"),      // none
      listpack("0b000000020001010201fe"),    // no end
      listpack("0c000000020001010201ff00"),  // bytes behind it
      listpack("0900000001000101ff"),        // a field without a value
      listpack("0b00000002000101f501ff"),    // an unknown form
      listpack("0f0000000200f0ffffffff0501ff"),
      listpack("0b00"),
      ziplist("0e0000000c000000020000f202f3ff"),
      ziplist("0f0000000a000000020000f202f3ff"),  // the last element is elsewhere
      ziplist("0f0000000c000000030000f202f3ff"),
      ziplist("0f0000000c000000020000f203f3ff"),  // the length before an element
      ziplist("0f0000000c000000020000f202ffff"),
      ziplist("0f0000000c000000020000f202c1ff"),
      ziplist("0f0000000c00000002"),
      zipmap("0201610100"
             "62ff"),  // two pairs
      zipmap("010161ff"),
      zipmap("0101610105"
             "62ff"),  // more is unused than there is
      zipmap("01fe61ff"),
      zipmap(""),
      intset("020000000200000002000100"),  // descending
      intset("020000000200000002000200"),  // twice
      intset("020000000300000001000200"),
      intset("030000000100000001000200"),
      intset("0200"),
      "\x05\x01\x01z"s + Score(nan),
      "\x03\x01\x01z\xfd"s,
      "\x03\x01\x01z\x03nan"s,
      "\x03\x01\x01z\x02"
      "1x"s,
      "\x03\x01\x01z\x00"s,
      "\x11" + AsString(FromHex("0d0000000200817a02817a02ff")),  // the score is "z"
      "\x12\x01\x03\x01x"s,                                      // a third kind of node
      "\x04\x02\x01"
      "a\x01"
      "b"s,
  };
  for (const std::string& body : bodies) {
    const auto items = Decode(body);
    ASSERT_FALSE(items.has_value()) << testing::PrintToString(body);
    EXPECT_EQ(items.error().code, ErrorCode::kCorruption) << items.error().message;
  }
}

// 2^60 and 2^64 - 1 items or nodes: nothing is set aside for them.
TEST(RdbCollection, NoCountIsBelieved) {
  for (const char* count : {"811000000000000000", "81ffffffffffffffff"}) {
    for (const int type : {1, 2, 3, 4, 5, 14, 18}) {
      const auto items = Decode(static_cast<uint8_t>(type), FromHex(count) + "\x01x\x01y");
      ASSERT_FALSE(items.has_value()) << type;
      EXPECT_EQ(items.error().code, ErrorCode::kCorruption) << type;
    }
  }
}

// ---- random collections

std::string RandomRdbText(SeededRandom& random) {
  switch (random.Below(4)) {
    case 0:
      return std::to_string(static_cast<int64_t>(random.Next()) >> random.Below(64));
    case 1:
      return Many(random.Below(random.Below(50) == 0 ? 20'000 : 200),
                  static_cast<char>('a' + random.Below(3)));
    default: {
      std::string text(random.Below(30), ' ');
      for (char& c : text) c = static_cast<char>(random.Next());
      return text;
    }
  }
}

double RandomRdbScore(SeededRandom& random) {
  if (random.Below(2) == 0)
    return static_cast<double>(static_cast<int64_t>(random.Next()) >> random.Below(64));
  const auto score = std::bit_cast<double>(random.Next());
  return score == score && score != 0 ? score : 0.5;
}

struct RandomCollection {
  CollectionForm form;
  Items items;
};

RandomCollection MakeRandom(SeededRandom& random) {
  constexpr ValueType kTypes[] = {ValueType::kList, ValueType::kHash, ValueType::kSet,
                                  ValueType::kSortedSet};
  CollectionForm form{kTypes[random.Below(4)], random.Below(2) == 0};
  form.integers = form.type == ValueType::kSet && random.Below(2) == 0;
  form.items = 1 + random.Below(random.Below(20) == 0 ? 3000 : 40);
  Items items;
  auto integer = static_cast<int64_t>(random.Next()) >> random.Below(64);
  for (uint64_t i = 0; i < form.items; ++i) {
    OwnedItem item{form.integers ? std::to_string(integer) : RandomRdbText(random)};
    if (form.type == ValueType::kHash) item.value = RandomRdbText(random);
    if (form.type == ValueType::kSortedSet) item.score = RandomRdbScore(random);
    items.push_back(std::move(item));
    const auto next = CheckedAdd<int64_t>(integer, 1 + static_cast<int64_t>(random.Below(9000)));
    if (form.integers && !next) form.items = i + 1;
    integer = next.value_or(integer);
  }
  return {form, std::move(items)};
}

TEST(RdbCollection, GivesBackWhatWasEncoded) {
  SeededRandom random(7);
  for (int i = 0; i < 3000; ++i) {
    const auto [form, items] = MakeRandom(random);
    for (const bool compress : {true, false}) {
      std::string body;
      EncodeCollection(body, form, Each(items), compress);
      ASSERT_EQ(CollectionOfRdbType(static_cast<uint8_t>(body[0])), form.type);
      ASSERT_EQ(MustDecode(body), InOrderOf(form, items)) << i;
    }
  }
}

// The head of a listpack counts to 65,534.
TEST(RdbCollection, ListpacksMayHaveMoreElementsThanTheyCanSay) {
  for (const uint64_t count : {32'767, 32'768, 40'000}) {
    Items items(count, {"f", "v"});
    std::string body;
    EncodeCollection(body, {ValueType::kHash, false, false, count}, Each(items), false);
    EXPECT_EQ(body[0], 16);
    EXPECT_TRUE(MustDecode(body) == items);
  }
}

// A byte changes and the checksum is made right again: refused, or read as something else, in no
// more memory than the bytes can stand for.
TEST(RdbCollection, AnyChangedByteIsReadOrRefused) {
  SeededRandom random(11);
  uint64_t refused = 0;
  uint64_t tried = 0;
  const auto check = [&](const std::string& body) {
    uint64_t bytes = 0;
    RdbDecoder in(std::string_view(body).substr(1));
    const auto type = static_cast<uint8_t>(body[0]);
    if (!CollectionOfRdbType(type)) return;
    const Status status = DecodeCollection(type, in, [&](const CollectionItem& item) -> Status {
      EXPECT_TRUE(item.score == item.score);
      bytes += item.name.size() + item.value.size() + 1;
      return {};
    });
    EXPECT_LE(bytes, 100 * 25 * body.size());
    refused += status ? 0 : 1;
    ++tried;
  };
  std::vector<std::string> bodies;
  for (const auto& vector : kOfRedis) {
    std::string body = FromHex(vector.payload);
    if (body.size() < 300) bodies.push_back(body.substr(0, body.size() - 10));
  }
  for (const char* hex :
       {"0c24240000001e000000060000016103042d696e66fe06000000016207f202f80203312e35ff",
        "0d1b1b00000017000000040000016103c02c01fe04000000f6060178ff",
        "09120201610102313f3f0162010032ff"})
    bodies.push_back(FromHex(hex));
  for (const std::string& body : bodies) {
    for (size_t at = 0; at < body.size(); ++at) {
      for (int i = 0; i < 12; ++i) {
        std::string changed = body;
        changed[at] = static_cast<char>(i < 8 ? changed[at] ^ (1 << i) : random.Next());
        check(changed);
      }
      check(body.substr(0, at + 1));
    }
  }
  EXPECT_GT(refused, tried / 4);
  EXPECT_LT(refused, tried);
}

}  // namespace
}  // namespace holdfast::memtable
