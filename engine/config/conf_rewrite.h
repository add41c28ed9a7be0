// CONFIG REWRITE: brings a conf file up to date with the configuration and keeps its comments,
// order and included files as they are. New lines go to the end, below a comment that says so.
// A value that came from the environment is not written.
//
// The file is replaced as a whole (temporary file beside it, sync, rename, sync of the directory):
// a crash or a full disk leaves the old one. Any thread, one call at a time.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/config/config.h"
#include "holdfast/file_system.h"

namespace holdfast::config {

// Lines "user name rules"; nothing: those that are in the file stay as they are.
using UserLines = std::optional<std::vector<std::string>>;

// The new text of a conf file whose text was `old_text`.
std::string RewriteText(const Config& config, std::string_view old_text,
                        const UserLines& users = {});

// Rewrites config.ConfPath(). The error's message is the reply ("ERR The server is running without
// a config file", "ERR Rewriting config file: ..."). The old file stays if a start would refuse the
// new one.
Status RewriteConfFile(const Config& config, FileSystem& files, const UserLines& users = {});

// The directives that a rewrite leaves as they are: all but the `user` lines of the file itself.
// Errors are those of RewriteConfFile.
Result<Directives> KeptDirectives(const Config& config, FileSystem& files);

// Turns the reason why the file was not rewritten into the reply.
std::unexpected<Error> RewriteError(const Error& reason);

// A file as a whole, as this does it: also for those that stand beside the conf file. Of a link the
// file that it leads to.
Status ReplaceFile(FileSystem& files, const std::string& name, std::string_view text);

}  // namespace holdfast::config
