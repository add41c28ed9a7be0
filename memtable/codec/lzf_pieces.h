// Compresses a long string one piece at a time. An LZF stream has no header and refers only to
// earlier output, so the streams of consecutive pieces form a valid stream of the whole string.
//
// This is a plain function that any thread may call. It cannot fail.
#pragma once

#include <string>
#include <string_view>

namespace holdfast::memtable {

// Appends the LZF stream of `piece`. If the piece cannot be compressed, the stream consists of
// literals and is about 3% longer than the piece.
void AppendLzfPiece(std::string& out, std::string_view piece);

}  // namespace holdfast::memtable
