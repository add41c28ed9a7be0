#include "memtable/json/evaluator.h"

#include <algorithm>
#include <utility>

#include "holdfast/check.h"
#include "memtable/json/query_walk.h"

namespace holdfast::memtable::json {

Status Evaluate(const Path& path, Reader& reader, Matches& matches,
                const EvaluationOptions& options) {
  const PathSyntax& syntax = path.syntax();
  HF_CHECK(syntax.query != kNoTerm);
  const uint32_t first = syntax.terms[syntax.query].first;
  uint32_t end = kNoTerm;
  if (options.segments < path.segments()) {
    end = first;
    for (size_t i = 0; i < options.segments; ++i) end = syntax.terms[end].next;
  }
  uint64_t own_steps = kStepsForAnyDocument;
  uint64_t& spare = options.spare_steps != nullptr ? *options.spare_steps : own_steps;
  Evaluation evaluation = {
      syntax, reader, options,
      options.limited ? StepBudget::ForDocument(reader.size(), spare) : StepBudget::Unlimited()};
  matches.Clear();
  for (QueryWalk walk(evaluation, first, end, {}, {}); walk.Next();) {
    // The ancestors count too, because a match may bring a whole chain of them.
    if (options.limited &&
        (matches.size() == options.most_matches || matches.nodes() / 2 > options.most_matches))
      return TooManyMatches(options);
    HF_DCHECK(walk.position().rank + walk.record().descendants < reader.size());
    walk.AddTo(matches);
    if (options.first_only) break;
  }
  spare = std::min(spare, evaluation.budget.left());
  if (evaluation.error) return std::unexpected(std::move(*evaluation.error));
  return {};
}

}  // namespace holdfast::memtable::json
