// The compression of single rows and pieces, and the dictionaries that it trains.
#include "snapshot/compression/row_packer.h"

#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "memtable/run.h"
#include "snapshot/format/row_form.h"
#include "tests/unit/snapshot/rocks/sample_values.h"

namespace holdfast::snapshot {
namespace {

class RowPackerTest : public testing::Test {
 protected:
  RowPackerTest() { codec_.Configure(/*uses_zstd=*/true, /*memory_limit=*/0); }

  static std::string PlainRow(std::string_view value, ColdHeader header = {},
                              std::string_view name = {}) {
    header.payload_bytes = value.size();
    if (header.type == memtable::ValueType::kString) header.size = value.size();
    std::string row;
    if (!name.empty()) AppendRowName(row, name);
    AppendColdRow(row, header, value);
    return row;
  }

  // Returns what a table would store, and checks that it decodes to the same row.
  std::string Store(const std::string& row, SpaceId space = 1, bool hurried = false) {
    std::string stored(packer_.Pack(EncodeColdKey({space, 7, "key"}), row, hurried).value_or(row));
    std::string scratch[3];
    const ColdRow expected = codec_.Decode(row, scratch[0]).value();
    const ColdRow whole = codec_.Decode(stored, scratch[1]).value();
    const ColdRow header = codec_.DecodeHeader(stored, scratch[2]).value();
    EXPECT_TRUE(whole.header == expected.header && whole.payload == expected.payload &&
                whole.name == expected.name);
    EXPECT_TRUE(header.header == expected.header && header.name == expected.name);
    EXPECT_EQ(scratch[2], "");
    return stored;
  }

  // These return the last row as it is stored.
  std::string StoreOrders(int count, SpaceId space = 1) {
    for (int i = 1; i < count; ++i) Store(PlainRow(samples::Orders(random_)), space);
    return Store(PlainRow(samples::Orders(random_)), space);
  }
  std::string StoreLogLines(int count) {
    for (int i = 1; i < count; ++i) Store(PlainRow(samples::LogLine(random_)));
    return Store(PlainRow(samples::LogLine(random_)));
  }

  static uint32_t DictionaryOf(std::string_view stored) {
    return IsPackedRow(stored) ? ParsePackedRow(stored).value().dictionary : 0;
  }
  static std::optional<RowMethod> MethodOf(std::string_view stored) {
    if (!IsPackedRow(stored)) return std::nullopt;
    return ParsePackedRow(stored).value().method;
  }
  size_t Dictionaries() { return codec_.dictionaries().Stored().size(); }

