#include "aof/write/log_files.h"

#include <algorithm>
#include <utility>

#include "aof/format/crc32c.h"
#include "aof/write/reserve_file.h"
#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

// Metadata of a new file and the manifest.
constexpr uint64_t kRoomBytes = uint64_t{16} << 10;
// A new file preallocates this much, unless that would take the space that is kept for FLUSHALL.
constexpr uint64_t kLeastNextBytes = uint64_t{128} << 10;
// Filled and synced in one go.
constexpr uint64_t kMinFillBytes = uint64_t{4} << 10;
constexpr uint64_t kMaxFillBytes = uint64_t{1} << 20;
constexpr std::string_view kNoSpaceText = "No space left on device";  // Redis's, from strerror

uint64_t PieceOf(uint64_t missing) { return std::clamp(missing, kMinFillBytes, kMaxFillBytes); }

// Deletions leave so much for the snapshot that follows FLUSHALL, in the reserve file or free.
constexpr uint64_t kKeptForFlushBytes = uint64_t{512} << 10;
// A short log leaves only this much, and none before it rotates, so it can start on a full disk.
constexpr uint64_t kLeastKeptForFlushBytes = kKeptForFlushBytes / 2;

bool HasReserveFile(const LogEnvironment& environment) {
  return environment.reserve_file != nullptr && environment.reserve_file->is_open();
}

uint64_t ReserveBytes(const LogEnvironment& environment) {
  return environment.reserve_file != nullptr ? environment.reserve_file->bytes() : 0;
}

uint64_t BorrowableBytes(const LogEnvironment& environment) {
  const uint64_t held = ReserveBytes(environment);
  return held - std::min(held, kKeptForFlushBytes);
}

}  // namespace

LogFiles::LogFiles(LogEnvironment environment, LogRing& ring)
    : environment_(std::move(environment)),
      ring_(ring),
      room_(ring.bound(), environment_.reserve_bytes) {}

std::string LogFiles::PathOf(const std::string& name) const {
  return environment_.directory + "/" + name;
}

// Recovery removes files of such names.
std::string LogFiles::TemporaryPath(const std::string& name) const {
  return PathOf("temp-" + name);
}

Result<std::shared_ptr<Segment>> LogFiles::CreateSegment(const std::string& path) {
  return Segment::Create(*environment_.file_system, path, environment_.random->NextRandom());
}

Status LogFiles::Open(const LogStart& start) {
  HF_CHECK(start.next_frame >= 1);
  HF_CHECK(newest_.segment == nullptr && (!start.closed || !start.name.empty()));
  name_ = start.name;
  log_bytes_.store(start.log_bytes, std::memory_order_relaxed);
  if (!start.name.empty()) {
    newest_.segment = HF_TRY(Segment::Continue(*environment_.file_system, PathOf(start.name),
                                               start.file_id, start.size));
  } else {
    name_ = environment_.catalog->NextName();
    newest_.segment = HF_TRY(CreateSegment(PathOf(name_)));
    HF_TRY_STATUS(newest_.segment->Sync());
    HF_TRY_STATUS(environment_.file_system->SyncDirectory(environment_.directory));
    HF_TRY_STATUS(environment_.catalog->List(name_, newest_.segment->file_id()));
    log_bytes_.fetch_add(kFileHeaderBytes, std::memory_order_relaxed);
  }
  newest_.size = newest_.segment->end();
  newest_.frame = start.next_frame - 1;
  synced_size_ = newest_.size;
  synced_frame_ = newest_.frame;
  next_frame_ = start.next_frame;
  closed_frame_ = start.closed ? newest_.frame : 0;
  term_.store(start.term, std::memory_order_relaxed);
  room_.NoteWritten(0, 0, log_bytes());
  LookAtDisk();
  return {};
}

// ---- flush role

Result<bool> LogFiles::Flush() {
  if (failing()) return false;
  const LogPosition before = written();
  // In this order: records behind a cut are only seen together with the cut.
  const LogPosition stable = ring_.StableEnd();
  const LogPosition boundary = rotate_at_.load(std::memory_order_acquire);
  const LogPosition first = std::min(stable, boundary);
  if (first > written()) HF_TRY_STATUS(WriteFrame(first));
  if (written() == boundary) {
    SwitchSegment();
    if (stable > written()) HF_TRY_STATUS(WriteFrame(stable));
  }
  return written() != before;
}

