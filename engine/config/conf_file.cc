#include "engine/config/conf_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "engine/config/conf_line.h"
#include "engine/config/later_names.h"
#include "engine/config/plain_text.h"
#include "holdfast/check.h"
#include "holdfast/glob.h"
#include "holdfast/text.h"

namespace holdfast::config {
namespace {

using Words = std::vector<std::string>;
using Outcome = std::expected<void, std::string>;

constexpr int kDeepestInclude = 16;
// Files that include each other several times multiply the work, even within that depth.
constexpr size_t kMostIncludes = 100'000;
constexpr size_t kMostIncludedBytes = size_t{128} << 20;
constexpr size_t kMostListedLines = 200;
constexpr std::string_view kNameCharacters = "abcdefghijklmnopqrstuvwxyz0123456789-_.";
constexpr std::string_view kMark = "\uFEFF";
constexpr std::string_view kEndOfDos = "\x1A";  // the end of a file there
constexpr char kCommandLine[] = "command line";

struct Deprecated {
  std::string_view name;
  size_t words;  // the name included
};
// Accepted without effect, as in Redis 7.
constexpr Deprecated kDeprecated[] = {
    {"list-max-ziplist-entries", 2}, {"list-max-ziplist-value", 2}, {"lua-replicate-commands", 2}};

std::string JoinPath(const std::string& directory, const std::string& name) {
  return directory.ends_with('/') ? directory + name : directory + '/' + name;
}

// The files that a path with glob characters in any of its parts stands for, sorted.
std::vector<std::string> ExpandGlob(FileSystem& files, std::string_view pattern) {
  std::vector<std::string> found{pattern.starts_with('/') ? "/" : "."};
  for (size_t at = 0; at < pattern.size();) {
    const size_t end = std::min(pattern.find('/', at), pattern.size());
    const std::string part(pattern.substr(at, end - at));
    at = end + 1;
    if (part.empty()) continue;
    std::vector<std::string> next;
    for (const std::string& directory : found) {
      if (!HasGlobCharacter(part)) {
        next.push_back(JoinPath(directory, part));
        continue;
      }
      auto names = files.List(directory);
      if (!names) continue;
      std::ranges::sort(*names);
      for (const std::string& name : *names) {
        // As in a shell, a leading dot must be written.
        if (name.starts_with('.') && !part.starts_with('.')) continue;
        if (GlobMatch(part, name)) next.push_back(JoinPath(directory, name));
      }
    }
    found = std::move(next);
  }
  std::erase_if(found,
                [&](const std::string& path) { return !files.Exists(path).value_or(false); });
  return found;
}

// The first character that nobody meant (SlipAt) and that is not quoted, by its name; empty: there
// is none.
std::string_view FindSlip(std::string_view line) {
  char quote = 0;
  bool at_start = true;
  const size_t equals = FindEqualsSign(line);
  for (size_t at = 0; at < line.size(); ++at) {
    const char c = line[at];
    if (quote != 0) {
      if (c == '\\') ++at;
      if (c == quote) quote = 0;
      continue;
    }
    if (c == '"' || c == '\'') quote = c;
    const std::string_view slip = SlipAt(line.substr(at), at_start);
    if (!slip.empty()) return slip;
    // user alice on >secret
    at_start = c == ' ' || c == '\t' || at == equals || (at_start && (c == '>' || c == '<'));
  }
  return {};
}

std::string_view WithoutDashes(std::string_view name) {
  return name.substr(std::min(name.find_first_not_of('-'), name.size()));
}

// The line as an error may show it: errors of a start end in the service's journal, which more
// people read than the conf file. Only the first word is sure if the quotes do not match.
std::string ShownLine(std::string_view line) {
  // A wrong separator, such as a colon or a no-break space, joins the value to the name.
  const size_t name_end =
      InLowerCase(std::string(line)).find_first_not_of("abcdefghijklmnopqrstuvwxyz-_\"'");
  for (const size_t end : {name_end, line.find_first_of(" \t=")}) {
    if (end == std::string_view::npos) continue;
    std::string name = InLowerCase(std::string(line.substr(0, end)));
    std::erase_if(name, [](char c) { return c == '"' || c == '\''; });
    const std::string_view meant =
        FindRow(name) ? std::string_view(name) : SuggestName(WithoutDashes(name));
    if (Config::IsSensitive(meant) || meant == "user") return name + " (redacted)";
  }
  return std::string(line);
}

// Names a common mistake among the values of a line that was refused. The result is empty, or it
// begins with "; ".
std::string_view ValueAdvice(std::span<const std::string> values, bool is_option) {
  if (values.empty() || (is_option && values[0].starts_with("--"))) return "; the value is missing";
  if (values.size() < 2) return {};
  if (values[1].find_first_of("kKmMgGtT") == 0 &&
      ParseMemory(values[0] + values[1], ConfigRule::kDiskLimit))
    return "; write a size without a space before its unit";
  const auto begins_comment = [](const std::string& word) {
    return word.starts_with('#') || word.starts_with(';') || word.starts_with("//");
  };
  if (values[0] == "=") return "; remove the '=' between the name and the value";
  if (is_option) {
    return values.back().ends_with(".conf") ? "; the configuration file must be the first argument"
                                            : "";
  }
  if (std::ranges::any_of(values.subspan(1), begins_comment))
    return "; a comment must be on a line of its own that begins with #";
  return {};
}

// Whether Redis 8, Valkey or a module that comes with them has this parameter.
bool CameLater(std::string_view name) {
  // A mistyped parameter of TLS must not pass for one of time series.
  if (name.starts_with("ts-") && FindRow(fmt::format("tl{}", name.substr(1)))) return false;
  const auto begins_name = [name](std::string_view prefix) { return name.starts_with(prefix); };
  return std::ranges::count(kLaterNames, name, &LaterName::name) > 0 ||
         std::ranges::any_of(kModulePrefixes, begins_name);
}

// Why a line that is no parameter was refused. The result is empty if its name is unknown.
std::string WhyNoDirective(std::string_view name, bool is_option) {
  static constexpr std::pair<std::string_view, std::string_view> kForms[] = {
      {"include", "PATH"},
      {"loadmodule", "PATH [ARGUMENT ...]"},
      {"rename-command", "NAME NEW-NAME"},
      {"user", "NAME [RULE ...]"}};
  const std::string_view dashes = is_option ? "--" : "";
  for (const auto& [directive, form] : kForms) {
    if (name == directive)
      return fmt::format("wrong number of arguments; write '{}{} {}'", dashes, name, form);
  }
  if (CameLater(name) || std::ranges::count(kDeprecated, name, &Deprecated::name) > 0)
    return "wrong number of arguments";
  // Users would lack the permissions of their roles.
  if (name == "role") return "Valkey's roles are not supported; give their rules to each user";
  return {};
}

std::string WhyUnknown(std::string_view name, bool has_value, bool is_option) {
  if (name.contains('.') && SuggestName(name).empty()) {
    return has_value ? "Module config specified for a module that is not loaded"
                     : "Module config specified without value";
  }
  const std::string_view dashes = is_option ? "--" : "";
  const std::string unknown = is_option ? "unknown option" : "unknown parameter";
  if (const std::string_view slip = SlipInLine(name); !slip.empty())
    return fmt::format("{}; the name contains {}", unknown, slip);
  const std::string_view bare = WithoutDashes(name);
  if (is_option && (bare == "c" || bare == "conf" || bare == "config"))
    return unknown + "; give the configuration file as the first argument, without an option";
  if (name.starts_with(';') || name.starts_with("//")) return unknown + "; a comment begins with #";
  if (name.starts_with('[')) return unknown + "; a configuration file has no sections";
  const std::string_view meant = SuggestName(bare);
  if (!meant.empty()) return fmt::format("{}; did you mean '{}{}'?", unknown, dashes, meant);
  return is_option && bare != name ? unknown + "; write options as '--name value'" : unknown;
}

struct LoadOptions {
  bool replaces_users = false;  // those that an earlier text has defined
  bool skips_missing_includes = false;
  bool is_command_line = false;
};

// What the Loader of a text shares with the Loaders of the files that it includes.
struct LoadState {
  struct KnownUser {
    size_t index;  // in Directives::users
    bool may_be_replaced;
  };
  LoadOptions options;
  std::map<std::string, KnownUser> users;
  size_t includes = 0;
  size_t included_bytes = 0;
  std::optional<ConfError> error = {};
  bool has_ended = false;  // No further line is read.
};

// Applies the lines of one text; `include` opens another Loader one level deeper.
class Loader {
 public:
  Loader(Config& config, FileSystem& files, LoadState& state, int depth)
      : config_(config), files_(files), state_(state), depth_(depth) {}

