#include "engine/commands/hyperloglog/sketch.h"

#include <algorithm>

#include "holdfast/check.h"

namespace holdfast::commands {
namespace {

constexpr std::string_view kMagic = "HYLL";
constexpr size_t kFormAt = 4;
constexpr size_t kCountAt = 8;
constexpr uint64_t kCountIsOld = uint64_t{1} << 63;

uint64_t LoadCount(const char* value) {
  uint64_t count = 0;
  for (size_t i = 0; i < sizeof(count); ++i)
    count |= static_cast<uint64_t>(static_cast<uint8_t>(value[kCountAt + i])) << (8 * i);
  return count;
}

}  // namespace

bool IsSketch(std::string_view value) {
  if (value.size() < kSketchHeaderBytes || !value.starts_with(kMagic)) return false;
  const SketchForm form = FormOf(value);
  return form == SketchForm::kSparse ||
         (form == SketchForm::kDense && value.size() == kDenseSketchBytes);
}

std::optional<uint64_t> KeptCount(std::string_view value) {
  const uint64_t count = LoadCount(value.data());
  return (count & kCountIsOld) != 0 ? std::nullopt : std::optional(count);
}

void KeepCount(char* value, uint64_t count) {
  for (size_t i = 0; i < sizeof(count); ++i)
    value[kCountAt + i] = static_cast<char>(count >> (8 * i) & 0xff);
}

void ForgetCount(char* value) { KeepCount(value, LoadCount(value) | kCountIsOld); }

std::optional<RankCounts> CountRanks(std::string_view value) {
  RankCounts counts{};
  if (FormOf(value) == SketchForm::kDense) {
    for (uint32_t i = 0; i < kRegisters; i += 4) {
      const uint32_t group = DenseGroup(value.data() + kSketchHeaderBytes, i);
      for (uint32_t j = 0; j < 4; ++j) ++counts[RankInGroup(group, j)];
    }
    return counts;
  }
  const bool whole = ForEachRun(
      value, [&](uint32_t, const RegisterRun& run) { counts[run.rank] += run.registers; });
  return whole ? std::optional(counts) : std::nullopt;
}

bool RaiseRanks(std::string_view value, Ranks& ranks) {
  if (FormOf(value) == SketchForm::kDense) {
    for (uint32_t i = 0; i < kRegisters; i += 4) {
      const uint32_t group = DenseGroup(value.data() + kSketchHeaderBytes, i);
      for (uint32_t j = 0; j < 4; ++j) ranks[i + j] = std::max(ranks[i + j], RankInGroup(group, j));
    }
    return true;
  }
  return ForEachRun(value, [&](uint32_t index, const RegisterRun& run) {
    if (run.rank == 0) return;
    for (uint32_t i = 0; i < run.registers; ++i)
      ranks[index + i] = std::max(ranks[index + i], run.rank);
  });
}

std::string EmptySketch() {
  std::string value(kMagic);
  value.resize(kSketchHeaderBytes);
  value[kFormAt] = static_cast<char>(SketchForm::kSparse);
  return value.append("\x7f\xff");  // all 16384 of rank 0
}

std::string DenseSketch(std::string_view value, const Ranks& ranks) {
  HF_CHECK(value.size() >= kSketchHeaderBytes);
  std::string dense(value.substr(0, kSketchHeaderBytes));
  dense[kFormAt] = static_cast<char>(SketchForm::kDense);
  dense.resize(kDenseSketchBytes);
  for (uint32_t i = 0; i < kRegisters; ++i) {
    if (ranks[i] != 0) SetDenseRank(dense.data() + kSketchHeaderBytes, i, ranks[i]);
  }
  return dense;
}

}  // namespace holdfast::commands
