#include "snapshot/rdb/rdb_output.h"

#include <gtest/gtest.h>

#include <string>

#include "holdfast/random.h"
#include "memtable/rdb/payload.h"
#include "tests/sim/simulated_file_system.h"

namespace holdfast::snapshot {
namespace {

class RdbOutputTest : public testing::Test {
 protected:
  static std::string Noise(size_t size) {
    SeededRandom random(1);
    std::string bytes(size, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random.Next());
    return bytes;
  }
  // Returns the bytes before the checksum.
  std::string Finish() {
    const uint64_t size = out_.Finish().value();
    std::string bytes = disk_.Contents("/f").value();
    EXPECT_EQ(bytes.size(), size);
    const std::string footer = bytes.substr(bytes.size() - sizeof(uint64_t));
    bytes.resize(bytes.size() - footer.size());
    EXPECT_EQ(memtable::RdbDecoder(footer).GetLittleEndian(footer.size()).value(),
              memtable::Crc64(0, bytes));
    return bytes;
  }

  sim::SimulatedFileSystem disk_;
  std::unique_ptr<File> file_ = disk_.Open("/f", {.write = true, .create = true}).value();
  RdbOutput out_{*file_, /*compress=*/true, nullptr};
};

TEST_F(RdbOutputTest, CompressesLongStringsInPieces) {
  const std::string noise = Noise(1'500'001);
  const std::string strings[] = {std::string(3'000'000, 'a'), noise,
                                 std::string(70'000, 'b') + noise + std::string(70'000, 'c')};
  for (const std::string& string : strings) out_.PutString(string);
  const std::string bytes = Finish();
  EXPECT_LT(bytes.size(), 2 * noise.size() + 150'000);
  memtable::RdbDecoder decoder(bytes);
  for (const std::string& string : strings) EXPECT_TRUE(decoder.GetString().value() == string);
  EXPECT_EQ(decoder.left(), 0u);
}

TEST_F(RdbOutputTest, OverwritesBytesOnTheDiskAndInTheBuffer) {
  out_.PutByte('x');
  const std::string noise = Noise(2'500'000);
  const uint64_t at = out_.Reserve(noise.size());
  for (size_t done = 0; done < noise.size(); done += 300'000)
    out_.Overwrite(at + done, std::string_view(noise).substr(done, 300'000));
  out_.Overwrite(out_.Reserve(1), "y");
  EXPECT_TRUE(Finish() == "x" + noise + "y");
}

TEST_F(RdbOutputTest, RemembersAFailedWrite) {
  disk_.FailAt({.calls = sim::kWrite, .code = ErrorCode::kNoSpace});
  out_.PutString(Noise(3'000'000));
  const Result<uint64_t> finished = out_.Finish();
  ASSERT_FALSE(finished);
  EXPECT_EQ(finished.error().code, ErrorCode::kNoSpace);
}

TEST_F(RdbOutputTest, RefusesAStringOfTheWrongLength) {
  const Status put = out_.PutLongString(5, [](const TakePart& take) { return take("four"); });
  ASSERT_FALSE(put);
  EXPECT_EQ(put.error().code, ErrorCode::kCorruption);
}

}  // namespace
}  // namespace holdfast::snapshot
