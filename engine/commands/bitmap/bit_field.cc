// BITFIELD: integers of 1 to 64 bits anywhere in a string. All arguments are read before the first
// step runs.
#include <algorithm>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/bitmap/bit_string.h"
#include "engine/commands/bitmap/handlers.h"
#include "engine/commands/string/access.h"
#include "holdfast/bytes.h"
#include "holdfast/number.h"

namespace holdfast::commands {

using memtable::Entry;

namespace {

enum class Action : uint8_t { kGet, kSet, kIncrement };
// What becomes of a number that a field has no room for.
enum class Overflow : uint8_t { kWrap, kSaturate, kFail };

// Its numbers fit int64_t: unsigned ones have up to 63 bits.
struct FieldType {
  bool is_signed = false;
  int bits = 0;

  int64_t Largest() const { return INT64_MAX >> ((is_signed ? 64 : 63) - bits); }
  int64_t Smallest() const { return is_signed ? -Largest() - 1 : 0; }
  // What the field holds once it has the lowest bits of `value`.
  int64_t Wrapped(uint64_t value) const {
    const int above = 64 - bits;
    return is_signed ? static_cast<int64_t>(value << above) >> above
                     : static_cast<int64_t>(value << above >> above);
  }
};

struct FieldStep {
  Action action = Action::kGet;
  FieldType type;
  Overflow overflow = Overflow::kWrap;
  uint64_t offset = 0;
  int64_t operand = 0;  // of SET and INCRBY
};

std::optional<FieldType> ParseType(std::string_view text) {
  text = UntilNul(text);
  if (!text.starts_with('i') && !text.starts_with('u')) return std::nullopt;
  const bool is_signed = text[0] == 'i';
  const auto bits = ParseInteger(text.substr(1));
  if (!bits || *bits < 1 || *bits > (is_signed ? 64 : 63)) return std::nullopt;
  return FieldType{is_signed, static_cast<int>(*bits)};
}

std::optional<Overflow> ParseOverflow(std::string_view text) {
  if (IsToken(text, "wrap")) return Overflow::kWrap;
  if (IsToken(text, "sat")) return Overflow::kSaturate;
  if (IsToken(text, "fail")) return Overflow::kFail;
  return std::nullopt;
}

// The subcommand at args[index], if as many arguments follow as it takes.
std::optional<Action> ActionAt(std::span<const std::string_view> args, size_t index) {
  const size_t follow = args.size() - index - 1;
  if (follow >= 2 && IsToken(args[index], "get")) return Action::kGet;
  if (follow >= 3 && IsToken(args[index], "set")) return Action::kSet;
  if (follow >= 3 && IsToken(args[index], "incrby")) return Action::kIncrement;
  return std::nullopt;
}

bool IsOverflowAt(std::span<const std::string_view> args, size_t index) {
  return index + 1 < args.size() && IsToken(args[index], "overflow");
}

constexpr size_t ArgumentCountOf(Action action) { return action == Action::kGet ? 2 : 3; }

// nullopt after answering the error.
std::optional<FieldStep> ParseStep(const ArgumentReader& arguments, size_t index, Action action,
                                   Overflow overflow) {
  const auto type = ParseType(arguments.args()[index + 1]);
  if (!type) {
    return arguments.Refuse(
        "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but "
        "i64 is.");
  }
  const auto offset = BitOffsetArgument(arguments, index + 2, type->bits);
  if (!offset) return std::nullopt;
  FieldStep step{.action = action, .type = *type, .overflow = overflow, .offset = *offset};
  if (action == Action::kGet) return step;
  const auto operand = arguments.Integer(index + 3);
  if (!operand) return std::nullopt;
  step.operand = *operand;
  return step;
}

std::optional<std::vector<FieldStep>> ParseSteps(const ArgumentReader& arguments) {
  const std::span<const std::string_view> args = arguments.args();
  std::vector<FieldStep> steps;
  Overflow overflow = Overflow::kWrap;
  for (size_t i = 2; i < args.size(); ++i) {
    if (IsOverflowAt(args, i)) {
      const auto chosen = ParseOverflow(args[++i]);
      if (!chosen) return arguments.Refuse("ERR Invalid OVERFLOW type specified");
      overflow = *chosen;
      continue;
    }
    const auto action = ActionAt(args, i);
    if (!action) return arguments.Refuse(errors::kSyntax);
    const auto step = ParseStep(arguments, i, *action, overflow);
    if (!step) return std::nullopt;
    steps.push_back(*step);
    i += ArgumentCountOf(*action);
  }
  return steps;
}

enum class Fit : uint8_t { kFits, kTooSmall, kTooLarge };

Fit FitOf(FieldType type, int64_t value) {
  if (value > type.Largest()) return Fit::kTooLarge;
  return value < type.Smallest() ? Fit::kTooSmall : Fit::kFits;
}

Fit FitOfSum(const FieldStep& step, int64_t before) {
  const auto sum = CheckedAdd(before, step.operand);
  if (sum) return FitOf(step.type, *sum);
  return step.operand > 0 ? Fit::kTooLarge : Fit::kTooSmall;
}

// SET takes a negative number for an unsigned field as the large one with the same bits. And as
// Redis computes how far it is from a number to the largest in 64 bits, the very smallest numbers
// are too large for a narrower signed field: with SAT it becomes its largest.
Fit FitOfSet(const FieldStep& step) {
  const Fit fit = FitOf(step.type, step.operand);
  if (fit != Fit::kTooSmall) return fit;
  const bool far = step.operand < step.type.Largest() - INT64_MAX;
  return !step.type.is_signed || far ? Fit::kTooLarge : Fit::kTooSmall;
}

// What the field gets; nothing: it stays as it is.
std::optional<int64_t> ResultOf(const FieldStep& step, int64_t before) {
  const bool adds = step.action == Action::kIncrement;
  const Fit fit = adds ? FitOfSum(step, before) : FitOfSet(step);
  if (fit != Fit::kFits && step.overflow == Overflow::kFail) return std::nullopt;
  if (fit != Fit::kFits && step.overflow == Overflow::kSaturate)
    return fit == Fit::kTooLarge ? step.type.Largest() : step.type.Smallest();
  return step.type.Wrapped(static_cast<uint64_t>(step.operand) +
                           (adds ? static_cast<uint64_t>(before) : 0));
}

enum class Effect : uint8_t { kNone, kWroteTheSame, kChanged };

Effect RunStep(CommandContext& ctx, const FieldStep& step, BitString& string) {
  const int64_t before = step.type.Wrapped(string.Read(step.offset, step.type.bits));
  if (step.action == Action::kGet) {
    ctx.reply.Integer(before);
    return Effect::kNone;
  }
  const auto result = ResultOf(step, before);
  if (!result) {
    ctx.reply.Null();
    return Effect::kNone;
  }
  string.Write(step.offset, step.type.bits, static_cast<uint64_t>(*result));
  ctx.reply.Integer(step.action == Action::kIncrement ? *result : before);
  return *result == before ? Effect::kWroteTheSame : Effect::kChanged;
}

uint64_t LastBit(const FieldStep& step) {
  return step.offset + static_cast<uint64_t>(step.type.bits) - 1;
}

// The string grows as far as any step writes, even if that one fails then. Whether it has grown or
// not, it is no event if all fail.
void RunSteps(CommandContext& ctx, std::span<const FieldStep> steps, bool writes) {
  Entry* entry = writes ? ctx.access.ForWrite(ctx.keys[0]) : ctx.access.Read(ctx.keys[0]);
  if (!IsStringOrAbsent(ctx, entry)) return;
  BitString string(ctx, entry);
  std::optional<uint64_t> last_written;
  for (const FieldStep& step : steps) {
    if (step.action != Action::kGet)
      last_written = std::max(last_written.value_or(0), LastBit(step));
  }
  if (last_written && !string.GrowTo(*last_written)) return;
  const Effect least = string.changed() ? Effect::kWroteTheSame : Effect::kChanged;
  Effect most = Effect::kNone;
  ctx.reply.Array(steps.size());
  for (const FieldStep& step : steps) most = std::max(most, RunStep(ctx, step, string));
  if (most >= least) ctx.Notify(EventClass::kString, "setbit", ctx.keys[0]);
}

bool Writes(std::span<const FieldStep> steps) {
  return std::ranges::any_of(steps,
                             [](const FieldStep& step) { return step.action != Action::kGet; });
}

}  // namespace

void PlanBitField(PlanContext& plan) {
  const auto steps = ParseSteps(plan);
  if (!steps) return;
  for (const FieldStep& step : *steps)
    WantBits(plan, step.offset, step.type.bits, step.action != Action::kGet);
}

void BitField(CommandContext& ctx) {
  const auto steps = ParseSteps(ctx);
  if (steps) RunSteps(ctx, *steps, Writes(*steps));
}

void BitFieldRo(CommandContext& ctx) {
  const auto steps = ParseSteps(ctx);
  if (!steps) return;
  if (Writes(*steps)) return ctx.reply.Error("ERR BITFIELD_RO only supports the GET subcommand");
  RunSteps(ctx, *steps, false);
}

// What Redis cannot read it takes for a write.
uint16_t KeyUseOfBitField(std::span<const std::string_view> args) {
  for (size_t i = 2; i < args.size(); ++i) {
    if (IsOverflowAt(args, i)) {
      ++i;
    } else if (ActionAt(args, i) == Action::kGet) {
      i += ArgumentCountOf(Action::kGet);
    } else {
      return kKeyRW | kKeyAccess | kKeyUpdate;
    }
  }
  return kKeyRO | kKeyAccess;
}

}  // namespace holdfast::commands
