#include "snapshot/compression/dictionary_trainer.h"

#include <zdict.h>
#include <zstd.h>

#include <algorithm>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

constexpr size_t kAllSamplesBytes = size_t{64} << 10;
constexpr size_t kMostSampleBytes = size_t{4} << 10;
constexpr size_t kQuotedBytes = size_t{2} << 10;
constexpr size_t kMostQuotedBytesOfSample = 512;
// zstd wants some content. These many zeros stand in for it.
constexpr size_t kBlankContentBytes = 128;
constexpr size_t kMostEntropyTableBytes = 1024;
// The ratio is measured over so many bytes.
constexpr uint64_t kRatioWindowBytes = uint64_t{128} << 10;
constexpr uint64_t kPauseAfterFutileTrialBytes = uint64_t{4} << 20;

// The result is no dictionary if the bytes are not valid.
CompressionDictionary DigestForCompression(uint32_t id, std::string_view bytes) {
  ZSTD_CDict* digested = ZSTD_createCDict(bytes.data(), bytes.size(), kZstdLevel);
  if (digested == nullptr) return {};
  return {id, std::shared_ptr<const ZSTD_CDict>(digested, ZSTD_freeCDict)};
}

}  // namespace

DictionaryTrainer::DictionaryTrainer(DictionarySet& dictionaries, BlockCompressor& blocks,
                                     DictionaryOwner owner)
    : dictionaries_(dictionaries), blocks_(blocks), owner_(owner) {
  const std::vector<std::shared_ptr<const Dictionary>> known = dictionaries.Of(owner);
  if (!known.empty())
    current_ = DigestForCompression(known[0]->stored().id, known[0]->stored().bytes);
  is_sampling_ = current_.id == 0 && dictionaries.HasRoom(owner);
}

void DictionaryTrainer::Note(std::string_view record, size_t stored_bytes) {
  HF_CHECK(!record.empty() && stored_bytes <= record.size());
  if (is_sampling_) {
    sample_sizes_.push_back(std::min(record.size(), kMostSampleBytes));
    samples_ += record.substr(0, kMostSampleBytes);
    if (samples_.size() >= kAllSamplesBytes) ChooseDictionary();
  } else if (paused_bytes_ != 0) {
    paused_bytes_ -= std::min<uint64_t>(paused_bytes_, record.size());
  } else {
    window_plain_bytes_ += record.size();
    window_stored_bytes_ += stored_bytes;
    if (window_plain_bytes_ >= kRatioWindowBytes) EndWindow();
  }
}

void DictionaryTrainer::EndWindow() {
  const uint64_t plain_bytes = std::exchange(window_plain_bytes_, 0);
  const uint64_t stored_bytes = std::exchange(window_stored_bytes_, 0);
  is_sampling_ = current_.id == 0 ? dictionaries_.HasRoom(owner_)
                                  : dictionaries_.NoteUse(current_.id, plain_bytes, stored_bytes);
}

// A new dictionary stays for long, so it has to save a tenth of what the best known one leaves.
void DictionaryTrainer::ChooseDictionary() {
  HF_CHECK(is_sampling_ && samples_.size() >= kAllSamplesBytes);
  const std::string content = TakeContent();
  const uint32_t previous_id = current_.id;
  uint64_t least_bytes = previous_id == 0 ? samples_.size() : BytesOfSamples(current_);
  for (const std::shared_ptr<const Dictionary>& known : dictionaries_.Of(owner_)) {
    if (known->stored().id == previous_id) continue;
    CompressionDictionary other = DigestForCompression(known->stored().id, known->stored().bytes);
    const uint64_t bytes = BytesOfSamples(other);
    if (other.id == 0 || bytes >= least_bytes) continue;
    least_bytes = bytes;
    current_ = std::move(other);
  }
  if (std::string trained = dictionaries_.HasRoom(owner_) ? Train(content) : ""; !trained.empty()) {
    CompressionDictionary fresh = DigestForCompression(0, trained);
    if (fresh.digested != nullptr && BytesOfSamples(fresh) < least_bytes - least_bytes / 10)
      fresh.id = dictionaries_.Add(owner_, std::move(trained));
    if (fresh.id != 0) current_ = std::move(fresh);
  }
  HF_CHECK((current_.id == 0) == (current_.digested == nullptr));
  dictionaries_.Choose(current_.id);
  if (current_.id == previous_id) paused_bytes_ = kPauseAfterFutileTrialBytes;
  is_sampling_ = false;
  std::string().swap(samples_);
  std::vector<size_t>().swap(sample_sizes_);
}

// The quoted samples would compress too well to tell anything about the others.
std::string DictionaryTrainer::TakeContent() {
  std::string content;
  if (owner_.kind == DictionaryOwner::Kind::kPieces) {
    content.resize(kBlankContentBytes);
    return content;
  }
  size_t taken = 0;
  size_t taken_bytes = 0;
  while (content.size() < kQuotedBytes) {
    HF_CHECK(taken < sample_sizes_.size());
    const size_t quoted = std::min(kMostQuotedBytesOfSample, kQuotedBytes - content.size());
    content.append(samples_, taken_bytes, std::min(sample_sizes_[taken], quoted));
    taken_bytes += sample_sizes_[taken++];
  }
  HF_CHECK(content.size() == kQuotedBytes && taken_bytes < samples_.size());
  samples_.erase(0, taken_bytes);
  sample_sizes_.erase(sample_sizes_.begin(), sample_sizes_.begin() + static_cast<ptrdiff_t>(taken));
  return content;
}

std::string DictionaryTrainer::Train(std::string_view content) const {
  HF_CHECK(!sample_sizes_.empty());
  std::string made(content.size() + kMostEntropyTableBytes, '\0');
  const size_t bytes = ZDICT_finalizeDictionary(
      made.data(), made.size(), content.data(), content.size(), samples_.data(),
      sample_sizes_.data(), static_cast<unsigned>(sample_sizes_.size()),
      {.compressionLevel = kZstdLevel, .notificationLevel = 0, .dictID = 1});
  return ZDICT_isError(bytes) != 0 ? std::string() : made.substr(0, bytes);
}

uint64_t DictionaryTrainer::BytesOfSamples(const CompressionDictionary& dictionary) const {
  std::string_view rest = samples_;
  std::string packed;
  uint64_t bytes = 0;
  for (const size_t size : sample_sizes_) {
    packed.clear();
    const bool shrinks =
        blocks_.AppendZstd(packed, rest.substr(0, size), size, dictionary.digested.get());
    bytes += shrinks ? packed.size() : size;
    rest.remove_prefix(size);
  }
  HF_CHECK(rest.empty());
  return bytes;
}

uint64_t DictionaryTrainer::MemoryBytes() const {
  return samples_.capacity() + ZSTD_sizeof_CDict(current_.digested.get());
}

}  // namespace holdfast::snapshot