Status LogFiles::WriteFrame(LogPosition end) {
  const LogPosition begin = written();
  HF_CHECK(end >= begin);
  const Frame frame{.number = next_frame_++,
                    .begin = begin,
                    .end = end,
                    .term = term_.load(std::memory_order_relaxed),
                    .unix_ms = environment_.clock->NowMs()};
  Segment* segment = nullptr;
  uint64_t synced_frame = 0;
  {
    const std::lock_guard lock(state_mutex_);
    HF_CHECK(frames_.empty() ? begin == synced() : frames_.back().end == begin);
    frames_.push_back(frame);
    segment = newest_.segment.get();
    synced_frame = synced_frame_;
  }
  if (unsynced_since_ns_.load(std::memory_order_relaxed) == 0) {
    unsynced_since_ns_.store(std::max<int64_t>(environment_.clock->MonotonicNs(), 1),
                             std::memory_order_relaxed);
  }
  const uint64_t size_before = segment->end();
  if (auto status = WriteTo(*segment, frame, synced_frame); !status) {
    return Fail(std::move(status).error(), true);
  }
  frame_count_.fetch_add(1, std::memory_order_relaxed);
  log_bytes_.fetch_add(segment->end() - size_before, std::memory_order_relaxed);
  {
    const std::lock_guard lock(state_mutex_);
    newest_.size = segment->end();
    newest_.frame = frame.number;
    newest_.position = end;
    // Under the mutex: a sync that sees the mark must not be ahead of what counts as written.
    written_.store(end, std::memory_order_seq_cst);
  }
  room_.NoteWritten(segment->WrittenBytes(), ring_.RetainedBytes(), log_bytes());
  if (segment->FilledAhead() < room_.LowMark()) wants_fill_.store(true, std::memory_order_relaxed);
  return {};
}

Status LogFiles::WriteTo(Segment& segment, const Frame& frame, uint64_t synced_frame) {
  parts_.assign(1, {});
  ring_.Gather(frame.begin, frame.end, parts_);
  FrameHeader header{
      .number = frame.number, .term = frame.term, .unix_ms = frame.unix_ms, .synced = synced_frame};
  for (const std::string_view part : parts_) {
    header.bytes += part.size();
    header.crc = Crc32c(header.crc, part);
  }
  HF_CHECK(header.bytes >= frame.end - frame.begin);
  return segment.WriteFrame(header, parts_);
}

void LogFiles::SwitchSegment() {
  const std::lock_guard lock(state_mutex_);
  HF_CHECK(rotation_ == Rotation::kRequested);
  HF_CHECK(next_ != nullptr && sealing_.segment == nullptr);
  HF_CHECK(newest_.position == written());
  point_ = {.name = next_name_,
            .last_frame = newest_.frame,
            .term = term_.load(std::memory_order_relaxed),
            .position = newest_.position,
            .log_bytes = log_bytes_.load(std::memory_order_relaxed)};
  sealing_ = newest_;
  newest_ = {std::move(next_), kFileHeaderBytes, sealing_.frame, sealing_.position};
  HF_CHECK(newest_.segment->end() == kFileHeaderBytes);
  name_ = next_name_;
  rotation_ = Rotation::kSealing;
  rotate_at_.store(kNever, std::memory_order_release);
  log_bytes_.fetch_add(kFileHeaderBytes, std::memory_order_relaxed);
  room_.NoteRotation(ring_.RetainedBytes());
  wants_fill_.store(true, std::memory_order_relaxed);
}

// ---- sync role

Status LogFiles::Sync() {
  SyncMark old;
  SyncMark mark;
  {
    const std::lock_guard lock(state_mutex_);
    if (failing()) return std::unexpected(last_error_);
    old = sealing_;
    mark = newest_;
    syncing_since_ns_.store(unsynced_since_ns_.load(std::memory_order_relaxed),
                            std::memory_order_relaxed);
    unsynced_since_ns_.store(0, std::memory_order_relaxed);
  }
  Status status;
  bool frames_lost = true;
  // Files become durable strictly in order: nothing of the newer one counts before this.
  if (old.segment != nullptr) {
    status = FinishSealing(old);
    frames_lost = !listing_rotated_;
  }
  if (status && mark.frame > synced_frame_) {
    const int64_t started_ns = environment_.clock->MonotonicNs();
    status = mark.segment->Sync();
    if (status) {
      CountSync(started_ns);
      CommitSync(mark);
    }
  }
  if (!status) {
    unsynced_since_ns_.store(syncing_since_ns_.load(std::memory_order_relaxed),
                             std::memory_order_relaxed);
  }
  syncing_since_ns_.store(0, std::memory_order_relaxed);
  if (!status) return Fail(std::move(status).error(), frames_lost);
  return {};
}

