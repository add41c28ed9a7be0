/* Its code cannot leave the process: a symbol of it is unique there, as C++ makes them for `inline`
 * variables. */
#include <holdfast/module.h>

/* NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): the load must use it. */
int staying_version = 1;
__asm__(".type staying_version, %gnu_unique_object");

int hf_module_load(const hf_module_api* api, hf_module* self, const hf_text* args, size_t count) {
  (void)args;
  (void)count;
  return api->describe(self, "staying", staying_version);
}
