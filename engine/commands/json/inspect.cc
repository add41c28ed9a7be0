// The JSON commands that reply with something about each match. For a legacy path they use only the
// first match, and each has its own replies for a missing key, a missing path and a wrong type.
#include <algorithm>
#include <optional>

#include "engine/commands/json/handlers.h"
#include "engine/commands/json/query.h"
#include "engine/commands/json/value_reply.h"
#include "holdfast/text.h"
#include "memtable/json/container.h"
#include "memtable/json/equality.h"

namespace holdfast::commands::documents {
namespace {

// The matches of a path in the command's one document.
class Inspection {
 public:
  Inspection(Query& query, std::string_view path_text)
      : query_(query), path_(path_text, query.limits()), reader_(query.document()) {}

  bool is_legacy() const { return path_.is_legacy(); }
  Reader& reader() { return reader_; }
  Status Find(Reads reads) { return query_.Find(reader_, path_, reads, is_legacy(), matches_); }
  // The same, but an invalid legacy path only has no match.
  Status FindLeniently(Reads reads) {
    return is_legacy() && path_.HasSyntaxError() ? Status() : Find(reads);
  }
  bool LegacyPathIsMissing() const { return is_legacy() && matches_.empty(); }
  bool LegacyMatchIsNot(Kind kind) const { return is_legacy() && matches_[0].kind != kind; }

  // Calls `answer(position, record)` for each match of that kind, and sends a null for the others.
  template <typename Answer>
  Status AnswerEach(std::optional<Kind> kind, const Answer& answer) {
    if (!is_legacy()) query_.reply().Array(matches_.size());
    for (size_t i = 0; i < matches_.size(); ++i) {
      Record record;
      if (kind && matches_[i].kind != *kind) {
        query_.reply().Null();
      } else if (reader_.Read(matches_[i].position, record)) {
        HF_TRY_STATUS(answer(matches_[i].position, record));
      } else {
        return json::DamagedDocument();
      }
    }
    return {};
  }
  Status AnswerLengths(Kind kind) {
    return AnswerEach(kind, [&](Position, const Record& record) {
      return query_.ReplyInteger(kind == Kind::kString ? record.string.size() : record.children);
    });
  }

