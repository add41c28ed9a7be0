#include "server/cluster/log/vote_file.h"

#include <fmt/core.h>

#include <optional>
#include <string_view>

#include "aof/format/crc32c.h"
#include "engine/support/parse_text.h"
#include "engine/support/whole_file.h"
#include "holdfast/check.h"

namespace holdfast::cluster {
namespace {

// Each slot has a page of its own, so that a torn write cannot reach the other.
constexpr size_t kVoteSlotBytes = 4096;
constexpr std::string_view kVoteFileName = "/raft.vote";

struct VoteSlot {
  uint64_t sequence = 0;
  Vote vote;
};

std::string FormatVoteSlot(const VoteSlot& slot) {
  std::string text = fmt::format("#HF:vote=1,n={:016x},t={:016x},for={:016x}", slot.sequence,
                                 slot.vote.term, slot.vote.voted_for);
  text += fmt::format(",h={:08x}\r\n", aof::Crc32c(0, text));
  text.resize(kVoteSlotBytes, '\0');
  return text;
}

Result<std::optional<VoteSlot>> ReadVoteSlot(File& file, size_t number) {
  std::string text(kVoteSlotBytes, '\0');
  HF_TRY(file.ReadAt(number * kVoteSlotBytes, text));
  // A field that cannot be read is 0, and the comparison below then rejects the slot.
  const auto field = [&text](std::string_view name) {
    constexpr size_t kDigits = 16;
    const size_t at = text.find(name);
    if (at == std::string::npos) return uint64_t{0};
    return ParseNumber<uint64_t>(text.substr(at + name.size(), kDigits), 16).value_or(0);
  };
  const VoteSlot slot{field(",n="), {field(",t="), field(",for=")}};
  if (FormatVoteSlot(slot) != text) return std::nullopt;
  return slot;
}

// Writes and syncs one slot and then the other, so that one of them is intact at every moment.
Status WriteVoteSlots(File& file, const VoteSlot& slot, size_t first) {
  HF_CHECK(first < 2);
  const std::string text = FormatVoteSlot(slot);
  const std::string_view parts[] = {text};
  for (const size_t number : {first, 1 - first}) {
    HF_TRY_STATUS(file.WriteAt(number * kVoteSlotBytes, parts));
    HF_TRY_STATUS(file.Sync());
  }
  return {};
}

}  // namespace

Status VoteFile::Create(FileSystem& files, const std::string& directory, const Vote& vote) {
  const std::string path = directory + std::string(kVoteFileName);
  const std::string text = FormatVoteSlot({1, vote});
  return ReplaceFile(files, {.directory = directory, .temporary = path + ".tmp", .target = path},
                     text + text);
}

Result<VoteFile> VoteFile::Open(FileSystem& files, const std::string& directory) {
  const std::string path = directory + std::string(kVoteFileName);
  const auto lost = [&path](std::string_view state) {
    return MakeError(ErrorCode::kCorruption,
                     fmt::format("{} is {}, so this node could vote twice in one term; replace the "
                                 "node with `holdfast-server cluster replace`",
                                 path, state));
  };
  if (!HF_TRY(files.Exists(path))) return lost("missing");
  VoteFile result;
  result.file_ = HF_TRY(files.Open(path, {.write = true}));
  const std::optional<VoteSlot> first = HF_TRY(ReadVoteSlot(*result.file_, 0));
  const std::optional<VoteSlot> second = HF_TRY(ReadVoteSlot(*result.file_, 1));
  if (!first && !second) return lost("damaged");
  const VoteSlot newest =
      !second || (first && first->sequence >= second->sequence) ? *first : *second;

  // After a failed sync, a slot may be readable without being on the disk. So both are written
  // again, beginning with the one that an interrupted Store was writing.
  const bool second_is_doubtful = !second || (first && first->sequence == second->sequence);
  HF_TRY_STATUS(WriteVoteSlots(*result.file_, newest, second_is_doubtful ? 1 : 0));
  HF_TRY_STATUS(files.SyncDirectory(directory));
  result.vote_ = newest.vote;
  result.sequence_ = newest.sequence;
  return result;
}

Status VoteFile::Store(const Vote& vote) {
  HF_CHECK(file_ != nullptr);
  HF_TRY_STATUS(WriteVoteSlots(*file_, {++sequence_, vote}, 0));
  vote_ = vote;
  return {};
}

}  // namespace holdfast::cluster
