/* Gives NULL where there is nothing to say, and -1 for a length. */
#include <holdfast/module.h>

static void Reply(hf_call* call, void* data) {
  const hf_module_api* api = data;
  const hf_text get[] = {{"GET", 3}, {NULL, 0}};
  api->reply_array(call, 6);
  api->reply_text(call, NULL, 0);
  api->reply_status(call, NULL);
  api->reply_error(call, NULL);
  api->reply_same(call, api->run(call, get, 2));
  api->reply_same(call, api->run(call, NULL, 0));
  api->reply_array(call, (size_t)-1);
}

int hf_module_load(const hf_module_api* api, hf_module* self, const hf_text* args, size_t count) {
  const hf_command command = {.size = sizeof(command), .name = "careless", .arity = 1};
  (void)args;
  (void)count;
  if (api->describe(self, NULL, 0) == 0 || api->describe(self, "careless", 1) != 0) return 1;
  if (api->command_add(self, NULL, Reply, NULL) == 0 || api->setting(self, NULL) != NULL) return 1;
  api->log(self, HF_LOG_NOTICE, NULL);
  return api->command_add(self, &command, Reply, (void*)api);
}
