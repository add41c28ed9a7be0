// Start-up configuration: the command line and redis.conf files, in Redis's syntax.
//
// Used by one thread before the Db opens. Reads files through holdfast/file_system.h. An error says
// where: file and line, or the option of the command line. Nothing is changed on disk.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/config/config.h"
#include "holdfast/file_system.h"

namespace holdfast::config {

// What main()'s arguments ask for: [conf file] [-] [--name value... | --name=value]...
struct CommandLine {
  bool show_version = false;  // -v, --version
  bool show_help = false;     // -h, --help
  std::string conf_path;      // empty: none
  bool read_stdin = false;    // "-": conf lines come from standard input too
  std::string options;        // the overrides as conf lines
  // The parts of the arguments that other users must not see. They refer to the parsed text.
  std::vector<std::string_view> secrets;
};

// `arguments` without the program's name. Never fails: what is wrong in it shows when it is loaded.
CommandLine ParseCommandLine(std::span<const std::string_view> arguments);

struct ConfError {
  std::string source;  // a path, "standard input", "command line"; empty: not about a line
  size_t line = 0;     // from 1; for the command line, the number of the option
  std::string text;    // the line
  std::string reason;
  bool is_unknown = false;  // The line names a parameter that does not exist.
  // These describe the later lines that name such a parameter.
  std::vector<std::string> later_unknown = {};

  // "redis.conf:12: 'port abc': argument couldn't be parsed into an integer"
  std::string Line() const;
  // Redis's block of lines for standard error, with `product` as in "Holdfast 0.1.0". An error
  // in an option gets a shorter text, which does not speak of a file.
  std::string Block(std::string_view product) const;
};

// Applies the conf file, then standard input, then the options; later lines win. `stdin_text` is
// used if line.read_stdin. Relative paths are the process's; the error is about the first line that
// is wrong, and lists the later lines of that text and its included files that are unknown. Users
// and renamed commands are kept in Config::directives. A user of standard input or of the options
// replaces an earlier one of the same name, which CONFIG REWRITE may have written to the file.
std::expected<void, ConfError> LoadConfiguration(Config& config, FileSystem& files,
                                                 const CommandLine& line,
                                                 std::string_view stdin_text);

// The same for one text, named `source` in errors.
std::expected<void, ConfError> LoadText(Config& config, FileSystem& files, std::string_view text,
                                        const std::string& source);

// Reads `text` into a new configuration, to see what a start would make of it. An included file
// that does not exist at the moment is skipped.
std::expected<void, ConfError> TryText(Config& scratch, FileSystem& files, std::string_view text,
                                       const std::string& source);

// Conf files and ACL files may have 16 MiB. Their readers and their writers all check this.
Status CheckConfSize(const std::string& path, uint64_t bytes);

// The whole file. Refuses one that CheckConfSize refuses.
Result<std::string> ReadConfFile(FileSystem& files, const std::string& path);

}  // namespace holdfast::config