// The frame is retained like any other, because a repair has to write every number again. It must
// not take the last room of a full disk, which is kept for FLUSHALL.
Result<bool> LogFiles::RecordSync() {
  const FlushGuard flush_guard(flush_lock_);
  if (failing() || resting() || RotationPending() || synced() != ring_.tail() ||
      newest_.size == kFileHeaderBytes || newest_.frame == closed_frame_ ||
      newest_.segment->sealed() || FilledAhead() < kRoomBytes)
    return false;
  HF_CHECK(newest_.frame == synced_frame_ && written() == synced());
  HF_CHECK(next_frame_ == synced_frame_ + 1);
  closed_frame_ = next_frame_;
  HF_TRY_STATUS(WriteFrame(written()));
  return true;
}

Status LogFiles::FinishSealing(const SyncMark& old) {
  const int64_t started_ns = environment_.clock->MonotonicNs();
  HF_TRY_STATUS(old.segment->Seal(old.size));
  CountSync(started_ns);
  CommitSync(old);
  listing_rotated_ = true;
  return ListRotated();
}

// The old file is sealed and durable: the one rotated to takes its place in the manifest.
Status LogFiles::ListRotated() {
  HF_CHECK(listing_rotated_);
  std::string name;
  uint64_t file_id = 0;
  {
    const std::lock_guard lock(state_mutex_);
    name = name_;
    file_id = newest_.segment->file_id();
  }
  HF_TRY_STATUS(environment_.catalog->List(name, file_id));
  listing_rotated_ = false;
  const std::lock_guard lock(state_mutex_);
  HF_CHECK(rotation_ == Rotation::kSealing);
  sealing_ = {};
  synced_size_ = kFileHeaderBytes;
  rotation_ = Rotation::kIdle;
  rotation_result_ = point_;
  rotation_pending_.store(false, std::memory_order_release);
  return {};
}

void LogFiles::CommitSync(const SyncMark& mark) {
  {
    const std::lock_guard lock(state_mutex_);
    HF_CHECK(mark.position >= synced() && mark.position <= written());
    HF_CHECK(mark.frame >= synced_frame_);
    while (!frames_.empty() && frames_.front().end <= mark.position) frames_.pop_front();
    HF_CHECK(frames_.empty() || frames_.front().begin == mark.position);
    synced_frame_ = mark.frame;
    synced_size_ = mark.size;
    synced_.store(mark.position, std::memory_order_seq_cst);
  }
  ring_.Release(mark.position);
}

void LogFiles::CountSync(int64_t started_ns) {
  const int64_t duration_ns = environment_.clock->MonotonicNs() - started_ns;
  const std::lock_guard lock(state_mutex_);
  sync_times_.Add(duration_ns);
}

SyncTimes LogFiles::sync_times() const {
  const std::lock_guard lock(state_mutex_);
  return sync_times_;
}

Status LogFiles::Recover() {
  const std::lock_guard files_lock(files_mutex_);
  const FlushGuard flush_guard(flush_lock_);
  HF_CHECK(failing());
  const int64_t started_ns = environment_.clock->MonotonicNs();
  auto status = Repair();
  if (!status) return Fail(std::move(status).error(), false);
  CountSync(started_ns);
  recoveries_.fetch_add(1, std::memory_order_relaxed);
  return {};
}

