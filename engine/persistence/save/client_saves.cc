#include "engine/persistence/save/client_saves.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "engine/config/storage_rules.h"
#include "engine/core/core.h"
#include "engine/core/primary_position.h"
#include "engine/persistence/directory/data_directory.h"
#include "engine/persistence/disk/disk_limit.h"
#include "engine/persistence/save/dump_file.h"
#include "engine/persistence/save/rdb_image_writer.h"
#include "engine/persistence/save/save_scheduler.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {
namespace {

// Fails a write that would make a cache delete keys. The store's own files may grow meanwhile, so
// each measurement covers only half of the room that it finds.
class FileBesideStore final : public File {
 public:
  FileBesideStore(File& file, DiskLimit& disk) : file_(file), disk_(disk) {}

  Status WriteAt(uint64_t offset, std::span<const std::string_view> parts) override {
    uint64_t bytes = 0;
    for (const std::string_view part : parts) bytes += part.size();
    if (bytes > granted_bytes_)
      granted_bytes_ =
          std::max(HF_TRY(disk_.CheckRoomBesideStore(bytes, "the RDB file")) / 2, bytes);
    granted_bytes_ -= bytes;
    return file_.WriteAt(offset, parts);
  }
  Result<size_t> ReadAt(uint64_t offset, std::span<char> buffer) override {
    return file_.ReadAt(offset, buffer);
  }
  Status Sync() override { return file_.Sync(); }
  Status Truncate(uint64_t size) override { return file_.Truncate(size); }
  Result<uint64_t> Size() override { return file_.Size(); }

 private:
  File& file_;
  DiskLimit& disk_;
  uint64_t granted_bytes_ = 0;
};

}  // namespace

ClientSaves::ClientSaves(Core& core, const DataDirectory& directory, SaveScheduler& scheduler,
                         RdbImageWriter& images, DumpFile& dump, DiskLimit& disk)
    : core_(core),
      directory_(directory),
      scheduler_(scheduler),
      images_(images),
      dump_(dump),
      disk_(disk),
      last_save_ms_(scheduler.last_save_ms()) {}

bool ClientSaves::WritesDump() const {
  return !core_.in_memory() && config::WritesDump(core_.config());
}

bool ClientSaves::CanSaveOwnFiles() const {
  return directory_.has_tier() || core_.log().active() != nullptr;
}

// The snapshots in a private folder do not survive, so they are no save by themselves.
bool ClientSaves::InvolvesDump() const {
  return WritesDump() || directory_.is_private() || (dump_.is_known() && CanSaveOwnFiles());
}

Status ClientSaves::Request(bool schedule) {
  if (core_.loading()) return MakeError(ErrorCode::kUnavailable, commands::kLoadingText);
  if (stopped_) return MakeError(ErrorCode::kUnavailable, "ERR the store is closing");
  if (!schedule && served_ < requests_)
    return MakeError(ErrorCode::kBusy, "ERR Background save already in progress");
  if (!thread_.joinable()) {
    if (const Status started = StartThread(thread_, [this] { Serve(); }); !started)
      return MakeError(started.error().code, "ERR " + started.error().message);
  }
  ++requests_;
  changed_.NotifyAll();
  return {};
}

Result<std::string> ClientSaves::Start(bool schedule) {
  if (!InvolvesDump()) return scheduler_.StartSave(schedule, SaveOrigin::kClientSave);
  const MutexLock lock(mutex_);
  HF_TRY_STATUS(Request(schedule));
  return served_ + 1 < requests_ ? "Background saving scheduled" : "Background saving started";
}

Status ClientSaves::Save(bool schedule) {
  if (!InvolvesDump()) return scheduler_.Save(SaveOrigin::kClientSave);
  const MutexLock lock(mutex_);
  HF_TRY_STATUS(Request(schedule));
  for (const uint64_t request = requests_; served_ < request;) changed_.Wait(mutex_);
  return outcome_;
}

uint64_t ClientSaves::Changes() const { return core_.statistics().Sum().changes; }

bool ClientSaves::RenewsDumpAtStop() const {
  const config::Config& config = core_.config();
  return dump_.is_known() && WritesDump() && config.Bool("redis-compatible") &&
         !config.SavePoints().empty() && core_.role() == nullptr;
}

// A write that was admitted before the pause may come too late for the first file.
void ClientSaves::RenewDump() {
  for (int attempt = 0; attempt < 2 && dump_.HasKnownFile(); ++attempt) {
    const uint64_t changes = Changes();
    {
      const MutexLock lock(mutex_);
      if (has_written_dump_ && changes_in_dump_ == changes) return;
      renews_ = true;
    }
    core_.Report(LogLevel::kNotice, "Renewing " + core_.config().Path("dbfilename"));
    if (!Save(/*schedule=*/true)) return;
  }
}

