#include "engine/persistence/directory/dump_watch.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "aof/format/crc32c.h"
#include "aof/format/manifest.h"
#include "aof/read/dump_record.h"
#include "engine/config/config.h"
#include "engine/core/core.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/support/parse_text.h"
#include "engine/support/whole_file.h"
#include "holdfast/check.h"

namespace holdfast {
namespace {

std::chrono::nanoseconds SinceEpoch(const statx_timestamp& time) {
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

std::string FormatSighting(const DumpSighting& sighting) {
  const std::string text =
      fmt::format("holdfast-seen-1\n{}\n{}\n{}\n{}\n{}\n", sighting.name, sighting.fingerprint,
                  sighting.arrival.count(), static_cast<int>(sighting.since), sighting.data_set);
  return text + fmt::format("{:08x}\n", aof::Crc32c(0, text));
}

std::string SightingPathFor(std::string_view manifest_path) {
  constexpr std::string_view kEnding = ".manifest";
  HF_CHECK(manifest_path.ends_with(kEnding));
  manifest_path.remove_suffix(kEnding.size());
  return fmt::format("{}.dumps-seen", manifest_path);
}

}  // namespace

FileTimes TimesOfFile(const std::string& path) {
  struct statx link = {};
  struct statx file = {};
  if (::statx(AT_FDCWD, path.c_str(), AT_SYMLINK_NOFOLLOW, STATX_CTIME, &link) != 0 ||
      ::statx(AT_FDCWD, path.c_str(), 0, STATX_BASIC_STATS | STATX_BTIME, &file) != 0)
    return {};
  FileTimes times{.modified = SinceEpoch(file.stx_mtime),
                  .changed = std::max(SinceEpoch(link.stx_ctime), SinceEpoch(file.stx_ctime))};
  if ((file.stx_mask & STATX_BTIME) != 0) times.created = SinceEpoch(file.stx_btime);
  return times;
}

std::string DumpSightingPath(const aof::LogLocation& log) {
  return SightingPathFor(log.manifest_path);
}

// Formatting the result again checks the checksum and all other bytes.
std::optional<DumpSighting> ReadDumpSighting(FileSystem& files, const aof::LogLocation& log) {
  constexpr size_t kLongestNoteBytes = 1024;
  const std::string text =
      ReadStartOfFile(files, DumpSightingPath(log), kLongestNoteBytes).value_or("");
  std::string_view rest = text;
  const auto line = [&rest] { return TakeUntil(rest, "\n"); };
  static_cast<void>(line());
  DumpSighting sighting;
  sighting.name = line();
  sighting.fingerprint = line();
  sighting.arrival = std::chrono::nanoseconds(ParseNumber<int64_t>(line()).value_or(0));
  sighting.since = static_cast<DumpSighting::Since>(ParseNumber<uint8_t>(line()).value_or(0));
  sighting.data_set = line();
  if (FormatSighting(sighting) != text) return std::nullopt;
  return sighting;
}

std::string FingerprintDataSet(FileSystem& files, const aof::LogLocation& log) {
  constexpr size_t kLongestManifestBytes = size_t{4} << 20;
  const auto manifest = ReadStartOfFile(files, log.manifest_path, kLongestManifestBytes);
  const auto newest = log.sources.empty() ? Result<std::string>()
                                          : aof::FingerprintDump(files, log.sources.back().path);
  if (!manifest || !newest) return {};
  return fmt::format("{:08x} {}", aof::Crc32c(0, *manifest), *newest);
}

// Only a start with `redis-compatible` can prefer the file, and never that of a node.
void DumpWatch::Begin() {
  const config::Config& config = core_.config();
  if (!config.Bool("redis-compatible") || core_.role() != nullptr) return;
  const MutexLock lock(mutex_);
  path_ = SightingPathFor(aof::JoinPath(directory_.LogDirectory(),
                                        aof::ManifestFileName(config.Text("appendfilename"))));
}

void DumpWatch::Look(const Activity& activity) {
  const MutexLock lock(mutex_);
  if (!path_.empty() && Update(activity)) Write();
}

void DumpWatch::End(const Activity& activity) {
  const MutexLock lock(mutex_);
  if (path_.empty()) return;
  Update(activity);
  if (const Result<aof::LogLocation> log = directory_.Locate())
    sighting_.data_set = FingerprintDataSet(core_.file_system(), *log);
  Write();
  path_.clear();
}

// Returns whether the sighting has changed.
bool DumpWatch::Update(const Activity& activity) {
  // The times of files advance in ticks of the kernel's clock.
  constexpr std::chrono::milliseconds kTick{20};
  const auto previous_look =
      std::exchange(looked_at_, std::chrono::system_clock::now().time_since_epoch() - kTick);
  const std::string name = core_.config().Text("dbfilename");
  const std::string dump = aof::JoinPath(core_.config().Text("dir"), name);
  const FileTimes times = TimesOfFile(dump);
  const bool is_first = !times_ || name != sighting_.name;
  if (is_first || times.changed != times_->changed || times.modified != times_->modified) {
    const Result<std::string> found = aof::FingerprintDump(core_.file_system(), dump);
    if (!found) return false;
    times_ = times;
    if (is_first || *found != sighting_.fingerprint) {
      // A chown may have followed the arrival since the previous look.
      const auto made = std::max(times.created, times.modified);
      const bool is_new = made > previous_look && made < times.changed;
      sighting_ = {.name = name,
                   .fingerprint = *found,
                   .arrival = is_new && !is_first ? made : times.changed,
                   .data_set = {}};
      at_sighting_ = activity;
      return true;
    }
  }
  using enum DumpSighting::Since;
  DumpSighting::Since since = kNothing;
  if (activity.logged_changes != at_sighting_.logged_changes) since = kWrite;
  if (activity.last_save_ms != at_sighting_.last_save_ms) since = kSave;
  if (sighting_.fingerprint.empty() || since <= sighting_.since) return false;
  sighting_.since = since;
  return true;
}

// The note is not synced, because a start without it falls back on the times of the files. It is
// written in place, so its status changes only with its contents, unless somebody else changes it.
void DumpWatch::Write() {
  HF_CHECK(!path_.empty());
  if (!directory_.CheckOwnership()) return;
  const std::string text = FormatSighting(sighting_);
  const std::string_view parts[] = {text};
  const auto file = core_.file_system().Open(path_, {.write = true, .create = true});
  if (!file || !(*file)->Truncate(0) || !(*file)->WriteAt(0, parts))
    static_cast<void>(core_.file_system().Unlink(path_));
}

}  // namespace holdfast
