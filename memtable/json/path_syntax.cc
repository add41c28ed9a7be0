#include "memtable/json/path_syntax.h"

#include <bit>

#include "holdfast/check.h"

namespace holdfast::memtable::json {

uint32_t PathSyntax::AddLiteral(const Record& literal) {
  HF_DCHECK(literal.kind != Kind::kString && !literal.IsContainer());
  Term term = {.op = Op::kLiteral, .kind = literal.kind, .bits = literal.integer};
  if (literal.kind == Kind::kBoolean) term.bits = literal.boolean ? 1 : 0;
  if (literal.kind == Kind::kDouble) term.bits = std::bit_cast<int64_t>(literal.number);
  return Add(term);
}

Record PathSyntax::LiteralOf(const Term& term) const {
  HF_DCHECK(term.op == Op::kLiteral);
  return {.kind = term.kind,
          .boolean = term.bits != 0,
          .string = TextOf(term),
          .integer = term.bits,
          .number = std::bit_cast<double>(term.bits)};
}

}  // namespace holdfast::memtable::json
