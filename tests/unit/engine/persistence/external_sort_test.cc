// An external sort is stable, writes each record once, and survives a full disk.
#include "engine/persistence/replay/external_sort.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "holdfast/random.h"

namespace holdfast {
namespace {

class ExternalSortTest : public testing::Test {
 protected:
  using Owned = std::tuple<uint64_t, std::string, std::string>;

  class SortFile final : public File {
   public:
    explicit SortFile(ExternalSortTest& test) : test_(test) {}
    Result<size_t> ReadAt(uint64_t offset, std::span<char> buffer) override {
      return test_.bytes_.copy(buffer.data(), buffer.size(), offset);
    }
    Status WriteAt(uint64_t offset, std::span<const std::string_view> parts) override {
      test_.bytes_.resize(offset);
      for (const std::string_view part : parts) test_.bytes_ += part;
      if (test_.bytes_.size() > test_.room_) return MakeError(ErrorCode::kNoSpace, "full");
      return {};
    }
    Status Sync() override { return {}; }
    Status Truncate(uint64_t /*size*/) override { return {}; }
    Result<uint64_t> Size() override { return test_.bytes_.size(); }

   private:
    ExternalSortTest& test_;
  };

  // Keys and names repeat, and long names differ only behind a long common prefix.
  void AddRecords(int count) {
    constexpr size_t kLengths[] = {0, 5, 5, 5, 127, 128, 254, 255, 1500};
    SeededRandom random(7);
    const auto length = [&] { return kLengths[random.Below(std::size(kLengths))]; };
    for (int i = 0; i < count; ++i) {
      const uint64_t key = random.Below(50);
      std::string name(length(), 'n');
      name += std::to_string(random.Below(4));
      const std::string rest = std::to_string(i) + std::string(length(), 'r');
      if (!sort_.Add({key, name, rest})) return;
      added_.emplace_back(key, name, rest);
      added_bytes_ += name.size() + rest.size();
    }
  }
  Result<std::vector<Owned>> Sorted() {
    std::vector<Owned> sorted;
    HF_TRY_STATUS(sort_.ForEach([&](const ExternalSort::Record& record) {
      sorted.emplace_back(record.key, record.name, record.rest);
      return Status();
    }));
    return sorted;
  }
  std::vector<Owned> Expected() {
    std::ranges::stable_sort(added_, {}, [](const Owned& record) {
      return std::tie(std::get<0>(record), std::get<1>(record));
    });
    return added_;
  }

  std::string bytes_;
  uint64_t room_ = UINT64_MAX;
  std::vector<Owned> added_;
  uint64_t added_bytes_ = 0;
  ExternalSort sort_{[this] { return std::make_unique<SortFile>(*this); }, 100'000};
};

TEST_F(ExternalSortTest, RecordsComeInAStableOrderAsOftenAsAskedFor) {
  AddRecords(4000);
  EXPECT_TRUE(Sorted() == Expected());
  EXPECT_TRUE(Sorted() == Expected());
  EXPECT_GT(bytes_.size(), added_bytes_ * 9 / 10);
  EXPECT_LT(bytes_.size(), added_bytes_ * 12 / 10);
}

TEST_F(ExternalSortTest, AFullDiskLosesNoRecordThatWasAccepted) {
  room_ = 700'000;
  AddRecords(4000);
  ASSERT_LT(added_.size(), 4000U);
  EXPECT_TRUE(Sorted() == Expected());
}

TEST_F(ExternalSortTest, DamageIsReported) {
  AddRecords(1000);
  for (size_t at = 0; at < bytes_.size(); at += bytes_.size() / 10) {
    bytes_[at] ^= 1;
    const auto sorted = Sorted();
    ASSERT_FALSE(sorted) << at;
    EXPECT_EQ(sorted.error().code, ErrorCode::kCorruption);
    bytes_[at] ^= 1;
  }
}

}  // namespace
}  // namespace holdfast