// newest_, sealing_ and frames_ are read without the mutex here: only the flush and the sync role
// change them, and this is both.
Status LogFiles::Repair() {
  if (repaired_.listing || listing_rotated_) BorrowUntilFree(kRoomBytes);
  if (repaired_.listing) return ListRepaired();
  if (listing_rotated_) {
    Status listed = ListRotated();
    if (!listed && listed.error().code == ErrorCode::kNoSpace) listed = ListInReserve();
    HF_TRY_STATUS(std::move(listed));
    const std::lock_guard lock(state_mutex_);
    if (!frames_lost_) {
      failing_.store(false, std::memory_order_release);
      return {};
    }
  }
  AbortRotation();
  Segment& oldest = sealing_.segment != nullptr ? *sealing_.segment : *newest_.segment;
  repaired_.cut_bytes = oldest.end() - synced_size_;
  if (sealing_.segment != nullptr) repaired_.cut_bytes += newest_.segment->end();
  // A full disk gets the reserve back now: it was filled ahead for this. If that fails there may
  // still be room.
  static_cast<void>(oldest.CutZeros());
  static_cast<void>(newest_.segment->CutZeros());
  BorrowUntilFree(ring_.RetainedBytes() + frames_.size() * kMaxAnnotationBytes + kRoomBytes);
  repaired_.name = environment_.catalog->NextName();
  HF_CHECK(sealing_.segment == nullptr || repaired_.name == name_);
  auto fresh = WriteAgain(repaired_.name);
  // The old file keeps its frames even if their space is all that the copy lacks. They may have
  // been acknowledged, and a process that is killed before the copy exists would lose them.
  if (!fresh) {
    static_cast<void>(environment_.file_system->Unlink(TemporaryPath(repaired_.name)));
  }
  repaired_.segment = HF_TRY(std::move(fresh));
  HF_TRY_STATUS(oldest.Seal(synced_size_));
  repaired_.listing = true;
  return ListRepaired();
}

// The manifest gets the place of the zeros ahead of the new file, behind which nothing can be
// written then: what no sync covers goes to another one.
Status LogFiles::ListInReserve() {
  {
    const std::lock_guard lock(state_mutex_);
    frames_lost_ = true;  // also if cutting fails: the file is sealed from now on
  }
  HF_TRY_STATUS(newest_.segment->CutZeros());
  return ListRotated();
}

void LogFiles::BorrowUntilFree(uint64_t bytes) {
  if (environment_.reserve_file == nullptr || environment_.reserve_file->bytes() == 0) return;
  const auto free = environment_.file_system->FreeBytes(environment_.directory);
  if (free && *free < bytes) environment_.reserve_file->Release(bytes - *free);
}

Status LogFiles::ListRepaired() {
  HF_TRY_STATUS(environment_.catalog->List(repaired_.name, repaired_.segment->file_id()));
  Adopt();
  repaired_ = {};
  return {};
}

// The frames that no sync covers, with their numbers and boundaries, in a synced file that takes
// the next place in the log. Until the old file is cut they stand in both: replaying either is
// right, and a process that dies now loses nothing that it showed.
Result<std::shared_ptr<Segment>> LogFiles::WriteAgain(const std::string& name) {
  const std::string temporary = TemporaryPath(name);
  auto fresh = HF_TRY(CreateSegment(temporary));
  for (const Frame& frame : frames_) HF_TRY_STATUS(WriteTo(*fresh, frame, synced_frame_));
  HF_TRY_STATUS(fresh->Sync());
  HF_TRY_STATUS(environment_.file_system->Rename(temporary, PathOf(name)));
  HF_TRY_STATUS(environment_.file_system->SyncDirectory(environment_.directory));
  return fresh;
}

// Everything that was retained is durable in the repaired file.
void LogFiles::Adopt() {
  LogPosition position = written();
  {
    const std::lock_guard lock(state_mutex_);
    uint64_t frame = newest_.frame;
    if (!frames_.empty()) {
      HF_CHECK(frames_.front().begin == synced() && frames_.back().end >= position);
      position = frames_.back().end;
      frame = frames_.back().number;
    }
    HF_CHECK(frame + 1 == next_frame_);
    newest_ = {repaired_.segment, repaired_.segment->end(), frame, position};
    sealing_ = {};
    name_ = repaired_.name;
    frames_.clear();
    synced_size_ = newest_.size;
    synced_frame_ = frame;
    frames_lost_ = false;
    log_bytes_.fetch_add(newest_.size - repaired_.cut_bytes, std::memory_order_relaxed);
    written_.store(position, std::memory_order_seq_cst);
    synced_.store(position, std::memory_order_seq_cst);
    unsynced_since_ns_.store(0, std::memory_order_relaxed);
    wants_fill_.store(true, std::memory_order_relaxed);
    failing_.store(false, std::memory_order_release);
  }
  ring_.Release(position);
}

Status LogFiles::Close() {
  const std::lock_guard files_lock(files_mutex_);
  const FlushGuard flush_guard(flush_lock_);
  if (failing()) return std::unexpected(last_error());
  HF_CHECK(frames_.empty() && synced() == written());
  DropPrepared();
  return CloseNewest();
}