  // It goes on after an error, to find all unknown lines.
  void Load(std::string_view text, const std::string& source) {
    source_ = source;
    for (size_t at = 0; at < text.size() && !state_.has_ended;) {
      const size_t end = std::min(text.find('\n', at), text.size());
      line_ = TrimLine(text.substr(at, end - at));
      at = end + 1;
      ++number_;
      if (const Outcome applied = ApplyLine(line_); !applied && !state_.error)
        state_.error = ConfError{source, number_, ShownLine(line_), applied.error()};
    }
  }

 private:
  bool is_option() const { return state_.options.is_command_line && depth_ == 0; }

  Outcome ApplyLine(std::string_view line) {
    if (line.starts_with(kMark)) line.remove_prefix(kMark.size());  // of a file behind another
    if (line.empty() || line[0] == '#' || line == kEndOfDos) return {};
    if (const std::string_view slip = FindSlip(line); !slip.empty())
      return std::unexpected(fmt::format(
          "the line contains {}: retype it, or put the value in quotes if this is intended", slip));
    auto words = SplitConfLine(line);
    if (!words) return std::unexpected("Unbalanced quotes in configuration line");
    if (words->empty()) return {};
    words->front() = InLowerCase(std::move(words->front()));
    if (const auto row = FindRow(words->front())) {
      if (state_.error) return {};
      const Outcome applied = ApplyParameter(kRows[row->index], *words);
      if (applied) return {};
      return std::unexpected(applied.error() +
                             std::string(ValueAdvice(std::span(*words).subspan(1), is_option())));
    }
    const bool deprecated = std::ranges::any_of(kDeprecated, [&](const Deprecated& known) {
      return known.name == words->front() && known.words == words->size();
    });
    if (deprecated) return {};
    return ApplyDirective(*words);
  }

