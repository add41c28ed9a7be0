// The two ends of a landing file are read from memory, whatever the disk returns.
#include "snapshot/env/landing_files.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "holdfast/random.h"
#include "snapshot/env/memory_files.h"
#include "tests/sim/test_seed.h"
#include "tests/unit/snapshot/rocks/sample_values.h"

namespace holdfast::snapshot {
namespace {

TEST(LandingFilesTest, BothEndsAreKeptWhateverTheSizesOfTheWrites) {
  constexpr size_t kKeptEndBytes = size_t{1} << 20;
  SeededRandom random(TestSeed());
  const std::string all = samples::RandomBytes(random, 5 * kKeptEndBytes / 2);
  for (const size_t bytes : {size_t{100}, kKeptEndBytes, kKeptEndBytes + 1, all.size()}) {
    SCOPED_TRACE(bytes);
    const std::string_view content = std::string_view(all).substr(0, bytes);
    MemoryFiles disk("tier");
    LandingFiles files;
    const auto writer = files.Written("tier/landing-1", disk.Create("tier/CURRENT"));
    for (size_t at = 0; at < bytes;) {
      const std::string_view part = content.substr(at, 1 + random.Below(bytes / 2));
      ASSERT_TRUE(writer->Append({part.data(), part.size()}, {}, nullptr).ok());
      at += part.size();
    }
    disk.Create("tier/CURRENT");  // The disk now has an empty file.
    std::unique_ptr<rocksdb::FSRandomAccessFile> reader;
    ASSERT_TRUE(disk.Open("tier/CURRENT", &reader).ok());
    reader = files.Read("tier/landing-1", std::move(reader));
    const auto reads_right = [&](size_t at, size_t count) {
      std::string buffer(count, '\0');
      rocksdb::Slice read;
      return reader->Read(at, count, {}, &read, buffer.data(), nullptr).ok() &&
             read.ToString() == content.substr(at, count);
    };
    const size_t kept = std::min(bytes, kKeptEndBytes);
    EXPECT_TRUE(reads_right(0, 100'000));
    EXPECT_TRUE(reads_right(bytes - kept, kept + 1));
    EXPECT_TRUE(reads_right(bytes, 1));
    for (int i = 0; i < 20; ++i)
      EXPECT_TRUE(reads_right(bytes - random.Below(kept), random.Below(kept)));
  }
}

}  // namespace
}  // namespace holdfast::snapshot