 private:
  Query& query_;
  const PathArgument path_;
  Reader reader_;
  Matches matches_;
};

std::string_view NameOfKind(Kind kind) {
  constexpr std::string_view kNames[] = {"null",   "boolean", "integer", "integer",
                                         "number", "string",  "array",   "object"};
  return kNames[static_cast<size_t>(kind)];
}

// On RESP3, the reply is wrapped in an array.
Status TellTypes(Query& query, Inspection& found) {
  if (query.reply().Protocol() == 3) query.reply().Array(1);
  if (!query.Exists()) return query.ReplyNull();
  HF_TRY_STATUS(found.FindLeniently(Reads::kFirstRecord));
  if (found.LegacyPathIsMissing()) return query.ReplyNull();
  return found.AnswerEach(std::nullopt, [&](Position, const Record& record) {
    query.reply().BulkString(NameOfKind(record.kind));
    return Status();
  });
}

Status TellStringLengths(Query& query, Inspection& found) {
  if (!query.Exists()) return found.is_legacy() ? query.ReplyNull() : Refuse(kNoDocument);
  HF_TRY_STATUS(found.Find(Reads::kFirstRecord));
  if (found.LegacyPathIsMissing()) return Refuse(kNoPath);
  if (found.LegacyMatchIsNot(Kind::kString)) return ExpectedType("string");
  return found.AnswerLengths(Kind::kString);
}

Status TellArrayLengths(Query& query, Inspection& found) {
  if (!query.Exists()) return found.is_legacy() ? query.ReplyNull() : Refuse(kNoDocument);
  HF_TRY_STATUS(found.Find(Reads::kFirstRecord));
  if (found.LegacyPathIsMissing()) return Refuse(kNoPath);
  if (found.LegacyMatchIsNot(Kind::kArray)) return NoPathOr("not an array");
  return found.AnswerLengths(Kind::kArray);
}

Status TellObjectLengths(Query& query, Inspection& found) {
  if (!query.Exists()) return found.is_legacy() ? query.ReplyNull() : NoPathOr("not an object");
  HF_TRY_STATUS(found.FindLeniently(Reads::kFirstRecord));
  if (found.LegacyPathIsMissing()) return query.ReplyNull();
  if (found.LegacyMatchIsNot(Kind::kObject)) return ExpectedType("object");
  return found.AnswerLengths(Kind::kObject);
}

Status TellMemberNames(Query& query, Inspection& found) {
  if (!query.Exists()) return found.is_legacy() ? query.ReplyNull() : Refuse(kNoDocument);
  HF_TRY_STATUS(found.FindLeniently(Reads::kWholeValue));
  if (found.LegacyPathIsMissing()) return query.ReplyNull();
  if (found.LegacyMatchIsNot(Kind::kObject)) return NoPathOr("not an object");
  ValueReply out(query.reply(), query.limits().most_bytes);
  return found.AnswerEach(Kind::kObject, [&](Position position, const Record& object) -> Status {
    query.reply().Array(object.children);
    json::Children members(position, object);
    for (Record member; !members.AtEnd();) {
      if (!members.Next(found.reader(), member)) return json::DamagedDocument();
      HF_TRY_STATUS(out.SendName(member.name));
    }
    return {};
  });
}

// Sizes are those of the records, so they differ from Redis's.
// The header of a bucket varies with its length, and so with the random key of its table. A typical
// header is counted instead, so that all copies of a document give the same reply.
uint64_t ReportedRecordBytes(const Record& record) {
  constexpr uint64_t kIndexHeaderBytes = 3;
  return record.is_index ? kIndexHeaderBytes + record.string.size()
                         : json::RecordCode(record).size();
}

Status TellSizes(Query& query, Inspection& found) {
  if (!query.Exists() && found.is_legacy()) return query.ReplyInteger(0);
  if (query.Exists()) HF_TRY_STATUS(found.Find(Reads::kWholeValue));
  if (found.LegacyPathIsMissing()) return Refuse(kNoPath);
  json::StepBudget budget = json::StepBudget::ForDocument(found.reader().size());
  return found.AnswerEach(std::nullopt, [&](Position position, const Record& first) -> Status {
    if (!budget.Spend(first.descendants)) return json::TooManySteps();
    uint64_t bytes = json::RecordCode(first).size();
    Record record;
    for (uint64_t i = 1; i <= first.descendants; ++i) {
      if (!found.reader().Read(position.rank + i, record)) return json::DamagedDocument();
      bytes += ReportedRecordBytes(record);
    }
    return query.ReplyInteger(bytes);
  });
}

struct ElementSearch {
  int64_t start = 0;
  int64_t stop = 0;  // It is exclusive, and 0 means the end of the array.
  Value value;
};

Status ParseElementSearch(Arguments args, ElementSearch& search) {
  if (args.size() > 4) search.start = HF_TRY(ParseIndex(args[4]));
  if (args.size() > 5) search.stop = HF_TRY(ParseIndex(args[5]));
  if (args.size() > 6) return WrongArity("json.arrindex");
  return ParseOperand(args[3], search.value);
}

// Returns -1 if the array has no such element.
Result<int64_t> IndexOfElement(Reader& reader, Position position, const Record& array,
                               const ElementSearch& search, json::StepBudget& budget) {
  const auto length = static_cast<int64_t>(array.children);
  if (length == 0 || search.start >= length) return -1;
  const int64_t start =
      search.start < 0 ? std::max<int64_t>(length + search.start, 0) : search.start;
  const int64_t stop = std::min(search.stop <= 0 ? length + search.stop : search.stop, length);
  Reader sought(search.value);
  const Kind kind = FirstRecord(search.value).kind;
  json::Children elements(position, array);
  elements.SkipScalarsTo(static_cast<uint64_t>(start));
  if (array.HasIndex()) {
    const json::Container container = HF_TRY(json::Container::Of(position.rank, array));
    const json::ChildRange first = HF_TRY(container.ChildAt(reader, static_cast<uint64_t>(start)));
    elements.JumpTo(first.index, reader.position());
  }
  for (Record element; static_cast<int64_t>(elements.next_index()) < stop;) {
    if (!elements.Next(reader, element)) return json::DamagedDocument();
    if (!budget.SpendOn(element)) return json::TooManySteps();
    const auto index = static_cast<int64_t>(elements.index());
    if (index < start || (element.kind != kind && !element.IsNumber())) continue;
    if (HF_TRY(json::AreEqual(reader, elements.position(), sought, {}, json::Equality::kSameKind,
                              budget)))
      return index;
  }
  return -1;
}

Status TellIndexes(Query& query, Inspection& found, const ElementSearch& search) {
  if (!query.Exists()) return Refuse(kNoPath);
  HF_TRY_STATUS(found.Find(Reads::kWholeValue));
  if (found.LegacyPathIsMissing()) return Refuse(kNoPath);
  if (found.LegacyMatchIsNot(Kind::kArray)) return ExpectedType("array");
  json::StepBudget budget = json::StepBudget::ForDocument(found.reader().size());
  return found.AnswerEach(Kind::kArray, [&](Position position, const Record& array) -> Status {
    query.reply().Integer(HF_TRY(IndexOfElement(found.reader(), position, array, search, budget)));
    return {};
  });
}

void Inspect(CommandContext& ctx, Status (*tell)(Query&, Inspection&), size_t path_argument = 2) {
  RunQuery(ctx, [&](Query& query) {
    Inspection found(query, OptionalPath(ctx.args, path_argument));
    return tell(query, found);
  });
}

}  // namespace

void JsonType(CommandContext& ctx) { Inspect(ctx, TellTypes); }
void JsonStrLen(CommandContext& ctx) { Inspect(ctx, TellStringLengths); }
void JsonArrLen(CommandContext& ctx) { Inspect(ctx, TellArrayLengths); }
void JsonObjLen(CommandContext& ctx) { Inspect(ctx, TellObjectLengths); }
void JsonObjKeys(CommandContext& ctx) { Inspect(ctx, TellMemberNames); }

void JsonArrIndex(CommandContext& ctx) {
  ElementSearch search;
  const Status parsed = WithEncodingErrorFirst(ctx.args[3], ParseElementSearch(ctx.args, search));
  if (!parsed) return ctx.reply.Error(parsed.error().message);
  RunQuery(ctx, [&](Query& query) {
    Inspection found(query, ctx.args[2]);
    return TellIndexes(query, found, search);
  });
}

void JsonDebug(CommandContext& ctx) {
  if (EqualIgnoringCase(ctx.args[1], "memory")) {
    if (ctx.args.size() < 3) return ctx.reply.Error(WrongArity("json.debug").error().message);
    return Inspect(ctx, TellSizes, 3);
  }
  if (!EqualIgnoringCase(ctx.args[1], "help"))
    return ctx.reply.Error("ERR unknown subcommand - try `JSON.DEBUG HELP`");
  ctx.reply.Array(2);
  ctx.reply.BulkString("MEMORY <key> [path] - reports memory usage");
  ctx.reply.BulkString("HELP                - this message");
}

}  // namespace holdfast::commands::documents
