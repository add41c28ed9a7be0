#include "aof/write/borrowing_files.h"

#include <cstdint>
#include <functional>
#include <utility>

#include "aof/write/reserve_file.h"

namespace holdfast::aof {
namespace {

template <typename Call>
auto CallWithBorrowedRoom(ReserveFile& reserve, uint64_t bytes, const Call& call) {
  decltype(call()) result;
  const auto run = [&] { result = call(); };
  reserve.WriteWithRoom(bytes, ReserveFile::Share::kMetadata, std::cref(run));
  return result;
}

}  // namespace

Result<std::unique_ptr<File>> BorrowingFiles::Open(const std::string& path, OpenMode mode) {
  if (!mode.write) return files_.Open(path, mode);
  auto file = HF_TRY(CallWithBorrowedRoom(reserve_, 0, [&] { return files_.Open(path, mode); }));
  const auto around = [&reserve = reserve_](uint64_t bytes, const auto& write) {
    return CallWithBorrowedRoom(reserve, bytes, write);
  };
  return std::make_unique<FileWithWritePolicy<decltype(around)>>(std::move(file), around);
}

Status BorrowingFiles::Rename(const std::string& from, const std::string& to) {
  return CallWithBorrowedRoom(reserve_, 0, [&] { return files_.Rename(from, to); });
}

}  // namespace holdfast::aof
