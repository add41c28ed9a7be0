#include "engine/module/module_api.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstring>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/support/parse_text.h"
#include "holdfast/c.h"
#include "holdfast/text.h"

struct hf_call {
  holdfast::CommandCall& call;
  std::vector<hf_text> args = {};
  std::vector<std::string_view> words = {};
  std::deque<holdfast::Reply> replies = {};
};

namespace holdfast {
namespace {

constexpr int kDone = 0;
constexpr int kFailed = 1;

std::string_view TextOrNone(const char* text) {
  return text == nullptr ? std::string_view() : std::string_view(text);
}

std::vector<std::string> WordsIn(const char* text) {
  std::vector<std::string> words;
  std::string_view rest = TextOrNone(text);
  while (!rest.empty()) {
    const std::string_view word = TakeUntil(rest, " ");
    if (!word.empty()) words.emplace_back(word);
  }
  return words;
}

int Report(hf_module* self, const Status& status) {
  if (status) return kDone;
  self->log(LogLevel::kWarning, status.error().message);
  return kFailed;
}

int Refuse(hf_module* self, std::string message) {
  return Report(self, MakeError(ErrorCode::kInvalidArgument, std::move(message)));
}

int Describe(hf_module* self, const char* name, int64_t version) noexcept {
  if (!self->is_loading || !self->state.name.empty() || name == nullptr || *name == '\0')
    return Refuse(self, "a module can set its name only once, while it is being loaded");
  if (const Status taken = self->take_name(name); !taken) return Report(self, taken);
  self->state.name = name;
  self->state.version = version;
  return kDone;
}

// A module of an older header fills a smaller struct: what it does not know is left out.
hf_command Whole(const hf_command& given) {
  hf_command whole{};
  std::memcpy(&whole, &given, std::min<size_t>(given.size, sizeof(whole)));
  return whole;
}

CommandDeclaration DeclarationOf(const hf_command& command) {
  CommandDeclaration declaration{.name = std::string(TextOrNone(command.name)),
                                 .arity = command.arity == 0 ? -1 : command.arity,
                                 .flags = WordsIn(command.flags),
                                 .categories = WordsIn(command.categories),
                                 .summary = std::string(TextOrNone(command.summary)),
                                 .since = std::string(TextOrNone(command.since)),
                                 .complexity = std::string(TextOrNone(command.complexity))};
  for (const hf_key_arguments& keys : std::span(command.keys, command.key_count)) {
    declaration.keys.push_back({.first = keys.first,
                                .last = keys.last,
                                .step = keys.step == 0 ? 1 : keys.step,
                                .only_read = keys.only_read != 0});
  }
  return declaration;
}

int AddCommand(hf_module* self, const hf_command* command, hf_handler handler,
               void* data) noexcept {
  if (!self->is_loading || self->state.name.empty())
    return Refuse(
        self, "a module can add commands only while it is being loaded, after it has set its name");
  if (command == nullptr || command->size < offsetof(hf_command, flags) || handler == nullptr)
    return Refuse(self, "the command's size field or handler is missing");
  CommandDeclaration declaration = DeclarationOf(Whole(*command));
  std::string name = InLowerCase(declaration.name);
  const Status added =
      self->add(self->state.name, std::move(declaration), [handler, data](CommandCall& call) {
        hf_call handle{.call = call};
        handler(&handle, data);
      });
  if (added) self->commands.push_back(std::move(name));
  return Report(self, added);
}

const hf_text* SettingOf(hf_module* self, const char* name) noexcept {
  const auto found = self->settings.find(TextOrNone(name));
  if (!self->is_loading || found == self->settings.end()) return nullptr;
  hf_module::Setting& setting = found->second;
  setting.was_asked_for = true;
  setting.text = {.bytes = setting.value.data(), .length = setting.value.size()};
  return &setting.text;
}

const hf_text* ArgsOf(hf_call* call, size_t* count) noexcept {
  if (call->args.empty()) {
    for (const std::string_view arg : call->call.args())
      call->args.push_back({.bytes = arg.data(), .length = arg.size()});
  }
  if (count != nullptr) *count = call->args.size();
  return call->args.data();
}

const hf_reply* Run(hf_call* call, const hf_text* args, size_t count) noexcept {
  call->words.clear();
  for (const hf_text& arg : std::span(args, count)) call->words.emplace_back(arg.bytes, arg.length);
  return reinterpret_cast<const hf_reply*>(
      &call->replies.emplace_back(call->call.Run(call->words)));
}

hf_text TextOf(const hf_reply* reply) noexcept {
  hf_text text{};
  text.bytes = hf_reply_text(reply, &text.length);
  return text;
}

void ReplySame(hf_call* call, const hf_reply* reply) noexcept {
  call->call.Answer(*reinterpret_cast<const Reply*>(reply));
}

void Log(hf_module* self, int level, const char* text) noexcept {
  const int known = std::clamp(level, int{HF_LOG_DEBUG}, int{HF_LOG_WARNING});
  self->log(static_cast<LogLevel>(known),
            fmt::format("<{}> {}", self->state.name, TextOrNone(text)));
}

constexpr hf_module_api kApi{
    .size = sizeof(hf_module_api),
    .version = 1,
    .describe = Describe,
    .command_add = AddCommand,
    .setting = SettingOf,
    .args = ArgsOf,
    .run = Run,
    .now_ms = [](hf_call* call) noexcept { return int64_t{call->call.now_ms()}; },
    .random = [](hf_call* call) noexcept { return call->call.Random(); },
    .type_of = hf_reply_type_of,
    .integer_of = hf_reply_integer,
    .number_of = hf_reply_number,
    .text_of = TextOf,
    .count_of = hf_reply_count,
    .element_of = hf_reply_element,
    .reply_text = [](hf_call* call, const char* bytes,
                     size_t length) noexcept { call->call.reply().BulkString({bytes, length}); },
    .reply_status =
        [](hf_call* call, const char* text) noexcept {
          call->call.reply().SimpleString(TextOrNone(text));
        },
    .reply_error = [](hf_call* call,
                      const char* text) noexcept { call->call.reply().Error(TextOrNone(text)); },
    .reply_integer = [](hf_call* call,
                        int64_t value) noexcept { call->call.reply().Integer(value); },
    .reply_double = [](hf_call* call, double value) noexcept { call->call.reply().Double(value); },
    .reply_boolean = [](hf_call* call,
                        int value) noexcept { call->call.reply().Boolean(value != 0); },
    .reply_null = [](hf_call* call) noexcept { call->call.reply().Null(); },
    .reply_array = [](hf_call* call, size_t length) noexcept { call->call.reply().Array(length); },
    .reply_map = [](hf_call* call, size_t pairs) noexcept { call->call.reply().Map(pairs); },
    .reply_same = ReplySame,
    .log = Log,
};

}  // namespace

const hf_module_api& ModuleApi() { return kApi; }

}  // namespace holdfast
