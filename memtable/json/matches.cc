#include "memtable/json/matches.h"

#include "holdfast/check.h"
#include "memtable/json/path.h"

namespace holdfast::memtable::json {

Result<std::string> Matches::PlainPath(Reader& reader, const Node& node, bool has_changed) const {
  InlineVector<const Node*, 16> steps;
  for (const Node* step = &node; ParentOf(*step) != nullptr; step = ParentOf(*step))
    steps.push_back(step);
  std::string path = "$";
  HF_DCHECK(steps.size() == node.depth);
  for (Record record; !steps.empty(); steps.pop_back()) {
    const Node& step = *steps.back();
    if (ParentOf(step)->kind == Kind::kArray) {
      AppendIndexStep(path, step.index);
    } else {
      if (!has_changed) reader.Rewind(step.position);
      if (!reader.Read(step.position.rank, record)) return DamagedDocument();
      AppendNameStep(path, record.name);
    }
  }
  return path;
}

}  // namespace holdfast::memtable::json
