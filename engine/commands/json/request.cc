#include "engine/commands/json/request.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>

#include "engine/config/config.h"
#include "engine/config/memory_rules.h"
#include "holdfast/check.h"
#include "holdfast/text.h"
#include "memtable/json/rebuilder.h"
#include "memtable/json/text_parser.h"
#include "memtable/json/utf8.h"

namespace holdfast::commands::documents {
namespace {

constexpr std::string_view kNeedsResp3 = "ERR FORMAT argument is not supported on RESP2";
constexpr std::string_view kWrongReplyFormat = "ERR wrong reply format";

Result<Precision> ParsePrecision(std::string_view text) {
  for (const Precision precision :
       {Precision::kFp16, Precision::kBf16, Precision::kFp32, Precision::kFp64}) {
    if (EqualIgnoringCase(text, json::NameOfPrecision(precision))) return precision;
  }
  return Refuse("ERR invalid FPHA type");
}

Status CheckValueFormat(std::string_view text) {
  if (text == "JSON" || text == "STRING") return {};
  return Refuse(text == "BSON" ? "ERR FORMAT BSON is not supported" : "ERR wrong format");
}

// `plain` is the one of STRING and STRINGS that the command accepts.
Result<ReplyFormat> ParseReplyFormat(std::string_view text, ReplyFormat plain) {
  if (text == "EXPAND") return ReplyFormat::kExpand;
  if (text == "EXPAND1") return ReplyFormat::kExpand1;
  if (text == (plain == ReplyFormat::kString ? "STRING" : "STRINGS")) return plain;
  return Refuse(kWrongReplyFormat);
}

std::string_view* LayoutOption(std::string_view word, GetOptions& options) {
  if (EqualIgnoringCase(word, "indent")) return &options.indent;
  if (EqualIgnoringCase(word, "newline")) return &options.newline;
  return EqualIgnoringCase(word, "space") ? &options.space : nullptr;
}

}  // namespace

std::unexpected<Error> Refuse(std::string_view reply) {
  return MakeError(ErrorCode::kInvalidArgument, std::string(reply));
}

std::unexpected<Error> NoPathOr(std::string_view phrase) {
  return Refuse(fmt::format("{} or {}", kNoPath, phrase));
}

std::unexpected<Error> ExpectedType(std::string_view type) {
  return Refuse(fmt::format("WRONGTYPE wrong type of path value - expected {}", type));
}

std::unexpected<Error> WrongArity(std::string_view command) {
  return Refuse(fmt::format("ERR wrong number of arguments for '{}' command", command));
}

Limits Limits::Of(const ArgumentReader& arguments) {
  constexpr uint64_t kLeastMemoryBytes = uint64_t{16} << 20;
  const config::Config& config = arguments.config();
  if (arguments.replaying()) return {.replaying = true};
  const auto memory =
      config::HasDerivedLimit(config) ? 0 : static_cast<uint64_t>(config.Integer("maxmemory"));
  return {.most_bytes = static_cast<uint64_t>(config.Integer("proto-max-bulk-len")),
          .most_memory_bytes = memory == 0 ? UINT64_MAX : std::max(memory, kLeastMemoryBytes)};
}

Limits Limits::Of(CommandContext& ctx) {
  Limits limits = Of(ArgumentReader(ctx));
  if (!limits.replaying) {
    limits.most_memory_bytes =
        std::min(limits.most_memory_bytes, ctx.access.keyspace().requests().limit());
  }
  limits.patterns = ctx.services.json_patterns.get();
  return limits;
}

Status Limits::CheckChanges(uint64_t bytes) const {
  if (bytes > most_bytes)
    return Refuse("ERR the changes to the JSON document exceed proto-max-bulk-len");
  if (bytes <= most_memory_bytes) return {};
  return Refuse("OOM the changes to the JSON document exceed maxmemory; select fewer values");
}

Status PathArgument::Find(Reader& reader, Allowance& allowance, Matches& matches,
                          bool first_only) const {
  if (!status_) return status_;
  HF_TRY_STATUS(json::Evaluate(path_, reader, matches,
                               {.first_only = first_only,
                                .limited = limited_,
                                .spare_steps = &allowance.spare_steps,
                                .patterns = patterns_}));
  if (limited_) allowance.matches += matches.size();
  if (allowance.matches <= json::kMostMatches) return {};
  return Refuse(fmt::format("ERR the JSON paths select more than {} values", json::kMostMatches));
}

Status PathArgument::FindParents(Reader& reader, Matches& matches) const {
  HF_CHECK(status_ && !path_.IsRoot());
  return json::Evaluate(path_, reader, matches,
                        {.segments = path_.segments() - 1, .limited = limited_});
}

uint64_t NearestElement(int64_t index, uint64_t size) {
  const auto length = static_cast<int64_t>(size);
  return static_cast<uint64_t>(
      std::clamp<int64_t>(index < 0 ? length + index : index, 0, length - 1));
}

Result<int64_t> ParseIndex(std::string_view text) {
  if (const auto index = ParseInteger(text)) return *index;
  return Refuse("Couldn't parse as integer");
}

Status ParseOperand(std::string_view text, Value& value, json::TextSource source) {
  Status parsed = json::ParseText(text, Precision::kNone, value, source);
  if (!parsed && json::IsUtf8(text)) parsed.error().message.insert(0, "ERR ");
  return parsed;
}

Record FirstRecord(const Value& value) {
  Record record;
  const size_t bytes = json::DecodeRecord(value.items, record);
  HF_CHECK(bytes != 0);
  return record;
}

Status WithEncodingErrorFirst(std::string_view argument, Status outcome) {
  if (!outcome && !json::IsUtf8(argument)) return json::NotUtf8();
  return outcome;
}

Result<SetOptions> ParseSetOptions(Arguments args, bool only_format) {
  SetOptions options;
  for (size_t i = 4; i < args.size(); ++i) {
    const bool takes_condition = !only_format && options.condition == Condition::kAlways;
    const bool is_format = EqualIgnoringCase(args[i], "format");
    if (takes_condition && EqualIgnoringCase(args[i], "nx")) {
      options.condition = Condition::kIfAbsent;
    } else if (takes_condition && EqualIgnoringCase(args[i], "xx")) {
      options.condition = Condition::kIfPresent;
    } else if (!is_format && (only_format || !EqualIgnoringCase(args[i], "fpha"))) {
      return Refuse(errors::kSyntax);
    } else if (++i == args.size()) {
      return WrongArity(only_format ? "json.merge" : "json.set");
    } else if (is_format) {
      HF_TRY_STATUS(CheckValueFormat(args[i]));
    } else {
      options.precision = HF_TRY(ParsePrecision(args[i]));
    }
  }
  return options;
}

// After a path, Redis accepts FORMAT on RESP2 too, and ignores it.
Status ParseGetOptions(Arguments args, bool resp3, GetOptions& options) {
  for (size_t i = 2; i < args.size(); ++i) {
    if (std::string_view* layout = LayoutOption(args[i], options)) {
      if (++i == args.size()) return WrongArity("json.get");
      if (!json::IsUtf8(args[i])) return json::NotUtf8();
      *layout = args[i];
    } else if (EqualIgnoringCase(args[i], "format")) {
      if (!resp3 && options.paths.empty()) return Refuse(kNeedsResp3);
      if (++i == args.size()) return WrongArity("json.get");
      const ReplyFormat format = HF_TRY(ParseReplyFormat(args[i], ReplyFormat::kString));
      if (resp3) options.format = format;
    } else if (!EqualIgnoringCase(args[i], "noescape")) {
      options.paths.push_back(args[i]);
    }
  }
  if (options.paths.empty()) options.paths.push_back(".");
  return {};
}

// In Redis's log, an index that is not an integer means the last element.
Result<PopOptions> ParsePopOptions(Arguments args, bool resp3, bool replaying) {
  PopOptions options;
  size_t path = 2;
  if (args.size() > 3 && EqualIgnoringCase(args[2], "format")) {
    options.format = HF_TRY(ParseReplyFormat(args[3], ReplyFormat::kStrings));
    if (!resp3) return Refuse(kNeedsResp3);
    path = 4;
  }
  options.path = OptionalPath(args, path);
  if (path + 1 < args.size() && (!replaying || ParseInteger(args[path + 1])))
    options.index = HF_TRY(ParseIndex(args[path + 1]));
  return options;
}

}  // namespace holdfast::commands::documents
