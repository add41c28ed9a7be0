// Chooses the files of a folder of certificate authorities that are trusted.
//
// OpenSSL, and so Redis, finds an authority only under a hash name such as "5ed36f99.0", which
// `openssl rehash` creates; operators retire an authority by removing that name. So in a folder
// that has hash names only those count. In a folder that has never had one, the files whose names
// end in .crt or .pem count.
//
// Whoever loads the folders repeatedly owns a CaFolderRules, and any thread may call it. A folder
// that cannot be read has no files.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "engine/support/mutex.h"

namespace holdfast::server::tls {

struct CaFiles {
  std::vector<std::string> trusted;
  // The other files, except those that hold nothing but trusted certificates, such as the targets
  // of the hash links. Without hash names, only files that hold certificates are listed.
  std::vector<std::string> passed_over;
  bool lacks_hash_names = false;  // The endings of the names have decided.
};

// Remembers the folders that have had hash names. Otherwise the removal of a folder's last hash
// name would make a reload trust the retired file again.
class CaFolderRules {
 public:
  // Looks at the folder, and returns true if it has hash names or had one at an earlier call.
  bool NeedsHashNames(const std::string& folder);
  CaFiles ChooseFiles(const std::string& folder);

 private:
  Mutex mutex_;
  std::set<std::string> hashed_folders_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::server::tls
