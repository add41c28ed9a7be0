/* Its code cannot leave the process: a symbol of it is unique there, as C++ makes them for `inline`
 * variables. */
#include <holdfast/module.h>

/* It is defined in assembly, because Clang refuses to change the binding of a C variable. */
/* NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): the load must use it. */
extern int staying_version;
__asm__(
    ".pushsection .data\n"
    ".globl staying_version\n"
    ".type staying_version, %gnu_unique_object\n"
    ".size staying_version, 4\n"
    ".balign 4\n"
    "staying_version: .long 1\n"
    ".popsection");

int hf_module_load(const hf_module_api* api, hf_module* self, const hf_text* args, size_t count) {
  (void)args;
  (void)count;
  return api->describe(self, "staying", staying_version);
}
