#include "engine/commands/stream/trim_arguments.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <span>
#include <utility>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/stream/options.h"
#include "engine/config/config.h"
#include "holdfast/check.h"
#include "holdfast/number.h"

namespace holdfast::commands {

using memtable::StreamId;

namespace {

class TrimParser {
 public:
  TrimParser(const ArgumentReader& reader, bool adds) : reader_(reader), adds_(adds) {}

  std::optional<TrimArguments> Parse() {
    constexpr size_t kFirstOption = 2;
    for (at_ = kFirstOption; at_ < reader_.args().size(); ++at_) {
      const std::string_view option = reader_.args()[at_];
      const bool has_value = at_ + 1 < reader_.args().size();
      if (adds_ && UntilNul(option) == "*") break;
      if (has_value && (IsToken(option, "maxlen") || IsToken(option, "minid"))) {
        if (!ParseThreshold(IsToken(option, "maxlen"))) return std::nullopt;
      } else if (has_value && IsToken(option, "limit")) {
        if (!ParseLimit()) return std::nullopt;
      } else if (adds_ && IsToken(option, "nomkstream")) {
        parsed_.only_existing = true;
      } else if (const auto references = ReferencesOption(option);
                 references && !parsed_.has_references) {
        parsed_.references = *references;
        parsed_.has_references = true;
      } else if (const size_t values = ValuesOfProducerOption(option); values > 0) {
        if (!reader_.replaying()) return Refuse(kNoIdempotence);
        parsed_.idempotent = true;
        at_ += values;
      } else if (adds_) {
        parsed_.given_id = ParseId(option, IdForm::kOfEntry);
        if (parsed_.given_id) break;
        ReplyInvalidId(reader_);
        return std::nullopt;
      } else {
        return Refuse(errors::kSyntax);
      }
    }
    parsed_.id = at_;
    return SettleLimit();
  }

 private:
  std::nullopt_t Refuse(std::string_view error) {
    reader_.Refuse(error);
    return std::nullopt;
  }

  // Returns 0 unless the option is IDMP or IDMPAUTO, and its values follow.
  size_t ValuesOfProducerOption(std::string_view option) const {
    const size_t values = IsToken(option, "idmp") ? 2 : IsToken(option, "idmpauto") ? 1 : 0;
    return adds_ && at_ + values < reader_.args().size() ? values : 0;
  }

