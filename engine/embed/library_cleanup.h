// Keeps RocksDB and OpenSSL usable in the destructors and exit handlers of the host program.
//
// Both libraries create global objects on first use, and register their cleanup at that moment.
// exit() would therefore destroy them before an older global of the program that still holds a
// store. RocksDB has no switch for this, and which objects it creates depends on its version and on
// what the store has done. So the libraries' calls that register a cleanup are redirected to this
// file. This also covers the program's own use of the two libraries. It does not work for a library
// that is linked statically.
//
// The cleanups of the process never run. They only free memory and end idle threads, and they are
// not safe: RocksDB's wait for threads that a forked child does not have, and they free the main
// thread's data a second time after pthread_exit.
//
// The state belongs to the process. exit_registration.cc calls each function once. If a process has
// several copies of Holdfast, the calls stay redirected to the first one.
#pragma once

namespace holdfast {

// Discards the exit handlers that the libraries register from now on. It also moves RocksDB's
// cleanup of an ending thread behind the program's thread-local destructors.
void RedirectLibraryCleanup();

// Call it from an exit handler if a store's threads go on running. The objects that RocksDB created
// when it was loaded are then not destroyed either, unless dlopen has loaded it.
void KeepRocksDbUntilExitEnds();

}  // namespace holdfast
