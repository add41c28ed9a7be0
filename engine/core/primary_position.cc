#include "engine/core/primary_position.h"

#include <fmt/core.h>

#include <algorithm>
#include <vector>

#include "aof/read/map_commands.h"
#include "engine/acl/words.h"
#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast {
namespace {

// These words are stored on disk.
constexpr std::string_view kNoteStart = "holdfast-position-1 ";
constexpr std::string_view kWholeData = "whole";
constexpr std::string_view kPartialData = "partial";
constexpr std::string_view kNoValue = ",";  // It is neither a host name nor an ID.

std::optional<uint64_t> NumberUpTo(std::string_view text, int64_t most) {
  const std::optional<int64_t> number = ParseInteger(text);
  if (!number || *number < 0 || *number > most) return std::nullopt;
  return static_cast<uint64_t>(*number);
}

}  // namespace

bool IsReplicationId(std::string_view text) {
  constexpr size_t kIdBytes = 40;
  return text.size() == kIdBytes && std::ranges::all_of(text, [](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
         });
}

std::string FormatNote(const PrimaryPosition& position) {
  HF_DCHECK(position.id.empty() || IsReplicationId(position.id));
  HF_DCHECK(!position.primary || commands::IsHostName(position.primary->host));
  return fmt::format("{}{} {} {} {} {} {}", kNoteStart,
                     position.incomplete ? kPartialData : kWholeData,
                     position.id.empty() ? kNoValue : position.id, position.offset,
                     position.database, position.primary ? position.primary->host : kNoValue,
                     position.primary ? position.primary->port : 0);
}

std::optional<PrimaryPosition> ParseNote(std::string_view note) {
  constexpr size_t kWords = 6;
  constexpr size_t kMostBytes = 512;
  if (!note.starts_with(kNoteStart) || note.size() > kMostBytes) return std::nullopt;
  const std::vector<std::string_view> words = acl::SplitAtEach(note.substr(kNoteStart.size()), " ");
  if (words.size() != kWords) return std::nullopt;
  const std::string_view state = words[0];
  const std::string_view id = words[1];
  const std::optional<uint64_t> offset = NumberUpTo(words[2], INT64_MAX);
  const std::optional<uint64_t> database = NumberUpTo(words[3], INT32_MAX);
  const std::string_view host = words[4];
  const std::optional<uint64_t> port = NumberUpTo(words[5], UINT16_MAX);
  if (!offset || !database || !port || (state != kWholeData && state != kPartialData) ||
      (id != kNoValue && !IsReplicationId(id)) || (host != kNoValue && !commands::IsHostName(host)))
    return std::nullopt;
  PrimaryPosition position{.incomplete = state == kPartialData,
                           .id = id == kNoValue ? "" : std::string(id),
                           .offset = *offset,
                           .database = static_cast<uint32_t>(*database)};
  if (host != kNoValue)
    position.primary = commands::Endpoint{std::string(host), static_cast<uint16_t>(*port)};
  return position;
}

PositionKeeper::Versioned PositionKeeper::Get() const {
  const MutexLock lock(mutex_);
  return current_;
}

uint64_t PositionKeeper::Set(const PrimaryPosition& position) {
  HF_CHECK(!position.incomplete || position.id.empty());
  uint64_t version = 0;
  bool role_changed = false;
  {
    const MutexLock lock(mutex_);
    role_changed = position.primary != current_.position.primary ||
                   position.incomplete != current_.position.incomplete;
    current_.position = position;
    version = ++current_.version;
    has_offset_.store(!position.id.empty(), std::memory_order_relaxed);
  }
  if (role_changed && listener_) listener_();
  return version;
}

void PositionKeeper::ForgetOffset() {
  if (!has_offset_.load(std::memory_order_relaxed)) [[likely]]
    return;
  const MutexLock lock(mutex_);
  current_.position = {.primary = current_.position.primary};
  ++current_.version;
  has_offset_.store(false, std::memory_order_relaxed);
}

void PositionKeeper::Observe(std::span<const std::string_view> args) {
  if (args.size() == 2 && args[0] == kNoteCommand) [[unlikely]] {
    if (std::optional<PrimaryPosition> position = ParseNote(args[1])) {
      if (position->incomplete) position->id.clear();
      Set(*position);
      return;
    }
  }
  if (!aof::IsMapCommand(args)) ForgetOffset();
}

void PositionKeeper::set_own_position(std::function<PrimaryPosition()> source) {
  const MutexLock lock(mutex_);
  own_position_ = std::move(source);
}

std::string PositionKeeper::Note() const {
  const MutexLock lock(mutex_);
  PrimaryPosition position = current_.position;
  if (position == PrimaryPosition{} && own_position_) position = own_position_();
  return position == PrimaryPosition{} ? std::string() : FormatNote(position);
}

}  // namespace holdfast
