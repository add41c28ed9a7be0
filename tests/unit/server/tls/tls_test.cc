#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <memory>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/check.h"
#include "server/tls/channel.h"
#include "server/tls/context.h"

namespace holdfast::server::tls {
namespace {

namespace fs = std::filesystem;
using testing::ElementsAre;
using testing::HasSubstr;

constexpr long kDay = 24 * 60 * 60;

std::string PemOf(const auto& print) {
  BIO* bio = BIO_new(BIO_s_mem());
  HF_CHECK(print(bio) == 1);
  char* text = nullptr;
  const long size = BIO_get_mem_data(bio, &text);
  std::string pem(text, static_cast<size_t>(size));
  BIO_free(bio);
  return pem;
}

struct Pair {
  Key key = Key(EVP_EC_gen("P-256"));
  Certificate certificate = Certificate(X509_new());

  std::string CertificatePem() const {
    return PemOf([&](BIO* bio) { return PEM_write_bio_X509(bio, certificate.get()); });
  }
  std::string KeyPem() const {
    return PemOf([&](BIO* bio) {
      return PEM_write_bio_PrivateKey(bio, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
    });
  }
};

// For `name`, signed by `signer` or by itself, valid for so many days from yesterday on.
Pair Sign(const std::string& name, const Pair* signer = nullptr, long days = 30) {
  Pair made;
  X509* certificate = made.certificate.get();
  static long serial = 0;
  X509_set_version(certificate, 2);
  ASN1_INTEGER_set(X509_get_serialNumber(certificate), ++serial);
  X509_gmtime_adj(X509_getm_notBefore(certificate), -kDay);
  X509_gmtime_adj(X509_getm_notAfter(certificate), (days - 1) * kDay);
  X509_set_pubkey(certificate, made.key.get());
  X509_NAME* subject = X509_get_subject_name(certificate);
  X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>(name.data()),
                             static_cast<int>(name.size()), -1, 0);
  const Pair& by = signer == nullptr ? made : *signer;
  X509_set_issuer_name(certificate, X509_get_subject_name(by.certificate.get()));
  if (signer == nullptr) {
    X509_EXTENSION* may_sign =
        X509V3_EXT_conf_nid(nullptr, nullptr, NID_basic_constraints, "critical,CA:TRUE");
    X509_add_ext(certificate, may_sign, -1);
    X509_EXTENSION_free(may_sign);
  }
  HF_CHECK(X509_sign(certificate, by.key.get(), EVP_sha256()) > 0);
  return made;
}

class TlsTest : public testing::Test {
 protected:
  TlsTest() { fs::create_directories(folder_); }
  ~TlsTest() override { fs::remove_all(folder_); }

  std::string Write(const std::string& name, const std::string& text) const {
    const std::string path = (folder_ / name).string();
    std::ofstream(path, std::ios::binary) << text;
    return path;
  }
  CertificateFiles Save(const Pair& pair, const std::string& name) const {
    return {Write(name + ".crt", pair.CertificatePem()), Write(name + ".key", pair.KeyPem())};
  }
  Settings SettingsFor(const Pair& server) const {
    Settings settings;
    settings.certificates = {Save(server, "server")};
    settings.ca_paths = {Write("authority.crt", ca_.CertificatePem())};
    return settings;
  }
  std::string RefusalOf(const Settings& settings) const {
    const auto made = Context::Make(settings);
    return made ? "none" : made.error().message;
  }

  const fs::path folder_ = fs::temp_directory_path() / ("holdfast-tls-" + std::to_string(getpid()));
  const Pair ca_ = Sign("authority");
};

// A client and a channel, at both ends of a pair of sockets with little room.
class Talk {
 public:
  Talk(std::shared_ptr<const Context> context, const Pair* shown, int version)
      : client_context_(SSL_CTX_new(TLS_client_method())) {
    HF_CHECK(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets_) == 0);
    SSL_CTX_set_min_proto_version(client_context_, version);
    SSL_CTX_set_max_proto_version(client_context_, version);
    if (shown != nullptr) {
      SSL_CTX_use_certificate(client_context_, shown->certificate.get());
      SSL_CTX_use_PrivateKey(client_context_, shown->key.get());
    }
    SSL_CTX_set_mode(client_context_,
                     SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    client = SSL_new(client_context_);
    SSL_set_fd(client, sockets_[0]);
    channel = std::make_unique<Channel>(std::move(context), sockets_[1]);
  }
  ~Talk() {
    SSL_free(client);
    SSL_CTX_free(client_context_);
    channel.reset();
    ::close(sockets_[0]);
    ::close(sockets_[1]);
  }

