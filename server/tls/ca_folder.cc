#include "server/tls/ca_folder.h"

#include <fmt/core.h>
#include <openssl/evp.h>
#include <openssl/x509.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <filesystem>
#include <set>
#include <system_error>
#include <utility>

#include "server/tls/pem.h"

namespace holdfast::server::tls {
namespace {

constexpr size_t kHashNameDigits = 8;

std::string FileNameOf(const std::string& path) { return std::filesystem::path(path).filename(); }

bool HasHashName(const std::string& path) {
  const std::string name = FileNameOf(path);
  return name.size() > kHashNameDigits + 1 &&
         name.find_first_not_of("0123456789abcdef") == kHashNameDigits &&
         name[kHashNameDigits] == '.' &&
         name.find_first_not_of("0123456789", kHashNameDigits + 1) == std::string::npos;
}

// A file that cannot be read, or that holds something else, has none.
std::vector<Certificate> CertificatesOfFile(const std::string& path) {
  const auto pem = ReadPem(path);
  if (!pem) return {};
  auto found = CertificatesIn(*pem, path);
  if (!found) return {};
  return *std::move(found);
}

std::string FingerprintOf(const Certificate& certificate) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  X509_digest(certificate.get(), EVP_sha256(), digest.data(), &size);
  return {digest.begin(), digest.begin() + size};
}

// OpenSSL opens the file only when it looks for a subject that has the hash in the file's name.
bool IsNamedAfter(const std::string& path, const Certificate& certificate) {
  const std::string hash = fmt::format("{:08x}", X509_subject_name_hash(certificate.get()));
  return FileNameOf(path).starts_with(hash);
}

// Operators retire an authority by renaming its file, and editors and packages leave old copies.
CaFiles ChooseByEnding(const std::vector<std::string>& members) {
  CaFiles files{.trusted = {}, .passed_over = {}, .lacks_hash_names = true};
  for (const std::string& path : members) {
    if (path.ends_with(".crt") || path.ends_with(".pem")) {
      files.trusted.push_back(path);
    } else if (!CertificatesOfFile(path).empty()) {
      files.passed_over.push_back(path);
    }
  }
  return files;
}

}  // namespace

bool CaFolderRules::NeedsHashNames(const std::string& folder) {
  const bool has_hash_names = std::ranges::any_of(MembersOf(folder), HasHashName);
  const std::string name = (std::filesystem::path(folder) / "").lexically_normal();
  const MutexLock lock(mutex_);
  if (has_hash_names) hashed_folders_.insert(name);
  return hashed_folders_.contains(name);
}

CaFiles CaFolderRules::ChooseFiles(const std::string& folder) {
  const std::vector<std::string> members = MembersOf(folder);
  if (!NeedsHashNames(folder)) return ChooseByEnding(members);
  CaFiles files;
  std::set<std::string> fingerprints;
  std::vector<std::string> others;
  for (const std::string& path : members) {
    std::vector<Certificate> found;
    if (HasHashName(path)) found = CertificatesOfFile(path);
    if (std::ranges::none_of(found, [&](const auto& one) { return IsNamedAfter(path, one); })) {
      others.push_back(path);
      continue;
    }
    files.trusted.push_back(path);
    for (const Certificate& certificate : found) fingerprints.insert(FingerprintOf(certificate));
  }
  const auto is_trusted = [&](const auto& one) {
    return fingerprints.contains(FingerprintOf(one));
  };
  for (const std::string& path : others) {
    std::error_code failed;
    if (std::filesystem::is_directory(path, failed)) continue;
    const std::vector<Certificate> found = CertificatesOfFile(path);
    if (found.empty() || !std::ranges::all_of(found, is_trusted)) files.passed_over.push_back(path);
  }
  return files;
}

}  // namespace holdfast::server::tls
