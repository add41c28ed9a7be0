// Writes JSON values to a reply in the formats of the JSON commands, up to a limit on its size.
//
// It belongs to one thread. After an error a part of the reply may have been written, so its sink
// has to be a recording, unless the reply is a single text.
#pragma once

#include <cstdint>

#include "engine/commands/json/request.h"
#include "holdfast/reply.h"
#include "holdfast/result.h"
#include "memtable/json/text_writer.h"

namespace holdfast::commands::documents {

class ValueReply {
 public:
  ValueReply(ReplySink& reply, uint64_t most_bytes) : reply_(reply), room_(most_bytes) {}

  void SetLayout(const GetOptions& options) { layout_ = &options; }
  // Returns the options for a text that SendText is going to get.
  json::TextOptions text_options() const;
  Status SendText(json::TextWriter& writer);

  Status Send(Reader& reader, Position position, ReplyFormat format);
  // Sends the text of an array of all matches.
  Status SendMatchesAsText(Reader& reader, const Matches& matches);
  // Sends the form of JSON.RESP.
  Status SendNested(Reader& reader, Position position);
  Status SendName(std::string_view name);

 private:
  static constexpr uint64_t kBytesOfAnyValue = 8;  // This is about the size of its framing.

  Status SendString(std::string_view string);
  Status Spend(uint64_t bytes);
  Status SendRecord(const Record& record, bool as_nested);
  Status SendRecords(Reader& reader, Position position, bool as_nested);

  ReplySink& reply_;
  uint64_t room_;
  const GetOptions* layout_ = nullptr;
};

// Adds an array of the matches to a text, as a member if it has a name.
void AddMatches(json::TextWriter& writer, Reader& reader, const Matches& matches,
                std::string_view name = {});
std::unexpected<Error> ReplyTooLong();

}  // namespace holdfast::commands::documents