// Everything in the newest file is synced.
Status LogFiles::CloseNewest() {
  HF_CHECK(newest_.size == newest_.segment->end() && newest_.frame == synced_frame_);
  // Behind a sealed file a listed one follows: that proves enough.
  const bool no_frames = newest_.size == kFileHeaderBytes;
  if (no_frames || newest_.frame == closed_frame_) return newest_.segment->Seal(newest_.size);
  const uint64_t size =
      HF_TRY(newest_.segment->Close({.number = next_frame_,
                                     .term = term_.load(std::memory_order_relaxed),
                                     .unix_ms = environment_.clock->NowMs(),
                                     .synced = synced_frame_}));
  log_bytes_.fetch_add(size - newest_.size, std::memory_order_relaxed);
  // After a rest the log goes on behind it: in the next file, with the next number.
  const std::lock_guard lock(state_mutex_);
  newest_.size = synced_size_ = size;
  newest_.frame = synced_frame_ = closed_frame_ = next_frame_++;
  return {};
}

// Never used: an empty file that recovery would throw away as well.
void LogFiles::DropPrepared() {
  {
    const std::lock_guard lock(state_mutex_);
    if (next_ == nullptr) return;
    next_ = nullptr;
    if (rotation_ == Rotation::kPrepared) rotation_ = Rotation::kIdle;
  }
  static_cast<void>(environment_.file_system->Unlink(PathOf(next_name_)));
}

void LogFiles::StartResting() {
  const std::lock_guard files_lock(files_mutex_);
  resting_.store(true, std::memory_order_release);
}

Status LogFiles::Wake(const std::function<Status()>& prepare) {
  const std::lock_guard files_lock(files_mutex_);
  if (failing()) return std::unexpected(last_error());
  if (synced() != ring_.tail()) {
    return MakeError(ErrorCode::kUnavailable, "the end of the log has not been written yet");
  }
  HF_TRY_STATUS(prepare());
  resting_.store(false, std::memory_order_release);
  return {};
}

Status LogFiles::Rest() {
  const std::lock_guard files_lock(files_mutex_);
  const FlushGuard flush_guard(flush_lock_);
  if (failing()) return std::unexpected(last_error());
  if (!resting() || AtRest() || synced() != ring_.tail()) return {};
  DropPrepared();
  Status closed = CloseNewest();
  if (!closed) return Fail(std::move(closed).error(), true);
  return {};
}

bool LogFiles::AtRest() const {
  const std::lock_guard lock(state_mutex_);
  return newest_.segment->sealed() && frames_.empty() && !failing();
}

// ---- fill role

Result<bool> LogFiles::Fill(FillMethod method) {
  std::shared_ptr<Segment> segment;
  {
    const std::lock_guard lock(state_mutex_);
    if (failing()) return false;
    segment = newest_.segment;
  }
  if (segment->sealed()) return false;  // the log is at rest: it goes on in another file
  const uint64_t ahead = segment->FilledAhead();
  const uint64_t held = ReserveBytes(environment_);
  const uint64_t wanted =
      std::min(room_.WantedForDeletions(), ahead + BorrowableBytes(environment_));
  if (wanted > ahead) BorrowUntilFree(wanted - ahead + kMinFillBytes);
  // Only FLUSHALL and FLUSHDB are admitted into so little room.
  if (ahead < kMinFillBytes) BorrowUntilFree(2 * kMinFillBytes);
  LookAtDisk();
  const uint64_t target = room_.Target(ahead);
  bool sync_failed = false;
  const uint64_t piece = PieceOf(target - std::min(target, ahead));
  auto more = segment->FillAhead(target, piece, method, sync_failed);
  // The kernel reports a lost page once, to whoever syncs next: it may have been a frame's.
  if (!more && sync_failed) return Fail(std::move(more).error(), true);
  if (more && *more) return more;
  // Deletions wait for more of the reserve file only if space is what the fill lacked.
  if (!more && more.error().code != ErrorCode::kNoSpace) {
    room_.Look(0);
  } else if (!more && wanted > std::max(ahead, segment->FilledAhead()) &&
             ReserveBytes(environment_) == held) {
    // Nothing was borrowed above, because a quota does not show in the free space.
    environment_.reserve_file->Release(wanted - ahead);
  } else if (!more && segment->FilledAhead() < kMinFillBytes && held != 0 &&
             ReserveBytes(environment_) == held) {
    // The same holds for the room of a flush. It is filled at once, before another program gets it.
    environment_.reserve_file->Release(2 * kMinFillBytes);
    auto filled = segment->FillAhead(kMinFillBytes, 2 * kMinFillBytes, method, sync_failed);
    if (!filled && sync_failed) return Fail(std::move(filled).error(), true);
  }
  room_.NoteFilled(target, !more);
  if (more) {
    wants_fill_.store(false, std::memory_order_relaxed);
  } else {
    const std::lock_guard lock(state_mutex_);
    last_error_ = more.error();
  }
  return more;
}