  SeededRandom random_{1};
  RowCodec codec_;
  RowPacker packer_{codec_};
};

TEST_F(RowPackerTest, SmallRowsWaitForADictionaryAndThenTakeLessThanHalf) {
  const std::string first = StoreOrders(1);
  EXPECT_FALSE(IsPackedRow(first));
  StoreOrders(400);
  const std::string packed = Store(first);
  EXPECT_EQ(DictionaryOf(packed), 1);
  EXPECT_LT(packed.size(), first.size() / 2);
  EXPECT_EQ(Store(packed), packed);
}

TEST_F(RowPackerTest, KeepsEveryFieldOfTheHeader) {
  StoreOrders(400);
  const std::string value = samples::Orders(random_);
  const std::string name(kMostNameBytes + 1, 'n');
  const ColdHeader string{.raw_string = true, .rank = 200, .expiry_ms = 1'700'000'000'000};
  EXPECT_TRUE(IsPackedRow(Store(PlainRow(value, string, name))));
  for (const auto type :
       {memtable::ValueType::kList, memtable::ValueType::kSet, memtable::ValueType::kSortedSet,
        memtable::ValueType::kHash, memtable::ValueType::kStream}) {
    for (const char shape : {char{0}, char{memtable::kFieldsExpire}})
      EXPECT_TRUE(IsPackedRow(Store(PlainRow(shape + value, {.type = type, .size = 300}))));
  }
  EXPECT_TRUE(IsPackedRow(Store(PlainRow(std::string(kInlineBytes, 'x')))));
}

TEST_F(RowPackerTest, ShortAndRandomValuesStayPlain) {
  for (int i = 0; i < 400; ++i) {
    EXPECT_FALSE(IsPackedRow(Store(PlainRow(std::string(RowPacker::kLeastPackedBytes - 1, 'x')))));
    EXPECT_FALSE(IsPackedRow(Store(PlainRow(samples::RandomBytes(random_, 256)))));
  }
  EXPECT_EQ(Dictionaries(), 0);
  const std::string noise = samples::RandomBytes(random_, 3001);
  EXPECT_FALSE(IsPackedRow(Store(PlainRow(noise))));
  EXPECT_EQ(MethodOf(Store(PlainRow(noise + noise))), RowMethod::kZstd);
}

TEST_F(RowPackerTest, LargeRowsThatWereHurriedGetZstdLater) {
  const std::string quick = Store(PlainRow(samples::Orders(random_, 10)), 1, /*hurried=*/true);
  const std::string deferred = Store(PlainRow(samples::Hexadecimal(random_, 2500)), 1, true);
  EXPECT_EQ(MethodOf(quick), RowMethod::kLz4);
  EXPECT_EQ(MethodOf(deferred), RowMethod::kDeferred);
  for (const std::string& row : {quick, deferred}) {
    EXPECT_EQ(Store(row, 1, /*hurried=*/true), row);
    const std::string finished = Store(row);
    EXPECT_EQ(MethodOf(finished), RowMethod::kZstd);
    EXPECT_LT(finished.size(), row.size());
  }
}

TEST_F(RowPackerTest, WithoutZstdAllRowsBecomePlain) {
  const std::string packed = StoreOrders(400);
  codec_.Configure(/*uses_zstd=*/false, 0);
  EXPECT_FALSE(IsPackedRow(Store(packed)));
  EXPECT_FALSE(IsPackedRow(Store(PlainRow(samples::Orders(random_, 10)))));
  std::string out;
  EXPECT_EQ(codec_.pieces().Compress(samples::Orders(random_, 10), RecordMethod::kZstd, out),
            RecordMethod::kLz4);
}

TEST_F(RowPackerTest, TrainsAgainWhenTheDataChangesAndReturnsToAKnownDictionary) {
  EXPECT_EQ(DictionaryOf(StoreOrders(1500)), 1);
  const std::string line = StoreLogLines(2500);
  EXPECT_EQ(DictionaryOf(line), 2);
  EXPECT_LT(line.size(), 50);
  EXPECT_EQ(DictionaryOf(StoreOrders(1500)), 1);
  EXPECT_EQ(Dictionaries(), 2);
}

TEST_F(RowPackerTest, TheMemoryLimitBoundsTheDictionariesOfAllSpaces) {
  codec_.Configure(/*uses_zstd=*/true, /*memory_limit=*/1 << 20);
  for (SpaceId space = 1; space <= 4; ++space)
    EXPECT_EQ(DictionaryOf(StoreOrders(300, space)), space);
  EXPECT_FALSE(IsPackedRow(StoreOrders(300, 5)));
  codec_.dictionaries().DropSpace(2, {});
  EXPECT_FALSE(IsPackedRow(StoreOrders(300, 2)));
  EXPECT_EQ(DictionaryOf(StoreOrders(300, 5)), 5);
}

TEST_F(RowPackerTest, ADroppedDictionaryServesReadsForAWhileButIsNotStored) {
  const std::string packed = StoreOrders(400);
  DictionarySet& dictionaries = codec_.dictionaries();
  const DictionarySet::Time now;
  dictionaries.DropSpace(1, now);
  EXPECT_EQ(Dictionaries(), 0);
  dictionaries.FreeDropped(now + DictionarySet::kKeptAfterDrop / 2);
  std::string scratch;
  EXPECT_TRUE(codec_.Decode(packed, scratch));
  EXPECT_GT(dictionaries.MemoryBytes(), 0);
  dictionaries.FreeDropped(now + DictionarySet::kKeptAfterDrop);
  EXPECT_EQ(dictionaries.MemoryBytes(), 0);
  EXPECT_EQ(codec_.Decode(packed, scratch).error().code, ErrorCode::kCorruption);
  EXPECT_TRUE(codec_.DecodeHeader(packed, scratch));
  EXPECT_FALSE(packer_.Pack(EncodeColdKey({1, 7, "key"}), packed, false));
}

TEST_F(RowPackerTest, DroppedSpacesAreRememberedInAnyOrder) {
  std::vector<bool> dropped(40);
  for (int i = 0; i < 60; ++i) {
    const auto space = static_cast<SpaceId>(random_.Below(dropped.size()));
    dropped[space] = true;
    codec_.dictionaries().DropSpace(space, {});
    for (SpaceId asked = 0; asked < dropped.size(); ++asked)
      ASSERT_NE(codec_.dictionaries().HasRoom({.number = asked}), dropped[asked]) << asked;
  }
}

// A row has no checksum of its own, because its block has one.
TEST_F(RowPackerTest, DamagedRowsAreRefusedOrKeepTheirLength) {
  StoreOrders(400);
  const std::string large = PlainRow(samples::Orders(random_, 5), {.expiry_ms = 5});
  for (const std::string& row : {StoreOrders(1), Store(large), Store(large, 1, true)}) {
    std::string scratch;
    for (size_t at = 0; at < row.size(); ++at) {
      std::string changed = row;
      changed[at] = static_cast<char>(random_.Next() >> 56);
      for (const std::string& damaged : {changed, row.substr(0, at)}) {
        const Result<ColdRow> decoded = codec_.Decode(damaged, scratch);
        EXPECT_TRUE(!decoded || decoded->header.value_id != 0 ||
                    decoded->payload.size() == decoded->header.payload_bytes);
      }
    }
    EXPECT_FALSE(codec_.Decode(row.substr(0, 5), scratch));
  }
}

TEST_F(RowPackerTest, RecordsOfAnySizeAreRestored) {
  RecordCompressor& pieces = codec_.pieces();
  const std::string text = samples::Orders(random_, 1300);
  for (const size_t size : {0, 63, 2000, 65'536, 65'537, 300'000}) {
    for (const RecordMethod method :
         {RecordMethod::kPlain, RecordMethod::kLz4, RecordMethod::kZstd}) {
      std::string stored;
      std::string scratch;
      const RecordMethod used = pieces.Compress(text.substr(0, size), method, stored);
      EXPECT_EQ(used, size < 64 ? RecordMethod::kPlain : method);
      EXPECT_EQ(RecordCompressor::MethodOf(stored), used);
      EXPECT_EQ(pieces.Decompress(stored, scratch).value(), text.substr(0, size));
      if (used == RecordMethod::kPlain) continue;
      EXPECT_FALSE(pieces.Decompress(stored, scratch, size - 1));
      stored.pop_back();
      EXPECT_FALSE(pieces.Decompress(stored, scratch));
    }
  }
}

TEST_F(RowPackerTest, ThreadsShareADictionaryOfPiecesThatQuotesNothing) {
  std::atomic<int> restored{0};
  const auto work = [&](uint64_t seed) {
    SeededRandom random(seed);
    for (int i = 0; i < 50; ++i) {
      const std::string page = samples::Orders(random, 10);
      std::string stored;
      std::string scratch;
      codec_.pieces().Compress(page, RecordMethod::kZstd, stored, 1);
      restored += codec_.pieces().Decompress(stored, scratch) == page ? 1 : 0;
    }
  };
  std::thread other(work, 1);
  work(2);
  other.join();
  EXPECT_EQ(restored, 100);
  const std::vector<StoredDictionary> stored = codec_.dictionaries().Stored();
  ASSERT_EQ(stored.size(), 1);
  EXPECT_TRUE(stored[0].owner == DictionaryOwner(DictionaryOwner::Kind::kPieces, 1));
  EXPECT_FALSE(stored[0].bytes.contains("order"));
}

TEST(DictionaryFileTest, EveryChangedByteIsFound) {
  const std::vector<StoredDictionary> dictionaries = {
      {1, {DictionaryOwner::Kind::kRows, 70'000}, "first"},
      {300, {DictionaryOwner::Kind::kPieces, 2}, "second"}};
  const std::string bytes = FormatDictionaries(dictionaries);
  EXPECT_TRUE(ParseDictionaries(bytes).value() == dictionaries);
  for (size_t at = 0; at < bytes.size(); ++at) {
    std::string damaged = bytes;
    damaged[at] ^= 1;
    EXPECT_FALSE(ParseDictionaries(damaged));
    EXPECT_FALSE(ParseDictionaries(bytes.substr(0, at)));
  }
}

}  // namespace
}  // namespace holdfast::snapshot