  Outcome ApplyParameter(const ConfigRow& row, const Words& words) {
    const std::span<const std::string> values = std::span(words).subspan(1);
    if (!TakesManyArguments(row.kind)) {
      if (values.size() != 1) return std::unexpected("wrong number of arguments");
      return config_.SetAtStart(row.name, values);
    }
    // save "3600 1 300 100": the words may come in one pair of quotes. But `save ""` has a meaning
    // of its own.
    if (values.size() == 1 && !values[0].empty()) {
      const auto inner = SplitArguments(values[0]);
      if (!inner) return std::unexpected("Unbalanced quotes in configuration line");
      return config_.SetAtStart(row.name, *inner);
    }
    return config_.SetAtStart(row.name, values);
  }

  Outcome ApplyDirective(const Words& words) {
    const std::string& name = words[0];
    const Words rest(words.begin() + 1, words.end());
    if (name == "include" && rest.size() == 1) {
      Outcome included = Include(rest[0]);
      state_.has_ended |= !included;
      return included;
    }
    if (name == "rename-command" && rest.size() == 2) {
      config_.directives().renamed_commands.push_back({rest[0], rest[1]});
      return {};
    }
    if (name == "user" && !rest.empty()) return AddUser(rest);
    if (name == "loadmodule" && !rest.empty()) {
      config_.directives().modules.push_back(rest);
      return {};
    }
    // Without that data nobody wants the start.
    if (name == "preload-file" && rest.size() == 1 && !rest[0].empty())
      return std::unexpected("this parameter is not supported; use 'import' to load initial data");
    if (CameLater(name) && !rest.empty()) {
      config_.directives().without_effect.push_back(name);
      return {};
    }
    if (std::string why = WhyNoDirective(name, is_option()); !why.empty())
      return std::unexpected(std::move(why));
    NoteUnknown(name, !rest.empty());
    return {};
  }

