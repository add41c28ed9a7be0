// What recovery does to the files of a log after it was read, before new writes are accepted: cut
// the torn end, make sure that what was read is on the disk, remove what lies behind the cut. And
// where a log is found.
//
// Used by one thread while it holds the lock of the data directory. Idempotent: after a crash in
// the middle, reading and cutting again comes to the same end. An Error means that it must be done
// again before anything is written.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "aof/format/manifest.h"
#include "aof/read/log_reader.h"
#include "aof/write/log_files.h"
#include "holdfast/file_system.h"

namespace holdfast::aof {

// The advice for a log of which no repair can keep anything.
inline constexpr std::string_view kUnrepairableLogAdvice =
    "restore a copy, or start without this data: move the log away, together with the folder "
    "live-tier if there is one";

struct LogLocation {
  std::string directory;  // of the log files
  std::string manifest_path;
  bool has_manifest = false;
  Manifest manifest;
  // What `sources` go on from; none: from nothing. Its directory lies in `directory`; its metadata
  // has the number of the frame before them (LogReadOptions::first_frame).
  std::optional<CheckpointEntry> checkpoint;
  // In the order of reading: base, incremental files, then files that follow them by name but were
  // not listed yet when the process ended. Empty: a new log.
  std::vector<LogSource> sources;
  // This is the manifest on disk, if `manifest` was made to begin at one of its retained periods.
  std::optional<Manifest> stored_manifest = std::nullopt;
};

// Finds the log of a data directory: <data>/<append_dirname>/<append_filename>.manifest, or else
// the single file of Redis before 7 (aof/read/single_file.h). Errors: what ReadManifest and
// FindSingleFile give, and kCorruption if there are log files but no manifest.
Result<LogLocation> LocateLog(FileSystem& fs, const std::string& data_directory,
                              const std::string& append_dirname,
                              const std::string& append_filename);

// The sources of a manifest in `directory`: since its newest checkpoint, or since the one of its
// checkpoints that is given. Files that follow by name are looked for with `append_filename` unless
// it is empty.
Result<std::vector<LogSource>> SourcesOf(FileSystem& fs, const Manifest& manifest,
                                         const std::string& directory,
                                         const std::string& append_filename,
                                         const CheckpointEntry* since = nullptr);

// Where a writer goes on.
struct LogEnd {
  // The newest file, if a writer may go on in it: ours, without commands outside frames. It is cut
  // to `size` and synced.
  std::optional<size_t> source;
  uint64_t file_id = 0;
  uint64_t size = 0;
  bool closed = false;  // it ends with a closing frame
  uint64_t next_frame = 1;
  uint64_t term = 0;
  uint64_t log_bytes = 0;               // of all files
  std::vector<size_t> to_list;          // unlisted sources that are part of the log now
  std::vector<std::string> side_files;  // where what was cut away is kept
};

// Returns how many bytes CutTornEnd would remove after the damage that `reader` has found, without
// the zeros at the end. There is no result unless the damage lies among the last file's commands.
Result<std::optional<uint64_t>> SizeOfDamagedEnd(FileSystem& fs, const LogReader& reader);

// `reader` came to its end with kSound or kTorn, or with damage that has such a size. Saves what is
// cut away, if it is not zeros, in <file>.torn-<offset>-<crc32c>, cuts, writes frames that nobody
// says were synced once more (after a failed sync Linux keeps such pages readable but never writes
// them), syncs, removes later files.
Result<LogEnd> CutTornEnd(FileSystem& fs, const LogReader& reader);

// The same for the writer. `sources` are the ones that were read.
LogStart StartAt(const LogEnd& end, const std::vector<LogSource>& sources);

// For a person who decided so: the same at any verdict, damage and listed files included, with side
// files <file>.cut-<offset>-<crc32c>. The manifest, if there is one, is written before files go.
// Checkpoints newer than the location's go with what they held.
// kInvalidArgument, with nothing done, if no file would be left or CheckCuttable says so.
Result<LogEnd> CutBack(FileSystem& fs, const LogReader& reader, const LogLocation& location);

// kInvalidArgument if the damage lies in a preamble.
Status CheckCuttable(const LogReader& reader);

// Copies [from, to) of a file into <path>.<kind>-<from>-<crc32c>, without zeros at its end,
// durably. The path of the copy; empty if there were only zeros.
Result<std::string> SaveSideFile(FileSystem& fs, const std::string& path, std::string_view kind,
                                 uint64_t from, uint64_t to);

// Gives a file an unused name that ends with .unlisted, and returns it. The caller syncs the
// directory.
Result<std::string> SetAsideAsUnlisted(FileSystem& fs, const std::string& path);

// Removes what writers that crashed left under names that begin with temp-<append_filename>.
Status RemoveTemporaryFiles(FileSystem& fs, const std::string& directory,
                            const std::string& append_filename);

// Removes a checkpoint with all that is in it; fine if there is none. No manifest names it any
// more. Up to `threads` of its files are removed at once.
Status RemoveCheckpointDirectory(FileSystem& fs, const std::string& path, size_t threads = 1);

// The highest number in the name of an incremental file, listed or not; 0: there is none.
Result<int64_t> NewestSequence(FileSystem& fs, const std::string& directory,
                               const std::string& append_filename);

// Puts out of the way what a writer left that crashed between the manifest switch of a rewrite and
// its end, or before it: what `manifest`, which is durable, lists as history, and files with names
// of ours that it does not list. History, bases, checkpoints and incremental files before the first
// one that is needed are superseded and removed; what cannot be removed now stays until next time.
// Later ones belong to a log that was being turned on: they get the ending .unlisted, so that no
// later file of that name is taken for them, and are returned. If another program has written the
// manifest (`is_foreign`), all unlisted files are kept in that way.
Result<std::vector<std::string>> RemoveSupersededFiles(FileSystem& fs, const std::string& directory,
                                                       const std::string& append_filename,
                                                       const Manifest& manifest,
                                                       bool is_foreign = false);

}  // namespace holdfast::aof