void ClientSaves::NoteLoaded() {
  const uint64_t changes = Changes();
  const MutexLock lock(mutex_);
  changes_in_dump_ = changes;
}

void ClientSaves::WarnOfOutdatedDump() {
  if (!dump_.is_known() || !core_.config().Bool("redis-compatible") ||
      !config::PersistsByItself(core_.config()))
    return;
  const uint64_t changes = Changes();
  {
    const MutexLock lock(mutex_);
    if (served_ < requests_ || changes <= changes_in_dump_.value_or(UINT64_MAX)) return;
    if (std::exchange(has_warned_, true)) return;
  }
  core_.Report(
      LogLevel::kWarning,
      fmt::format("{} lacks the newest changes, and 'save' rules do not renew it. Run SAVE "
                  "or BGSAVE before you copy it. This is logged only once",
                  core_.config().Path("dbfilename")));
}

void ClientSaves::Serve() {
  NameThisThread("client-save");
  while (true) {
    uint64_t requests = 0;
    bool is_renewal = false;
    {
      const MutexLock lock(mutex_);
      while (!stopped_ && served_ == requests_) changed_.Wait(mutex_);
      if (served_ == requests_) return;
      requests = requests_;
      is_renewal = std::exchange(renews_, false);
    }
    const uint64_t changes = Changes();
    Status outcome = SaveOnce(is_renewal);
    if (!outcome) {
      std::string& message = outcome.error().message;
      core_.Report(LogLevel::kWarning, fmt::format("The save failed, so {} is not current: {}",
                                                   core_.config().Path("dbfilename"), message));
      if (!message.starts_with("ERR ")) message.insert(0, "ERR ");
    }
    const MutexLock lock(mutex_);
    HF_CHECK(served_ < requests);
    if (outcome) {
      last_save_ms_ = core_.clock().NowMs();
      changes_in_dump_ = changes;
      has_written_dump_ = true;
    }
    outcome_ = std::move(outcome);
    served_ = requests;
    changed_.NotifyAll();
  }
}

// A start prefers the store's own files to an RDB file that it knows, so they are saved before the
// new file takes its place.
Status ClientSaves::SaveOnce(bool is_renewal) {
  HF_TRY_STATUS(directory_.CheckOwnership());
  bool saved = false;
  const auto save = [&] {
    saved = true;
    return scheduler_.SaveAfterOthers(is_renewal ? SaveOrigin::kShutdown : SaveOrigin::kClientSave);
  };
  if (!WritesDump()) {
    if (directory_.is_private() && !config::PersistsByItself(core_.config())) {
      return MakeError(ErrorCode::kUnsupported,
                       "this store has nowhere to save to: set save-writes-rdb and dbfilename");
    }
    HF_TRY_STATUS(save());
    return dump_.Retire();
  }
  return dump_.Replace([&](File& file) -> Status {
    bool is_incomplete = false;
    RdbImageRequest request;
    request.take_snapshot = save;
    request.at_cut = [&] {
      is_incomplete = core_.position().Get().position.incomplete;
      return std::vector<std::pair<std::string, std::string>>();
    };
    // At a stop, the file may be all that is left of a cache in a private folder.
    FileBesideStore checked(file, disk_);
    const bool is_last_copy = directory_.is_private() && core_.clients().HoldsWrites();
    HF_TRY_STATUS(images_.WriteTo(is_last_copy ? file : checked, request));
    if (is_incomplete)
      return MakeError(ErrorCode::kUnavailable, "a full synchronization is replacing the data");
    return !saved && CanSaveOwnFiles() ? save() : Status();
  });
}

void ClientSaves::Stop() {
  std::thread thread;
  {
    const MutexLock lock(mutex_);
    stopped_ = true;
    thread = std::move(thread_);
  }
  changed_.NotifyAll();
  if (thread.joinable()) thread.join();
}

UnixMs ClientSaves::LastSaveMs() const {
  const UnixMs snapshot_ms = InvolvesDump() ? 0 : scheduler_.last_save_ms();
  const MutexLock lock(mutex_);
  return std::max(last_save_ms_, snapshot_ms);
}

void ClientSaves::FillFigures(commands::LogFigures& figures) const {
  const bool involves_dump = InvolvesDump();
  const MutexLock lock(mutex_);
  figures.save_scheduled |= served_ < requests_;
  figures.dump_failed = involves_dump && !outcome_;
}

}  // namespace holdfast
