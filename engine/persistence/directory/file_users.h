// Finds out whether files in a data directory belong to another server that is running there. Such
// a server is a store without persistence, which does not lock the directory, or it is Redis.
//
// Any thread may call these functions. They look at the machine's file system and processes, and
// what they cannot see counts as unused.
#pragma once

#include <string>

namespace holdfast {

// Shows other processes, for as long as it exists, that this one uses a name in a directory. It
// creates no file, and several processes may claim the same name.
class NameClaim {
 public:
  NameClaim(const std::string& directory, const std::string& name);
  ~NameClaim();
  NameClaim(const NameClaim&) = delete;
  NameClaim& operator=(const NameClaim&) = delete;

 private:
  const int directory_;
};

bool IsNameClaimed(const std::string& directory, const std::string& name);
// Redis and Valkey make their `dir` the working directory.
bool RedisRunsIn(const std::string& directory);

}  // namespace holdfast
