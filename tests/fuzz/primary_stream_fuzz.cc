// Fuzzes the parser of a primary's replication stream: whatever the bytes are, they give the same
// commands, the same final offset and the same verdict, whether they arrive at once or in pieces.
// The input is also read as a note of a position, which must survive being written again.
// Files under test: engine/replication/primary_stream.cc engine/core/primary_position.cc
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/core/primary_position.h"
#include "engine/replication/primary_stream.h"
#include "holdfast/check.h"

namespace {

constexpr uint64_t kFirstOffset = 1000;

struct Followed {
  std::vector<std::string>
      words;  // Each group begins with its offset, and each command with its database.
  uint64_t offset = 0;
  uint32_t database = 0;
  bool failed = false;
};

void Take(const holdfast::aof::LogBatch& batch, Followed& followed) {
  for (const holdfast::aof::LogGroup& group : batch.groups) {
    followed.words.push_back(std::to_string(group.offset));
    for (const holdfast::aof::LogCommand& command : batch.Commands(group)) {
      followed.words.push_back(std::to_string(command.database));
      for (const std::string_view arg : batch.Args(command)) followed.words.emplace_back(arg);
    }
  }
}

Followed Follow(std::string_view bytes, size_t piece_bytes) {
  holdfast::PrimaryStream stream(kFirstOffset, 0);
  holdfast::aof::LogBatch batch;
  Followed followed;
  for (size_t given = 0; given < bytes.size() && !followed.failed;) {
    const std::span<char> room = stream.Room();
    const size_t added = bytes.substr(given, piece_bytes).copy(room.data(), room.size());
    stream.Added(added);
    given += added;
    if (given < bytes.size() && !stream.HasGrown()) continue;
    holdfast::Result<bool> more = stream.Next(batch);
    for (; more && *more; more = stream.Next(batch)) Take(batch, followed);
    followed.failed = !more;
    HF_CHECK(more || !more.error().message.empty());
    HF_CHECK(stream.offset() + stream.unparsed_bytes() == kFirstOffset + given);
  }
  followed.offset = stream.offset();
  followed.database = stream.database();
  return followed;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const Followed whole = Follow(bytes, SIZE_MAX);
  for (const size_t piece_bytes : {size_t{1}, size_t{7}}) {
    const Followed pieces = Follow(bytes, piece_bytes);
    HF_CHECK(pieces.words == whole.words && pieces.failed == whole.failed);
    HF_CHECK(pieces.offset == whole.offset && pieces.database == whole.database);
  }
  if (const auto position = holdfast::ParseNote(bytes))
    HF_CHECK(holdfast::ParseNote(holdfast::FormatNote(*position)) == position);
  return 0;
}