  // A word by itself may be the password of the line before, so it is not shown.
  void NoteUnknown(const std::string& name, bool has_value) {
    const std::string why = WhyUnknown(name, has_value, is_option());
    if (!state_.error) {
      state_.error = ConfError{std::string(source_), number_, ShownLine(line_), why, true};
      return;
    }
    std::vector<std::string>& listed = state_.error->later_unknown;
    state_.has_ended = listed.size() == kMostListedLines;
    const std::string_view bare =
        std::string_view(name).substr(0, name.find_first_not_of(kNameCharacters));
    const std::string shown = has_value ? fmt::format("'{}': ", bare) : "";
    listed.push_back(state_.has_ended ? "There are more."
                                      : fmt::format("{}:{}: {}{}", source_, number_, shown, why));
  }

  Outcome AddUser(const Words& user) {
    std::vector<Words>& users = config_.directives().users;
    Words& places = config_.directives().user_places;
    places.resize(users.size());
    std::string place = fmt::format("{}:{}", source_, number_);
    const auto [known, is_new] =
        state_.users.try_emplace(user.front(), LoadState::KnownUser{users.size(), false});
    if (std::exchange(known->second.may_be_replaced, false)) {
      users[known->second.index] = user;
      places[known->second.index] = std::move(place);
      return {};
    }
    if (!is_new) {
      return std::unexpected(
          fmt::format("Error in user declaration '{}': Duplicate user found. A user can only be "
                      "defined once in config files",
                      user.front()));
    }
    users.push_back(user);
    places.push_back(std::move(place));
    return {};
  }

  Outcome Include(const std::string& pattern) {
    if (depth_ == kDeepestInclude) {
      return std::unexpected("include files are nested too deeply (or include each other)");
    }
    // A pattern may stand for no file; a plain path must exist.
    const auto paths = HasGlobCharacter(pattern) ? ExpandGlob(files_, pattern) : Words{pattern};
    for (const std::string& path : paths) {
      const auto text = ReadConfFile(files_, path);
      const bool is_missing = !text && text.error().code == ErrorCode::kNotFound;
      if (is_missing && state_.options.skips_missing_includes) continue;
      if (!text) return std::unexpected(text.error().message);
      state_.included_bytes += text->size();
      if (++state_.includes > kMostIncludes || state_.included_bytes > kMostIncludedBytes) {
        return std::unexpected(fmt::format("more than {} files or {} MiB are included",
                                           kMostIncludes, kMostIncludedBytes >> 20));
      }
      Loader(config_, files_, state_, depth_ + 1).Load(*text, path);
      if (state_.has_ended) break;
    }
    return {};
  }

  Config& config_;
  FileSystem& files_;
  LoadState& state_;
  int depth_;
  std::string_view source_;
  std::string_view line_;
  size_t number_ = 0;  // of the current line
};

std::expected<void, ConfError> LoadWith(LoadOptions options, Config& config, FileSystem& files,
                                        std::string_view text, const std::string& source) {
  LoadState state{.options = options, .users = {}};
  const std::vector<Words>& users = config.directives().users;
  for (size_t i = 0; i < users.size(); ++i)
    state.users.try_emplace(users[i].front(), LoadState::KnownUser{i, options.replaces_users});
  Loader(config, files, state, 0).Load(text, source);
  if (state.error) return std::unexpected(*std::move(state.error));
  return {};
}

std::string NoText(std::string_view source) {
  return fmt::format("{} is not UTF-8 or UTF-16 text: save it as UTF-8", source);
}

// Whether an argument names its option alone ("--port", not "--port 6380").
bool NamesOnly(std::string_view argument) {
  const auto words = SplitArguments(argument);
  return words && words->size() == 1;
}

// Turns the options into conf lines, one argument after another.
class OptionLines {
 public:
  // Whether the next argument is a password, which may be any text.
  bool AwaitsSecret() const { return value_is_due_ && Config::IsSensitive(name_); }

