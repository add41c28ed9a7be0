// Applies a JSON merge patch (RFC 7396) to a value of a document.
//
// These are plain functions for the thread of the editor. They fail only if the document is
// damaged.
#pragma once

#include "engine/commands/json/editor.h"
#include "holdfast/result.h"

namespace holdfast::commands::documents {

// Returns what a patch makes of a value that is not an object: the patch without its null members.
Result<Value> WithoutNullMembers(const Value& patch);
// Both the node and the patch are objects.
Status MergeObjects(Editor& editor, const Matches& matches, const Node& node, const Value& patch);

}  // namespace holdfast::commands::documents
