// Reads certificates and keys from PEM files as people, Windows and editors save them: with a byte
// order mark, in UTF-16, with text between the blocks, or in any order. Any thread may call these
// functions. An error is one line that names the file.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "holdfast/result.h"

struct evp_pkey_st;
struct x509_st;

namespace holdfast::server::tls {

struct Free {
  void operator()(x509_st* certificate) const;
  void operator()(evp_pkey_st* key) const;
};
using Certificate = std::unique_ptr<x509_st, Free>;
using Key = std::unique_ptr<evp_pkey_st, Free>;

Result<std::string> ReadPem(const std::string& path);
// What a folder has, in order; as far as it can be read. Nothing if it is a file.
std::vector<std::string> MembersOf(const std::string& path);
// All that the text has. None is an error; so is one that cannot be read.
Result<std::vector<Certificate>> CertificatesIn(const std::string& pem, const std::string& path);
Result<Key> KeyIn(const std::string& pem, const std::string& path, const std::string& password);
// Of a key exchange.
Result<Key> ParametersIn(const std::string& pem, const std::string& path);

// The result is empty if the subject has no common name, several of them, or one with a NUL, since
// such a name might be read as another.
std::string CommonNameOf(const x509_st* certificate);

// What OpenSSL said last on this thread.
std::string LastReason();

}  // namespace holdfast::server::tls
