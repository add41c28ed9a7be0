#include "snapshot/rocks/row_table.h"

#include <utility>

#include "snapshot/rocks/rocks_database.h"

namespace holdfast::snapshot {

rocksdb::Options OptionsForRows(rocksdb::Options options) { return options; }

RowTableWriter::RowTableWriter(TierDatabase& database, std::string path)
    : path_(std::move(path)),
      file_(rocksdb::EnvOptions(database.options), OptionsForRows(database.landing),
            database.family(kRows), false) {}

Status RowTableWriter::Checked(const rocksdb::Status& status) const {
  return status.ok() ? Status() : FromRocks(status, "writing " + path_);
}

Status RowTableWriter::Open() { return Checked(file_.Open(path_)); }

Status RowTableWriter::Put(std::string_view place, std::string_view row) {
  return Checked(file_.Put(ToSlice(place), ToSlice(row)));
}

Status RowTableWriter::Erase(std::string_view place) {
  return Checked(file_.Delete(ToSlice(place)));
}

Status RowTableWriter::Finish() { return Checked(file_.Finish()); }

}  // namespace holdfast::snapshot