// A file system that does not tell is taken for a large one: filling shows when it is full.
void LogFiles::LookAtDisk() {
  room_.SetMostRetained(ring_.bound());
  uint64_t free = environment_.file_system->FreeBytes(environment_.directory).value_or(UINT64_MAX);
  const auto has_rotated = [this] {
    const std::lock_guard lock(state_mutex_);
    return !point_.name.empty();
  };
  const bool is_long = log_bytes() > 2 * kKeptForFlushBytes;
  if (HasReserveFile(environment_) && (is_long || has_rotated())) {
    uint64_t kept = is_long ? kKeptForFlushBytes : kLeastKeptForFlushBytes;
    kept -= std::min(kept, environment_.reserve_file->bytes());
    const uint64_t for_flush = FilledAhead() < kMinFillBytes ? 2 * kMinFillBytes : 0;
    // The zeros must not take what the reserve has released for the snapshot after a flush.
    const uint64_t left =
        kept > 0 ? std::min(free, environment_.reserve_file->left_by_quota()) : free;
    free = std::max(left - std::min(left, kept), std::min(free, for_flush));
  }
  room_.Look(free, BorrowableBytes(environment_));
}

Place LogFiles::PlaceFor(uint64_t bytes, bool frees) const {
  return room_.PlaceFor(bytes, frees, FilledAhead(), ring_.RetainedBytes());
}

Place LogFiles::TakePlace(uint64_t bytes, bool frees, PlaceClaim& claim) {
  const uint64_t others = claim.Begin(claimed_, bytes);
  const Place place = room_.PlaceFor(bytes, frees, FilledAhead(), ring_.RetainedBytes() + others);
  if (place != Place::kThere) claim.End();
  return place;
}

void LogFiles::WantPlace(uint64_t bytes, bool frees) {
  room_.Want(bytes, frees);
  sync_wanted_.store(true, std::memory_order_release);
}

// ---- rotation

Status LogFiles::PrepareRotation(FillMethod method) {
  const std::lock_guard files_lock(files_mutex_);
  {
    const std::lock_guard lock(state_mutex_);
    if (failing()) return std::unexpected(last_error_);
    if (rotation_ == Rotation::kPrepared) return {};
    if (rotation_ != Rotation::kIdle) {
      return MakeError(ErrorCode::kBusy, "a log rotation is already in progress");
    }
  }
  const std::string name = environment_.catalog->NextName();
  auto made = MakeNext(name, method);
  // On a full disk it would keep what others need.
  if (!made) static_cast<void>(environment_.file_system->Unlink(PathOf(name)));
  auto fresh = HF_TRY(std::move(made));
  const std::lock_guard lock(state_mutex_);
  if (failing()) return std::unexpected(last_error_);
  next_ = std::move(fresh);
  next_name_ = name;
  rotation_ = Rotation::kPrepared;
  return {};
}

