// Reads JSON (RFC 8259) into the same tree of nodes as YAML, with the same limits. This is a pure
// function, which any thread may call. An error is one line. It names the line of the text, and it
// quotes nothing from the text, which may hold passwords.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "engine/acl/yaml_document.h"

namespace holdfast::acl {

struct JsonError {
  std::string message;
  bool is_syntax = true;  // otherwise the text exceeds a limit
};

// A text of white space gives an empty document. A number or a Boolean becomes a scalar with the
// text that was written. Duplicate keys are kept, so that the caller can report them.
std::expected<YamlDocument, JsonError> ParseJsonDocument(std::string_view text);

}  // namespace holdfast::acl
