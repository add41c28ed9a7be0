/* c_program DIRECTORY COMMAND... runs the command and prints its reply. c_program DIRECTORY listens
 * instead, and prints its port. It then waits for the end of its input without closing the store.
 */
#include <holdfast/c.h>
#include <holdfast/c_listen.h>
#include <stdio.h>
#include <string.h>

enum { kMostWords = 8 };

static int Fail(const char* error) {
  fprintf(stderr, "%s\n", error);
  return 1;
}

int main(int argc, char** argv) {
  if (argc < 2 || argc > 2 + kMostWords) return Fail("usage: c_program DIRECTORY [COMMAND...]");
  char* error = NULL;
  hf_db* db = hf_open(argv[1], NULL, 0, &error);
  if (db == NULL) return Fail(error);
  if (argc == 2) {
    const char* address = "127.0.0.1";
    const hf_listen_options options = {
        .size = sizeof options, .addresses = &address, .address_count = 1, .port = 0, .threads = 1};
    const hf_listener* listener = hf_listen(db, &options, &error);
    if (listener == NULL) return Fail(error);
    printf("%d\n", hf_listener_port(listener));
  } else {
    size_t lengths[kMostWords];
    for (int i = 2; i < argc; ++i) lengths[i - 2] = strlen(argv[i]);
    const hf_reply* reply =
        hf_execute(hf_session_new(db), (const char* const*)argv + 2, lengths, (size_t)argc - 2);
    size_t length = 0;
    puts(hf_reply_text(reply, &length));
  }
  fflush(stdout);
  getchar();
  return 0;
}
