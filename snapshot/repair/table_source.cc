#include "snapshot/repair/table_source.h"

#include <utility>

#include "holdfast/check.h"
#include "snapshot/sstable/table_switch.h"

namespace holdfast::snapshot {

Result<TableSource> FindTableSource(const TableSwitch& files, const TableFacts& table,
                                    bool checks_disk, std::optional<uint64_t> data_end) {
  const std::string path = files.PathOf(table.name);
  TableSource best;
  best.bytes = TableBytes::Open(files.disk(), path);
  best.survey = SurveyTable(*best.bytes, table, data_end);
  HF_TRY_STATUS(best.bytes->failure());
  best.damage = best.survey.damage;
  const auto consider = [&](std::unique_ptr<TableBytes> bytes) {
    if (bytes == nullptr) return;
    TableSurvey survey = SurveyTable(*bytes, table, data_end);
    if (!bytes->failure()) return;
    if (best.damage.empty()) best.damage = survey.damage;
    if (best.survey.damage.empty() ||
        (!survey.damage.empty() && survey.IntactBytes() <= best.survey.IntactBytes()))
      return;
    best.bytes = std::move(bytes);
    best.survey = std::move(survey);
  };
  // A read error has come from the disk already.
  if (best.damage.empty() ? checks_disk : !best.bytes->has_bad_sectors())
    consider(TableBytes::OpenDirect(path));
  if (TableBytes::File file = files.OpenFileOf(table.name); file && !best.survey.damage.empty())
    consider(std::make_unique<TableBytes>(std::move(file), table.bytes));
  HF_CHECK(!best.damage.empty() || best.survey.damage.empty());
  return best;
}

}  // namespace holdfast::snapshot
