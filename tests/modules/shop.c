/* The shop of tests/unit/engine/commands/shop.h as a module in C. With the argument "fail" it does
 * not want to be loaded, after it has added its commands. */
#include <holdfast/module.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): it is set at load time. */
static const hf_module_api* api;

static hf_text Text(const char* bytes) {
  const hf_text result = {bytes, strlen(bytes)};
  return result;
}

static int64_t NumberIn(hf_call* call, hf_text key) {
  const hf_text get[] = {Text("GET"), key};
  const hf_text value = api->text_of(api->run(call, get, 2));
  return value.length == 0 ? 0 : strtoll(value.bytes, NULL, 10);
}

static void Reserve(hf_call* call, void* data) {
  const hf_text* args = api->args(call, NULL);
  char count[32] = {0};
  (void)data;
  memcpy(count, args[3].bytes, args[3].length < 31 ? args[3].length : 31);
  const int64_t left = NumberIn(call, args[1]);
  if (left < strtoll(count, NULL, 10)) {
    char error[64];
    snprintf(error, sizeof(error), "OUTOFSTOCK only %lld left", (long long)left);
    api->reply_error(call, error);
    return;
  }
  const hf_text take[] = {Text("DECRBY"), args[1], args[3]};
  const hf_text put[] = {Text("INCRBY"), args[2], args[3]};
  const hf_reply* rest = api->run(call, take, 3);
  const hf_reply* basket = api->run(call, put, 3);
  api->reply_array(call, 2);
  api->reply_integer(call, api->integer_of(rest));
  api->reply_same(call, basket);
}

static void Total(hf_call* call, void* data) {
  size_t count = 0;
  const hf_text* args = api->args(call, &count);
  int64_t sum = 0;
  (void)data;
  for (size_t i = 1; i < count; ++i) sum += NumberIn(call, args[i]);
  api->reply_integer(call, sum);
}

static void Cheat(hf_call* call, void* data) {
  const hf_text set[] = {Text("SET"), api->args(call, NULL)[1], Text("x")};
  (void)data;
  api->reply_same(call, api->run(call, set, 3));
}

static void Show(hf_call* call, void* data) {
  (void)data;
  api->reply_array(call, 6);
  api->reply_text(call, "bulk", 5);
  api->reply_status(call, "plain");
  api->reply_integer(call, 5);
  api->reply_double(call, 2.5);
  api->reply_null(call);
  api->reply_map(call, 1);
  api->reply_text(call, "a", 1);
  api->reply_integer(call, 1);
}

/* One handler for two commands: `data` is what it runs. */
static void RunOnKey(hf_call* call, void* data) {
  const hf_text command[] = {Text(data), api->args(call, NULL)[2]};
  api->reply_same(call, api->run(call, command, 2));
}

int hf_module_load(const hf_module_api* given, hf_module* self, const hf_text* args, size_t count) {
  static const hf_key_arguments kTwo = {.first = 1, .last = 2}, kOne = {.first = 1},
                                kAll = {.first = 1, .last = -1}, kSecond = {.first = 2};
  static const struct {
    hf_command command;
    hf_handler handler;
    void* data;
  } kCommands[] = {
      {{.name = "Shop.Reserve",
        .arity = 4,
        .flags = "write denyoom",
        .categories = "string",
        .keys = &kTwo,
        .key_count = 1,
        .summary = "Moves some of the stock into a basket."},
       Reserve,
       NULL},
      {{.name = "shop.total", .arity = -2, .flags = "readonly", .keys = &kAll, .key_count = 1},
       Total,
       NULL},
      {{.name = "shop.cheat", .arity = 2, .flags = "readonly", .keys = &kOne, .key_count = 1},
       Cheat,
       NULL},
      {{.name = "shop.show", .arity = 1}, Show, NULL},
      {{.name = "shelf|clear", .arity = 3, .flags = "write", .keys = &kSecond, .key_count = 1},
       RunOnKey,
       "DEL"},
      {{.name = "shelf|size", .arity = 3, .flags = "readonly", .keys = &kSecond, .key_count = 1},
       RunOnKey,
       "STRLEN"}};
  api = given;
  if (!HF_HAS(api, log) || api->describe(self, "shop", 3) != 0) return 1;
  const hf_text* greeting = api->setting(self, "shop.greeting");
  if (greeting != NULL) api->log(self, HF_LOG_NOTICE, greeting->bytes);
  for (size_t i = 0; i < sizeof(kCommands) / sizeof(kCommands[0]); ++i) {
    hf_command command = kCommands[i].command;
    command.size = sizeof(command);
    if (api->command_add(self, &command, kCommands[i].handler, kCommands[i].data) != 0) return 1;
  }
  return count == 1 && args[0].length == 4 && memcmp(args[0].bytes, "fail", 4) == 0;
}