  bool ParseThreshold(bool by_length) {
    if (parsed_.trims) {
      Refuse("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
      return false;
    }
    const std::string_view next = UntilNul(reader_.args()[at_ + 1]);
    const bool has_operator = at_ + 2 < reader_.args().size() && (next == "~" || next == "=");
    parsed_.trim.whole_blocks = has_operator && next == "~";
    at_ += has_operator ? 2 : 1;
    parsed_.threshold = at_;
    parsed_.trims = true;
    if (!by_length) {
      const auto id = IdArgument(reader_, at_);
      parsed_.trim.min_id = id.value_or(StreamId());
      return id.has_value();
    }
    const auto length = reader_.Integer(at_);
    if (!length) return false;
    if (*length < 0) {
      Refuse("ERR The MAXLEN argument must be >= 0.");
      return false;
    }
    parsed_.trim.max_length = static_cast<uint64_t>(*length);
    return true;
  }

  bool ParseLimit() {
    parsed_.limits.push_back(at_);
    const auto limit = reader_.Integer(++at_);
    if (!limit) return false;
    if (*limit < 0) {
      Refuse("ERR The LIMIT argument must be >= 0.");
      return false;
    }
    limit_ = *limit;
    return true;
  }

  std::optional<TrimArguments> SettleLimit() {
    if (limit_.value_or(0) != 0 && !parsed_.trims)
      return Refuse(
          "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    if (!adds_ && !parsed_.trims)
      return Refuse("ERR syntax error, XTRIM must be called with a trimming strategy");
    // A log of Redis's has the limit that was given beside what resulted.
    if (reader_.replaying()) return parsed_;
    if (limit_ && !parsed_.trim.whole_blocks)
      return Refuse("ERR syntax error, LIMIT cannot be used without the special ~ option");
    if (parsed_.trim.whole_blocks)
      parsed_.trim.limit = static_cast<uint64_t>(limit_.value_or(UsualLimit()));
    return parsed_;
  }

  // A hundred nodes.
  int64_t UsualLimit() const {
    constexpr int64_t kUnlimitedNodes = 10'000;
    constexpr int64_t kMost = 1'000'000;
    const int64_t entries = reader_.config().Integer("stream-node-max-entries");
    return entries <= 0 ? kUnlimitedNodes : std::min(entries, kMost / 100) * 100;
  }

  const ArgumentReader reader_;
  const bool adds_;
  size_t at_ = 0;
  std::optional<int64_t> limit_;
  TrimArguments parsed_;
};

// The command, but for one argument.
void LogWithId(const CommandContext& ctx, size_t at, std::string_view id) {
  constexpr size_t kFew = 16;
  const auto log = [&](std::span<std::string_view> command) {
    std::ranges::copy(ctx.args, command.begin());
    command[at] = id;
    ctx.LogEffect(command);
  };
  std::array<std::string_view, kFew> few;
  if (ctx.args.size() <= kFew) return log(std::span(few).first(ctx.args.size()));
  std::vector<std::string_view> many(ctx.args.size());
  log(many);
}

}  // namespace

std::optional<TrimArguments> ParseTrimArguments(const ArgumentReader& reader, bool adds) {
  constexpr size_t kFirst = 2;
  if (!adds || reader.args()[kFirst] != "*") return TrimParser(reader, adds).Parse();
  std::optional<TrimArguments> parsed(std::in_place);  // as most streams grow
  parsed->id = kFirst;
  return parsed;
}

void LogPlainAdd(const CommandContext& ctx, const TrimArguments& parsed, std::string_view id) {
  if (ctx.access.log() == nullptr) return;
  std::vector<std::string_view> command = {"XADD", ctx.args[1], id};
  const auto fields = ctx.args.subspan(parsed.id + 1);
  command.insert(command.end(), fields.begin(), fields.end());
  ctx.LogEffect(command);
}

void LogWithResult(CommandContext& ctx, const TrimArguments& parsed,
                   const memtable::StreamHead& head, const memtable::CollectionView& stream,
                   std::string_view id) {
  if (ctx.access.log() == nullptr) return;
  HF_DCHECK(!parsed.RegardsGroups());
  if (parsed.HasNewOptions()) {
    if (!id.empty()) LogPlainAdd(ctx, parsed, id);
    if (parsed.trims)
      ctx.LogEffect(
          {"XTRIM", ctx.args[1], "MAXLEN", IntegerText(static_cast<int64_t>(head.length)).view()});
    return;
  }
  const bool roughly = parsed.trims && parsed.trim.whole_blocks;
  if (!roughly) return id.empty() ? ctx.LogEffect(ctx.args) : LogWithId(ctx, parsed.id, id);
  std::vector<std::string_view> command(ctx.args.begin(), ctx.args.end());
  if (!id.empty()) command[parsed.id] = id;
  const IntegerText length(static_cast<int64_t>(head.length));
  const auto first_id = LogsFirstEntry(parsed) ? memtable::FirstEntryId(stream) : std::nullopt;
  const memtable::StreamIdText first(first_id.value_or(memtable::kLastStreamId));
  command[parsed.threshold - 1] = "=";
  command[parsed.threshold] = parsed.trim.max_length ? length.view() : first.view();
  // LIMIT belongs to "~".
  for (const size_t at : std::views::reverse(parsed.limits)) {
    const auto limit = command.begin() + static_cast<ptrdiff_t>(at);
    command.erase(limit, limit + 2);
  }
  ctx.LogEffect(command);
}

}  // namespace holdfast::commands
