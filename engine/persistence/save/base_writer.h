// Writes a base file: the keyspace as of a cut, as framed RESP commands that redis-server loads too
// (formats.md). Images come from the walk and from writers under shard locks: small ones are
// encoded into a buffer there, of large collections the pages are shared. The rewriting thread
// writes the buffer out, and encodes the large ones. Owned by a LogRewrite.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "engine/keyspace/cut_walk.h"
#include "engine/persistence/save/frame_buffer.h"
#include "holdfast/clock.h"
#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast {

class BaseWriter final : public keyspace::CutSink {
 public:
  // `congested` is set while writers should be held back: images come faster than the disk takes
  // them.
  BaseWriter(FileSystem& file_system, Clock& clock, uint64_t file_id, std::atomic<bool>& congested,
             const memtable::HashSeed& seed)
      : file_system_(file_system),
        clock_(clock),
        file_id_(file_id),
        congested_(congested),
        seed_(seed) {}

  Status Create(const std::string& path);
  // Any thread, under a shard's lock: encodes, or shares a long value's block, or pages.
  void Image(const keyspace::CutImage& image) override;
  // Libraries of functions as of the cut, by their code. Before the first Drain.
  void AddLibraries(std::span<const std::shared_ptr<const std::string>> codes);
  // Ends the data with the note of the store's position in its primary's stream, unless that is
  // empty. It follows the walk, because any later command would make the position void.
  Status AddPosition(std::string_view note);
  // The rewriting thread: writes what has gathered if it is much (or `all`).
  Status Drain(bool all);
  // Ends the file with the number and the term of the cut's frame, and syncs it.
  Status Finish(uint64_t cut_frame, uint64_t term);

  uint64_t bytes() const { return offset_; }
  uint64_t file_id() const { return file_id_; }

  static constexpr uint64_t kFrameBytes = FrameBuffer::kFrameBytes;
  // With more than this in memory it is congested.
  static constexpr uint64_t kMaxBuffered = uint64_t{64} << 20;

 private:
  // A large collection as it was at the cut.
  struct Large {
    std::string key;
    memtable::ValueType type;
    UnixMs expiry_ms;
    int database;
    memtable::Collection items;
  };
  Status WriteLarge(const Large& large);
  Status WriteFrames(const FrameBuffer& buffer);
  void CountBuffered(uint64_t added, uint64_t taken);
  Status WriteFrame(std::span<const FrameBuffer::Piece> pieces);

  FileSystem& file_system_;
  Clock& clock_;
  const uint64_t file_id_;
  std::atomic<bool>& congested_;
  const memtable::HashSeed seed_;  // of the data set
  std::unique_ptr<File> file_;
  uint64_t offset_ = 0;
  uint64_t next_frame_ = 1;
  std::mutex mutex_;  // guards the rest
  FrameBuffer buffer_;
  std::vector<Large> large_;
  uint64_t buffered_ = 0;  // what is being written out included
};

}  // namespace holdfast
