#include "engine/persistence/disk/file_counter.h"

#include <dirent.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <string_view>
#include <utility>

#include "aof/format/manifest.h"
#include "aof/volume_quirks.h"

namespace holdfast {
namespace {

// RocksDB never uses such a name twice, which is not true of the tables that wait for ingestion.
bool IsNumberedTable(std::string_view name) {
  constexpr std::string_view kEnding = ".sst";
  return name.ends_with(kEnding) &&
         name.find_first_not_of("0123456789") == name.size() - kEnding.size();
}

}  // namespace

bool FileCounter::Listing::IsFinal() const {
  return !version || (read_at && *read_at - first_seen >= DirectoryVersion::kLongestTick);
}

// Most file systems have a much finer clock, and a complete checkpoint seldom changes.
bool FileCounter::Listing::IsReusable(Time now) const {
  constexpr std::chrono::milliseconds kUsualTick{20};
  return IsFinal() || (is_sealed && read_at && *read_at - first_seen >= kUsualTick &&
                       now - first_seen < DirectoryVersion::kLongestTick);
}

std::optional<std::vector<uint64_t>> FileCounter::BytesInEach(
    std::span<const std::string> directories, Time now, std::set<std::string> skipped,
    const IsFinished& is_finished) {
  if (now - reviewed_ >= std::chrono::seconds(1)) {
    reviewed_ = now;
    Review();
  }
  if (skipped == skipped_ && std::ranges::equal(directories, found_, {}, {}, &Found::directory)) {
    if (auto each = Recount()) return each;
  }
  skipped_ = std::move(skipped);
  found_.clear();
  ++scan_;
  std::vector<Found> all(directories.size());
  std::vector<uint64_t> each;
  const IsFinished none;
  for (size_t i = 0; i < directories.size(); ++i) {
    all[i].directory = directories[i];
    const int error = AddDirectory(directories[i], now, i == 0 ? is_finished : none, all[i]);
    if (error != 0 && error != ENOENT) return std::nullopt;
    each.push_back(all[i].bytes);
  }
  found_ = std::move(all);
  return each;
}

std::optional<std::vector<uint64_t>> FileCounter::Recount() const {
  for (const auto& [directory, listing] : listings_) {
    if (listing.scan != scan_) continue;
    if (!listing.IsFinal() || DirectoryVersion::Of(directory) != listing.version)
      return std::nullopt;
  }
  std::vector<uint64_t> each;
  for (const Found& found : found_) {
    uint64_t& bytes = each.emplace_back(found.table_bytes);
    for (const std::string& path : found.others) {
      struct stat facts = {};
      if (::lstat(path.c_str(), &facts) != 0) return std::nullopt;
      bytes += static_cast<uint64_t>(facts.st_size);
    }
  }
  return each;
}

// Forgets what the last scan has not seen, or everything if a table is not what it was.
void FileCounter::Review() {
  ++reviews_;
  if (std::exchange(reviewed_scan_, scan_) != scan_) {
    const auto is_gone = [this](const auto& entry) { return entry.second.scan != scan_; };
    std::erase_if(listings_, is_gone);
    for (auto& [device, inodes] : devices_) std::erase_if(inodes, is_gone);
  }
  if (std::ranges::all_of(listings_, [this](const auto& entry) {
        return SomeTablesAreUnchanged(entry.first, entry.second);
      }))
    return;
  found_.clear();
  listings_.clear();
  devices_.clear();
}

bool FileCounter::SomeTablesAreUnchanged(const std::string& directory,
                                         const Listing& listing) const {
  constexpr size_t kNamesPerReview = 32;
  const auto device = listing.version ? devices_.find(listing.version->device) : devices_.end();
  if (device == devices_.end()) return true;
  for (size_t i = 0; i < std::min(kNamesPerReview, listing.names.size()); ++i) {
    const Name& name = listing.names[(reviews_ * kNamesPerReview + i) % listing.names.size()];
    struct stat facts = {};
    if (!IsNumberedTable(name.text) || ::lstat((directory + '/' + name.text).c_str(), &facts) != 0)
      continue;
    const auto known = device->second.find(facts.st_ino);
    if (known != device->second.end() && known->second.table_name == name.text &&
        known->second.bytes != static_cast<uint64_t>(facts.st_size))
      return false;
  }
  return true;
}

int FileCounter::ReadNames(const std::string& directory, Listing& listing) {
  DIR* stream = ::opendir(directory.c_str());
  if (stream == nullptr) return errno;
  listing.names.clear();
  while (true) {
    errno = 0;
    const dirent* entry = ::readdir(stream);
    if (entry == nullptr) break;
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") {
      listing.names.push_back({.text = std::string(name),
                               .inode = entry->d_ino,
                               .is_directory = entry->d_type == DT_DIR});
    }
  }
  const int error = errno;
  ::closedir(stream);
  listing.is_sealed = directory.ends_with(".checkpoint") &&
                      std::ranges::any_of(listing.names, [](const Name& name) {
                        return name.text == aof::kCheckpointFile;
                      });
  return error;
}

int FileCounter::AddDirectory(const std::string& directory, Time now, const IsFinished& is_finished,
                              Found& found) {
  const std::optional<DirectoryVersion> version = DirectoryVersion::Of(directory);
  const int version_error = version ? 0 : errno;
  Listing& listing = listings_[directory];
  if (listing.version != version)
    listing = {.names = {}, .version = version, .first_seen = now, .read_at = std::nullopt};
  listing.scan = scan_;
  if (!version) return version_error;
  if (!listing.IsReusable(now)) {
    // Another user may have made a subdirectory that this process cannot read.
    if (const int error = ReadNames(directory, listing); error != 0 && error != EACCES)
      return error;
    listing.read_at = now;
  }
  const auto count_once = [&](Inode& inode, const Name& name) {
    if (std::exchange(inode.scan, scan_) == scan_) return;
    found.bytes += inode.bytes;
    if (inode.table_name.empty()) {
      found.others.push_back(directory + '/' + name.text);
    } else {
      found.table_bytes += inode.bytes;
    }
  };
  std::unordered_map<uint64_t, Inode>& inodes = devices_[version->device];
  for (const Name& name : listing.names) {
    if (const auto known = inodes.find(name.inode);
        known != inodes.end() && known->second.table_name == name.text) {
      count_once(known->second, name);
      continue;
    }
    if (skipped_.contains(name.text)) continue;
    const std::string path = directory + '/' + name.text;
    const bool was_finished = is_finished && is_finished(name.text);
    struct stat facts = {};
    const bool exists = ::lstat(path.c_str(), &facts) == 0;
    if (exists ? S_ISDIR(facts.st_mode) : name.is_directory) {
      if (aof::IsForeignFolder(name.text)) continue;
      // A directory that has vanished may have been renamed, so its files would be missed.
      if (AddDirectory(path, now, nullptr, found) != 0) return EIO;
      continue;
    }
    if (!exists || !S_ISREG(facts.st_mode)) continue;
    Inode& inode = devices_[facts.st_dev][facts.st_ino];
    inode.bytes = static_cast<uint64_t>(facts.st_size);
    // A table is linked only after it has been written.
    const bool is_final =
        IsNumberedTable(name.text) && (was_finished || listing.is_sealed || facts.st_nlink > 1);
    inode.table_name = is_final ? name.text : std::string();
    count_once(inode, name);
  }
  return 0;
}

}  // namespace holdfast
