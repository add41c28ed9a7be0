#include "aof/check/data_sink.h"

#include <fmt/core.h>

#include "aof/check/check_report.h"
#include "aof/check/time_text.h"
#include "holdfast/check.h"

namespace holdfast::aof {
namespace {

constexpr std::string_view kIncompleteFinding =
    "the data is incomplete, because a full synchronization with a primary was being loaded";

}  // namespace

void PrintRemark(CheckConsole& console, const CheckOptions& options, std::string_view line) {
  if (options.json) return console.PrintError(line);
  console.Print(line);
}

DataSink::DataSink(FileSystem& fs, const CheckOptions& options, CheckConsole& console,
                   const CheckTools& tools)
    : fs_(fs),
      options_(options),
      console_(console),
      tools_(tools),
      rdb_export_(options.export_rdb ? tools.store.rdb_export : nullptr),
      sync_tracker_(tools.store.sync_tracker) {
  HF_CHECK(options.export_rdb == (rdb_export_ != nullptr));
}

Status DataSink::Begin() {
  statistics_ = {};
  checkpoint_is_incomplete_ = has_commands_ = false;
  if (sync_tracker_ != nullptr) HF_TRY_STATUS(sync_tracker_->StartFrom(""));
  if (rdb_export_ != nullptr)
    return rdb_export_->Begin(options_.export_path, options_.valkey_format);
  if (options_.exports()) restore_.emplace(options_, console_, tools_);
  return {};
}

Result<RowStatistics> DataSink::EndOfCheckpoint(const std::string& path) {
  HF_CHECK(!path.empty());
  const std::string readable = tools_.workspace != nullptr ? tools_.workspace->Resolve(path) : path;
  if (restore_) restore_->StartFrom(readable);
  if (rdb_export_ != nullptr) rdb_export_->StartFrom(readable);
  if (sync_tracker_ != nullptr) HF_TRY_STATUS(sync_tracker_->StartFrom(readable));
  checkpoint_is_incomplete_ = IsIncomplete();
  return std::exchange(statistics_, {});
}

void DataSink::SetLog(const LogLocation& location, const LogReader& reader) {
  if (restore_) restore_->SetLog(location, reader);
}

Status DataSink::Add(const LogBatch& batch, const std::string& file) {
  has_commands_ = true;
  if (sync_tracker_ != nullptr) sync_tracker_->Observe(batch);
  if (restore_) return restore_->Add(batch, file);
  if (rdb_export_ == nullptr || checkpoint_is_incomplete_) return {};
  return rdb_export_->Add(batch, file);
}

bool DataSink::IsIncomplete() const {
  return sync_tracker_ != nullptr && sync_tracker_->incomplete();
}

Status DataSink::EndOfSource() {
  if (options_.exports() && IsIncomplete()) {
    return MakeError(
        ErrorCode::kUnsupported,
        fmt::format("nothing was exported: {}; let the server complete the load, or "
                    "choose an earlier time with --truncate-to-timestamp; if the data "
                    "directory has a file full-sync.rdb, you can also export that file",
                    kIncompleteFinding));
  }
  Status written;
  if (restore_) {
    written = restore_->EndOfSource();
  } else if (rdb_export_ != nullptr) {
    if (checkpoint_is_incomplete_) {
      return MakeError(ErrorCode::kUnsupported,
                       "nothing was exported: the checkpoint was taken during a full "
                       "synchronization with a primary; use --export instead of --export-rdb");
    }
    console_.BeginStep("Writing the RDB file");
    written = rdb_export_->EndOfSource(console_.ProgressCallback());
  }
  // Without a replay, an RDB file is written from the server's own checkpoint.
  has_failed_by_itself_ = !written && (restore_ || has_commands_);
  return written;
}

Status DataSink::Finish(bool damaged) {
  if (!options_.exports()) {
    if (!damaged && IsIncomplete())
      console_.PrintError(fmt::format("warning: {}", kIncompleteFinding));
    return {};
  }
  HF_CHECK(restore_.has_value() != (rdb_export_ != nullptr));
  if (damaged) {
    if (!options_.json) console_.Print("nothing was exported");
    return {};
  }
  HF_CHECK(!IsIncomplete());
  if (const auto until_ms = options_.until_ms(); until_ms && options_.restores())
    PrintRemark(console_, options_, "the requested time is " + ExactTimeText(*until_ms));
  if (options_.at && (options_.export_directory || options_.export_rdb)) {
    PrintRemark(console_, options_,
                "a server does not load the keys that have expired since then; to get them back, "
                "export them with --match '*' --keep-expired");
  }
  if (restore_) {
    PrintRemark(console_, options_, HF_TRY(restore_->Finish()));
    return {};
  }
  if (HF_TRY(rdb_export_->Finish())) {
    PrintRemark(
        console_, options_,
        options_.valkey_format
            ? "hash fields have expiration times, so the file has Valkey's RDB version 80: Redis "
              "and Valkey before version 9 will refuse it (see --rdb-format)"
            : "hash fields have expiration times, so the file has Redis's RDB version 12: Redis "
              "7.0 and 7.2 and Valkey will refuse it (see --rdb-format)");
  }
  if (!options_.json) console_.Print("exported to " + Printable(options_.export_path));
  return {};
}

}  // namespace holdfast::aof