  Channel::Progress Begin() {
    Channel::Progress progress = Channel::Progress::kWaits;
    for (int i = 0; i < 10 && progress == Channel::Progress::kWaits; ++i) {
      SSL_connect(client);
      progress = channel->Handshake();
    }
    SSL_connect(client);
    return progress;
  }
  // What has come for the client.
  std::string Hear() {
    std::string heard;
    char bytes[5000];
    for (int size; (size = SSL_read(client, bytes, sizeof(bytes))) > 0;)
      heard.append(bytes, static_cast<size_t>(size));
    return heard;
  }

  SSL* client;
  std::unique_ptr<Channel> channel;

 private:
  SSL_CTX* client_context_;
  int sockets_[2];
};

std::string RandomText(std::mt19937_64& random, size_t size) {
  std::string text(size, '\0');
  std::ranges::generate(text, [&] { return static_cast<char>(random()); });
  return text;
}

// Both ways at once, with pieces and room of any size: nothing is lost, doubled or turned round.
TEST_F(TlsTest, CarriesAllBytesInOrder) {
  const Pair client = Sign("client", &ca_);
  const auto context = *Context::Make(SettingsFor(Sign("server", &ca_)));
  std::mt19937_64 random(7);
  for (const int version : {TLS1_2_VERSION, TLS1_3_VERSION}) {
    Talk talk(context, &client, version);
    ASSERT_EQ(talk.Begin(), Channel::Progress::kDone);
    EXPECT_TRUE(talk.channel->HasPeerCertificate());
    const std::string asked = RandomText(random, 1'000'000);
    const std::string answer = RandomText(random, 2'000'000);
    size_t said = 0, answered = 0;
    std::string read, heard;
    std::string room(70'000, '\0');
    while (read.size() < asked.size() || heard.size() < answer.size()) {
      const size_t saying = std::min<size_t>(asked.size() - said, random() % 40'000);
      const int sent =
          saying == 0 ? 0 : SSL_write(talk.client, &asked[said], static_cast<int>(saying));
      said += static_cast<size_t>(std::max(sent, 0));
      const ssize_t got = talk.channel->Read(room.data(), 1 + random() % room.size());
      ASSERT_NE(got, 0);
      if (got > 0) read.append(room, 0, static_cast<size_t>(got));
      std::vector<std::string_view> parts;
      for (size_t from = answered; parts.size() < 32 && from < answer.size();) {
        const size_t size = random() % (random() % 4 == 0 ? 60'000 : 300);
        parts.push_back(std::string_view(answer).substr(from, size));
        from += parts.back().size();
      }
      const ssize_t written = talk.channel->Write(parts);
      if (written > 0) answered += static_cast<size_t>(written);
      ASSERT_TRUE(talk.channel->Flush());
      if (random() % 4 == 0) heard += talk.Hear();
    }
    EXPECT_TRUE(read == asked);
    EXPECT_TRUE(heard == answer);
  }
}

// What the socket no longer has must be asked for: nobody else will tell of it.
TEST_F(TlsTest, SaysThatMoreHasComeThanWasRead) {
  Settings settings = SettingsFor(Sign("server", &ca_));
  settings.client_certificates = ClientCertificates::kNone;
  Talk talk(*Context::Make(settings), nullptr, TLS1_3_VERSION);
  ASSERT_EQ(talk.Begin(), Channel::Progress::kDone);
  for (int i = 0; i < 3; ++i) ASSERT_EQ(SSL_write(talk.client, "abcdef", 6), 6);
  char bytes[18];
  EXPECT_EQ(talk.channel->Read(bytes, 4), 4);
  EXPECT_TRUE(talk.channel->HasInput());
  EXPECT_EQ(talk.channel->Read(bytes, sizeof(bytes)), 14);
  EXPECT_FALSE(talk.channel->HasInput());
  EXPECT_EQ(talk.channel->Read(bytes, sizeof(bytes)), -1);
  ASSERT_EQ(SSL_write(talk.client, "end", 3), 3);
  SSL_shutdown(talk.client);
  EXPECT_EQ(talk.channel->Read(bytes, sizeof(bytes)), 3);
  EXPECT_EQ(talk.channel->Read(bytes, sizeof(bytes)), 0);
}

TEST_F(TlsTest, RefusesClientsWithoutAGoodCertificate) {
  const auto context = *Context::Make(SettingsFor(Sign("server", &ca_)));
  const Pair stranger = Sign("stranger");
  const Pair late = Sign("late", &ca_, 0);
  for (const Pair* shown : {static_cast<const Pair*>(nullptr), &stranger, &late}) {
    Talk talk(context, shown, TLS1_3_VERSION);
    EXPECT_EQ(talk.Begin(), Channel::Progress::kFailed);
    EXPECT_THAT(talk.channel->failure(), HasSubstr("certificate"));
  }
}

TEST_F(TlsTest, NamesTheFileThatIsOfNoUse) {
  const Pair server = Sign("server", &ca_);
  Settings settings = SettingsFor(server);
  settings.certificates[0].key = Save(Sign("other"), "other").key;
  EXPECT_THAT(RefusalOf(settings), HasSubstr("does not belong to the certificate"));
  settings.certificates[0] = Save(Sign("late", &ca_, 0), "late");
  EXPECT_THAT((*Context::Make(settings))->Warnings(),
              ElementsAre(HasSubstr("late.crt: the certificate of 'CN = late' has expired")));
  settings.certificates[0] = Save(server, "server");
  settings.ca_paths = {Write("notes", "no certificate")};
  EXPECT_THAT(RefusalOf(settings),
              HasSubstr("notes: the file contains no certificate in PEM format"));
}

// The intermediate is among the authorities: clients that know the root alone need it.
TEST_F(TlsTest, CompletesItsChain) {
  Pair between = Sign("between", &ca_);
  X509_EXTENSION* may_sign =
      X509V3_EXT_conf_nid(nullptr, nullptr, NID_basic_constraints, "critical,CA:TRUE");
  X509_add_ext(between.certificate.get(), may_sign, -1);
  X509_EXTENSION_free(may_sign);
  HF_CHECK(X509_sign(between.certificate.get(), ca_.key.get(), EVP_sha256()) > 0);
  Settings settings = SettingsFor(Sign("server", &between));
  settings.client_certificates = ClientCertificates::kNone;
  settings.ca_paths.push_back(Write("between.crt", between.CertificatePem()));
  Talk talk(*Context::Make(settings), nullptr, TLS1_3_VERSION);
  ASSERT_EQ(talk.Begin(), Channel::Progress::kDone);
  EXPECT_EQ(sk_X509_num(SSL_get_peer_cert_chain(talk.client)), 2);
}

TEST_F(TlsTest, ReadsUsersFromCertificates) {
  Settings settings = SettingsFor(Sign("server", &ca_));
  settings.user_from = UserFrom::kCommonName;
  const auto context = *Context::Make(settings);
  const Pair alice = Sign("alice", &ca_);
  const Pair nearly = Sign(std::string("alice\0.evil", 11), &ca_);
  for (const Pair* shown : {&alice, &nearly}) {
    Talk talk(context, shown, TLS1_3_VERSION);
    ASSERT_EQ(talk.Begin(), Channel::Progress::kDone);
    const std::vector<std::string> expected(shown == &alice ? 1 : 0, "alice");
    EXPECT_EQ(talk.channel->UserNames(), expected);
  }
}

}  // namespace
}  // namespace holdfast::server::tls
