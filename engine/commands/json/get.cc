// JSON.GET, JSON.MGET and JSON.RESP, which reply with whole values.
#include <unordered_set>
#include <vector>

#include "engine/commands/json/handlers.h"
#include "engine/commands/json/query.h"
#include "engine/commands/json/value_reply.h"

namespace holdfast::commands::documents {
namespace {

// Returns false, and sends nothing, if a legacy path has no match.
Result<bool> SendTextAt(Query& query, Reader& reader, const PathArgument& path, ValueReply& out) {
  Matches matches;
  HF_TRY_STATUS(query.Find(reader, path, Reads::kWholeValue, path.is_legacy(), matches));
  if (!path.is_legacy()) {
    HF_TRY_STATUS(out.SendMatchesAsText(reader, matches));
  } else if (!matches.empty()) {
    HF_TRY_STATUS(out.Send(reader, matches[0].position, ReplyFormat::kString));
  }
  return !path.is_legacy() || !matches.empty();
}

// The reply is the text of an object that has a member for each valid path. Its values are single
// matches only if all paths are legacy paths.
Status SendTextOfPaths(Query& query, Reader& reader, Arguments texts, ValueReply& out) {
  bool is_legacy = true;
  std::vector<std::string_view> valid;
  std::unordered_set<std::string_view> seen;
  for (const std::string_view text : texts) {
    const PathArgument path(text, query.limits());
    is_legacy &= path.is_legacy();
    if (seen.insert(text).second && !path.HasSyntaxError()) valid.push_back(text);
  }
  json::TextWriter writer(out.text_options());
  writer.Add(Record::Container(Kind::kObject, valid.size(), 0));
  Matches matches;
  for (size_t i = 0; i < valid.size() && !writer.failed(); ++i) {
    const PathArgument path(valid[i], query.limits());
    HF_TRY_STATUS(query.Find(reader, path, Reads::kWholeValue, is_legacy, matches));
    if (!is_legacy) {
      AddMatches(writer, reader, matches, valid[i]);
    } else if (matches.empty()) {
      return Refuse(kNoPath);
    } else {
      writer.AddValue(reader, matches[0].position, valid[i]);
    }
  }
  return out.SendText(writer);
}

// The reply has an array of matches for each path, which is empty for an invalid one.
Status SendExpanded(Query& query, Reader& reader, const GetOptions& options, ValueReply& out) {
  query.reply().Array(options.paths.size());
  Matches matches;
  for (size_t i = 0; i < options.paths.size(); ++i) {
    const PathArgument path(options.paths[i], query.limits());
    matches.Clear();
    if (!path.HasSyntaxError())
      HF_TRY_STATUS(query.Find(reader, path, Reads::kWholeValue, /*first_only=*/false, matches));
    query.reply().Array(matches.size());
    for (size_t match = 0; match < matches.size(); ++match)
      HF_TRY_STATUS(out.Send(reader, matches[match].position, options.format));
  }
  return {};
}

Status GetValues(Query& query, const GetOptions& options) {
  if (!query.Exists()) return query.ReplyNull();
  Reader reader(query.document());
  ValueReply out(query.reply(), query.limits().most_bytes);
  out.SetLayout(options);
  if (options.format != ReplyFormat::kString) return SendExpanded(query, reader, options, out);
  if (options.paths.size() > 1)
    return SendTextOfPaths(query, reader, {options.paths.data(), options.paths.size()}, out);
  const PathArgument path(options.paths[0], query.limits());
  if (HF_TRY(SendTextAt(query, reader, path, out))) return {};
  return Refuse(kNoPath);
}

Status GetFromEachKey(Query& query, size_t keys, std::string_view text) {
  const PathArgument path(text, query.limits());
  ValueReply out(query.reply(), query.limits().most_bytes);
  query.reply().Array(keys);
  for (size_t key = 0; key < keys; ++key) {
    Reader reader(query.document(key));
    if (!query.Exists(key) || path.HasSyntaxError() ||
        !HF_TRY(SendTextAt(query, reader, path, out)))
      query.reply().Null();
  }
  return {};
}

Status GetNested(Query& query, std::string_view text) {
  if (!query.Exists()) return query.ReplyNull();
  const PathArgument path(text, query.limits());
  Reader reader(query.document());
  Matches matches;
  HF_TRY_STATUS(query.Find(reader, path, Reads::kWholeValue, path.is_legacy(), matches));
  if (path.is_legacy() && matches.empty()) return Refuse(kNoPath);
  if (!path.is_legacy()) query.reply().Array(matches.size());
  ValueReply out(query.reply(), query.limits().most_bytes);
  for (size_t i = 0; i < matches.size(); ++i)
    HF_TRY_STATUS(out.SendNested(reader, matches[i].position));
  return {};
}

}  // namespace

void JsonGet(CommandContext& ctx) {
  GetOptions options;
  if (const Status parsed = ParseGetOptions(ctx.args, ctx.reply.Protocol() == 3, options); !parsed)
    return ctx.reply.Error(parsed.error().message);
  RunQuery(ctx, [&options](Query& query) { return GetValues(query, options); },
           {.replies_last = options.format == ReplyFormat::kString});
}

void JsonMGet(CommandContext& ctx) {
  RunQuery(ctx,
           [&ctx](Query& query) { return GetFromEachKey(query, ctx.keys.size(), ctx.args.back()); },
           {.skips_other_types = true});
}

void JsonResp(CommandContext& ctx) {
  RunQuery(ctx, [&ctx](Query& query) { return GetNested(query, OptionalPath(ctx.args)); });
}

}  // namespace holdfast::commands::documents