  // Whether the argument belongs to a directive that is no parameter, as in `--loadmodule m.so -v`.
  bool IsWordOfDirective(std::string_view argument) const {
    return !name_.empty() && !argument.starts_with("--") && !FindRow(name_);
  }

  void Add(std::string_view argument, bool value_follows) {
    if (!value_is_due_ && argument.starts_with("--")) {
      Begin(argument.substr(2), value_follows);
    } else if (!value_is_due_ && IsOptionWithOneDash(argument)) {
      Begin(argument, value_follows);  // The loader refuses it and suggests a name.
    } else {
      text_ += QuoteArgument(argument) + ' ';
      value_is_due_ = false;
      if (takes_secrets_) secrets_.push_back(argument);
    }
  }

  const std::vector<std::string_view>& secrets() const { return secrets_; }
  std::string Finish() && { return std::move(text_); }

 private:
  // Values may begin with a dash too, as in `--bind ::1 -localhost` and `--user a -get`.
  bool IsOptionWithOneDash(std::string_view argument) const {
    if (argument.size() < 2 || argument[0] != '-') return false;
    if (LowerCase(argument[1]) < 'a' || LowerCase(argument[1]) > 'z') return false;
    if (text_.empty()) return true;
    const auto row = FindRow(name_);
    return row && (argument.size() == 2 || !TakesManyArguments(kRows[row->index].kind));
  }

  void Begin(std::string_view option, bool value_follows) {
    if (!text_.empty()) text_ += '\n';
    const size_t equals = FindEqualsSign(option);
    name_ = TrimLine(option.substr(0, equals));
    NoteSecrets(TrimLine(option));
    text_.append(option.substr(0, equals)).append(" ");
    if (equals != std::string_view::npos) {
      text_ += QuoteArgument(option.substr(equals + 1)) + ' ';
      return;
    }
    value_is_due_ = NamesOnly(option);
    // `--save --port 1` and a last `--save` mean an empty value.
    if (!value_follows && EqualIgnoringCase(name_, "save")) {
      text_ += "\"\"";
      value_is_due_ = false;
    }
  }

  // An argument may hold values too, as in `--requirepass=x` and `"--user a on >x"`.
  void NoteSecrets(std::string_view option) {
    const size_t name_end = std::min(option.find_first_of(" \t\r\n="), option.size());
    std::string name = InLowerCase(std::string(option.substr(0, name_end)));
    std::erase_if(name, [](char c) { return c == '"' || c == '\''; });
    takes_secrets_ = Config::IsSensitive(name) || name == "user" || name == "rename-command";
    if (takes_secrets_ && name_end < option.size()) secrets_.push_back(option.substr(name_end + 1));
  }

