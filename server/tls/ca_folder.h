// Chooses the files of a folder of certificate authorities that are trusted.
//
// OpenSSL, and so Redis, finds an authority only under a hash name such as "5ed36f99.0", which
// `openssl rehash` creates; operators retire an authority by removing that name. So in a folder
// that has hash names only those count. In a folder that has none, every file counts.
//
// Any thread may call it. A folder that cannot be read has no files.
#pragma once

#include <string>
#include <vector>

namespace holdfast::server::tls {

struct CaFiles {
  std::vector<std::string> trusted;
  // The other files, except those that hold nothing but trusted certificates, such as the targets
  // of the hash links.
  std::vector<std::string> passed_over;
};

CaFiles ChooseCaFiles(const std::string& folder);

}  // namespace holdfast::server::tls