// With a reserve in it: on a disk that has no room for one the log stays where its reserve is.
// Where little is free that may be a small one, which the file gets before the other gives up its
// own: half is left for what is made at the cut, as it may be all that can make room.
Result<std::shared_ptr<Segment>> LogFiles::MakeNext(const std::string& name, FillMethod method) {
  const uint64_t free =
      environment_.file_system->FreeBytes(environment_.directory).value_or(UINT64_MAX);
  uint64_t least = std::min(room_.Least(), std::max(free / 2, kLeastNextBytes));
  HF_CHECK(least >= kLeastNextBytes);
  // A snapshot turns the logged deletions into tombstones of about the same size. If each new file
  // had room for more deletions, they would eventually take the space that is kept for FLUSHALL.
  if (const uint64_t ahead = FilledAhead();
      HasReserveFile(environment_) && free < kKeptForFlushBytes && free >= std::min(ahead, least)) {
    const uint64_t all = free + ahead + environment_.reserve_file->bytes();
    least = std::clamp((all - std::min(all, kLeastKeptForFlushBytes)) / 2, kMinFillBytes, least);
  }
  auto fresh = HF_TRY(CreateSegment(PathOf(name)));
  bool sync_failed = false;
  // A piece ends at a page boundary, so a second one of the full size would double the file.
  while (fresh->FilledAhead() < least)
    HF_TRY(fresh->FillAhead(least, PieceOf(least - fresh->FilledAhead()), method, sync_failed));
  HF_CHECK(fresh->FilledAhead() >= kMinFillBytes);  // Every file has room to log FLUSHALL.
  HF_TRY_STATUS(environment_.file_system->SyncDirectory(environment_.directory));
  return fresh;
}

Status LogFiles::Rotate() {
  const std::lock_guard lock(state_mutex_);
  if (failing()) return std::unexpected(last_error_);
  if (rotation_ != Rotation::kPrepared) {
    return MakeError(ErrorCode::kUnavailable, "the next log file is not ready");
  }
  HF_CHECK(ring_.StableEnd() == ring_.tail());  // the caller holds the gate
  rotation_ = Rotation::kRequested;
  rotation_result_.reset();
  rotation_pending_.store(true, std::memory_order_release);
  rotate_at_.store(ring_.tail(), std::memory_order_release);
  return {};
}

std::optional<Result<RotationPoint>> LogFiles::TakeRotation() {
  const std::lock_guard lock(state_mutex_);
  return std::exchange(rotation_result_, std::nullopt);
}

// A failure takes the name of the next file for the frames that must be written again.
void LogFiles::AbortRotation() {
  const std::lock_guard lock(state_mutex_);
  next_ = nullptr;
  rotate_at_.store(kNever, std::memory_order_release);
  if (rotation_ == Rotation::kRequested || rotation_ == Rotation::kSealing) {
    const bool no_space = last_error_.code == ErrorCode::kNoSpace;
    rotation_result_ = std::unexpected(
        Error{no_space ? ErrorCode::kNoSpace : ErrorCode::kUnavailable,
              "writing the log failed while switching to a new log file: " + last_error_.message});
    rotation_pending_.store(false, std::memory_order_release);
  }
  rotation_ = Rotation::kIdle;
}

void LogFiles::SetBase(uint64_t base_bytes, const RotationPoint& point) {
  uint64_t bytes = log_bytes_.load(std::memory_order_relaxed);
  while (!log_bytes_.compare_exchange_weak(
      bytes, base_bytes + (bytes - std::min(bytes, point.log_bytes)), std::memory_order_relaxed)) {
  }
}

// ---- state

std::unexpected<Error> LogFiles::Fail(Error error, bool frames_lost) {
  errors_.fetch_add(1, std::memory_order_relaxed);
  const std::lock_guard lock(state_mutex_);
  last_error_ = error;
  frames_lost_ |= frames_lost;
  // Stays until the fill thread has filled the reserve again.
  if (error.code == ErrorCode::kNoSpace) room_.NoteNoSpace();
  failing_.store(true, std::memory_order_release);
  return std::unexpected(std::move(error));
}

Error LogFiles::last_error() const {
  const std::lock_guard lock(state_mutex_);
  return last_error_;
}

std::optional<std::string> LogFiles::OtherError() const {
  const std::lock_guard lock(state_mutex_);
  const bool known = (failing() || room_.exhausted()) && !last_error_.message.empty();
  if (!known || last_error_.code == ErrorCode::kNoSpace) return std::nullopt;
  return last_error_.message;
}

std::string LogFiles::RefusalReason() const {
  return OtherError().value_or(std::string(kNoSpaceText));
}

uint64_t LogFiles::FilledAhead() const {
  const std::lock_guard lock(state_mutex_);
  return newest_.segment != nullptr ? newest_.segment->FilledAhead() : 0;
}

int64_t LogFiles::OldestUnsyncedNs() const {
  const int64_t syncing = syncing_since_ns_.load(std::memory_order_relaxed);
  return syncing != 0 ? syncing : unsynced_since_ns_.load(std::memory_order_relaxed);
}

}  // namespace holdfast::aof