  std::string text_;
  std::vector<std::string_view> secrets_;
  bool takes_secrets_ = false;  // The values of the last option are secret.
  std::string_view name_;       // of the last option
  bool value_is_due_ = false;   // it has no value yet, so what follows is one, dashes or not
};

}  // namespace

CommandLine ParseCommandLine(std::span<const std::string_view> arguments) {
  CommandLine line;
  OptionLines options;
  for (size_t at = 0; at < arguments.size(); ++at) {
    const std::string_view argument = arguments[at];
    const bool last = at + 1 == arguments.size();
    if (!options.AwaitsSecret() && !options.IsWordOfDirective(argument)) {
      line.show_version = argument == "-v" || argument == "--version";
      line.show_help = argument == "-h" || argument == "--help";
      if (line.show_version || line.show_help) return line;
    }
    if (at == 0 && !argument.starts_with('-')) {
      line.conf_path = argument;
    } else if (argument == "-" && (at == 0 || last)) {
      line.read_stdin = true;
    } else {
      options.Add(argument, !last && !arguments[at + 1].starts_with("--"));
    }
  }
  line.secrets = options.secrets();
  line.options = std::move(options).Finish();
  return line;
}

std::string ConfError::Line() const {
  if (source.empty()) return reason;
  return fmt::format("{}:{}: '{}': {}", source, line, text, reason);
}

std::string ConfError::Block(std::string_view product) const {
  std::string others =
      later_unknown.empty() ? "" : "Besides the first wrong line, these are unknown:\n";
  for (const std::string& unknown : later_unknown) others += fmt::format("  {}\n", unknown);
  if (source == kCommandLine) {
    return fmt::format(
        "{} cannot use the option '{}{}': {}\n{}Run it with --help to see the common parameters.\n",
        product, text.starts_with('-') ? "" : "--", text, reason, others);
  }
  // Scripts expect the lines of Redis at the end, so the list and the advice come first.
  std::string block = others;
  if (is_unknown || !later_unknown.empty()) {
    block +=
        "To go on, correct each unknown name. If it is a parameter of a newer Redis or Valkey that "
        "you do not rely on, put # before its line.\n";
  }
  block += fmt::format("\n*** FATAL CONFIG FILE ERROR ({}) ***\n", product);
  if (source.empty()) return block + reason + "\n";
  block += fmt::format("Reading the configuration file, at line {}\n>>> '{}'\n", line, text);
  return block + fmt::format("{}:{}: {}\n", source, line, reason);
}

Status CheckConfSize(const std::string& path, uint64_t bytes) {
  constexpr uint64_t kLargest = uint64_t{16} << 20;
  if (bytes <= kLargest) return {};
  return MakeError(
      ErrorCode::kInvalidArgument,
      fmt::format("{}: {} bytes is too large for a configuration file; the limit is {} MiB", path,
                  bytes, kLargest >> 20));
}

Result<std::string> ReadConfFile(FileSystem& files, const std::string& path) {
  auto file = HF_TRY(files.Open(path, OpenMode{}));
  const uint64_t size = HF_TRY(file->Size());
  HF_TRY_STATUS(CheckConfSize(path, size));
  std::string text(size, '\0');
  const size_t read = HF_TRY(file->ReadAt(0, std::span(text)));
  HF_CHECK(read <= text.size());
  text.resize(read);
  auto plain = PlainText(text);
  if (!plain) return MakeError(ErrorCode::kInvalidArgument, NoText(path));
  return *std::move(plain);
}

std::expected<void, ConfError> LoadText(Config& config, FileSystem& files, std::string_view text,
                                        const std::string& source) {
  return LoadWith({}, config, files, text, source);
}

std::expected<void, ConfError> TryText(Config& scratch, FileSystem& files, std::string_view text,
                                       const std::string& source) {
  return LoadWith({.skips_missing_includes = true}, scratch, files, text, source);
}

std::expected<void, ConfError> LoadConfiguration(Config& config, FileSystem& files,
                                                 const CommandLine& line,
                                                 std::string_view stdin_text) {
  constexpr LoadOptions kOverrides{.replaces_users = true};
  if (!line.conf_path.empty()) {
    const auto text = ReadConfFile(files, line.conf_path);
    if (!text) return std::unexpected(ConfError{"", 0, "", text.error().message});
    if (auto loaded = LoadText(config, files, *text, line.conf_path); !loaded) return loaded;
    config.SetConfPath(line.conf_path);
  }
  if (line.read_stdin) {
    constexpr char kSource[] = "standard input";
    const auto text = PlainText(stdin_text);
    if (!text) return std::unexpected(ConfError{"", 0, "", NoText(kSource)});
    if (auto loaded = LoadWith(kOverrides, config, files, *text, kSource); !loaded) return loaded;
  }
  return LoadWith({.replaces_users = true, .is_command_line = true}, config, files, line.options,
                  kCommandLine);
}

}  // namespace holdfast::config
