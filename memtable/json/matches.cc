#include "memtable/json/matches.h"

#include "holdfast/check.h"
#include "memtable/json/path.h"

namespace holdfast::memtable::json {

Status Matches::AppendPlainPath(Reader& reader, const Node& node, std::string& path) const {
  InlineVector<const Node*, 16> steps;
  for (const Node* step = &node; ParentOf(*step) != nullptr; step = ParentOf(*step))
    steps.push_back(step);
  path += '$';
  HF_DCHECK(steps.size() == node.depth);
  for (Record record; !steps.empty(); steps.pop_back()) {
    const Node& step = *steps.back();
    if (ParentOf(step)->kind == Kind::kArray) {
      AppendIndexStep(path, step.index);
    } else {
      if (!reader.Read(step.position, record)) return DamagedDocument();
      AppendNameStep(path, record.name);
    }
  }
  return {};
}

}  // namespace holdfast::memtable::json
