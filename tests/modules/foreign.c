/* What a module of Redis shows, and nothing else. */
/* NOLINTNEXTLINE(readability-identifier-naming): Redis looks for this name. */
__attribute__((visibility("default"))) int RedisModule_OnLoad(void* context, void** args,
                                                              int count);

int RedisModule_OnLoad(void* context, void** args, int count) {
  (void)context;
  (void)args;
  return count;
}
