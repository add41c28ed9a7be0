// Adds up the sizes of the files below some directories. A finished table never changes, so its
// size is remembered, and so is the list of the files in a directory that has not changed. All
// other files are examined each time. While no directory changes, the tables therefore cost
// nothing. A few of them are examined again each second, so that the changes of other programs are
// noticed too.
//
// The DiskMeter owns it, and one thread at a time calls it. It has no clock.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/persistence/directory/directory_version.h"

namespace holdfast {

class FileCounter {
 public:
  using Time = std::chrono::steady_clock::time_point;
  // It says whether a table in the first directory is finished although no checkpoint has it.
  using IsFinished = std::function<bool(std::string_view name)>;

  // Returns the size of the files below each directory, or 0 for a missing directory. A shared file
  // counts for the first directory that has it. Returns nullopt if a directory could not be read,
  // or vanished during the scan. Files and subdirectories with a `skipped` name are left out.
  std::optional<std::vector<uint64_t>> BytesInEach(std::span<const std::string> directories,
                                                   Time now, std::set<std::string> skipped = {},
                                                   const IsFinished& is_finished = nullptr);

 private:
  struct Name {
    std::string text;
    uint64_t inode = 0;
    bool is_directory = false;
  };
  struct Listing {
    std::vector<Name> names;
    std::optional<DirectoryVersion> version;  // It is nullopt for a missing directory.
    Time first_seen;                          // The directory has had that version since this time.
    std::optional<Time> read_at;
    bool is_sealed = false;  // It is a checkpoint that has its metadata.
    uint64_t scan = 0;       // This scan was the last to visit the directory.

    bool IsFinal() const;
    bool IsReusable(Time now) const;
  };
  struct Inode {
    // It is empty unless the file is a finished table. The name guards against a reused inode.
    std::string table_name;
    uint64_t bytes = 0;
    uint64_t scan = 0;  // This scan was the last to count the file.
  };

  // What the last scan has found below one of the directories.
  struct Found {
    std::string directory;
    uint64_t bytes = 0;
    uint64_t table_bytes = 0;         // This part lies in finished tables.
    std::vector<std::string> others;  // These are the paths of the other files.
  };

  // Repeats the last scan without its tables. Returns nullopt if a directory may have changed.
  std::optional<std::vector<uint64_t>> Recount() const;
  void Review();
  bool SomeTablesAreUnchanged(const std::string& directory, const Listing& listing) const;
  // These two return 0 or an errno.
  static int ReadNames(const std::string& directory, Listing& listing);
  int AddDirectory(const std::string& directory, Time now, const IsFinished& is_finished,
                   Found& found);

  uint64_t scan_ = 0;
  std::set<std::string> skipped_;
  std::vector<Found> found_;  // It is empty unless the last scan was complete.
  Time reviewed_;
  uint64_t reviewed_scan_ = 0;
  uint64_t reviews_ = 0;
  std::map<std::string, Listing> listings_;
  std::map<uint64_t, std::unordered_map<uint64_t, Inode>> devices_;
};

}  // namespace holdfast
