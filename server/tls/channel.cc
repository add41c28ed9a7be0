#include "server/tls/channel.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>

#include "holdfast/check.h"

namespace holdfast::server::tls {
namespace {

constexpr size_t kRecordBytes = 16 << 10;       // the most that one can carry
constexpr size_t kMostUnsentBytes = 256 << 10;  // encrypted ahead of the socket
constexpr size_t kKeptBytes = 4 << 10;          // an idle connection keeps no more
// Of OpenSSL's own, as measured.
constexpr size_t kIdleBytes = 18 << 10;
constexpr size_t kHandshakeBytes = 75 << 10;

// A BIO that appends to a std::string.
int Append(BIO* bio, const char* bytes, int size) {
  static_cast<std::string*>(BIO_get_data(bio))->append(bytes, static_cast<size_t>(size));
  return size;
}

long Control(BIO* /*bio*/, int command, long /*number*/, void* /*pointer*/) {
  return command == BIO_CTRL_FLUSH ? 1 : 0;
}

const BIO_METHOD* AppendMethod() {
  static const BIO_METHOD* const kMethod = [] {
    BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "text");
    HF_CHECK(made != nullptr && BIO_meth_set_write(made, Append) == 1 &&
             BIO_meth_set_ctrl(made, Control) == 1);
    return made;
  }();
  return kMethod;
}

BIO* Writer(std::string& text) {
  BIO* bio = BIO_new(AppendMethod());
  HF_CHECK(bio != nullptr);
  BIO_set_data(bio, &text);
  BIO_set_init(bio, 1);
  return bio;
}

// What is to be written, in pieces of one record. Small parts are joined: each record costs 22
// bytes and a call of the cipher.
class Records {
 public:
  explicit Records(std::span<const std::string_view> parts) : parts_(parts) {}

  // Empty: that was all. Valid until the next call.
  std::string_view Next() {
    Skip();
    if (parts_.empty()) return {};
    const std::string_view rest = parts_.front().substr(at_, kRecordBytes);
    if (rest.size() == kRecordBytes || parts_.size() == 1) {
      at_ += rest.size();
      return rest;
    }
    size_t joined = 0;
    for (; !parts_.empty() && joined < kRecordBytes; Skip()) {
      const size_t taken = parts_.front().copy(&room_[joined], kRecordBytes - joined, at_);
      joined += taken;
      at_ += taken;
    }
    return {room_.data(), joined};
  }

 private:
  void Skip() {
    for (; !parts_.empty() && at_ == parts_.front().size(); at_ = 0) parts_ = parts_.subspan(1);
  }

  std::span<const std::string_view> parts_;
  size_t at_ = 0;  // in the first of them
  std::array<char, kRecordBytes> room_;
};

std::vector<std::string> Uris(const X509* certificate) {
  std::vector<std::string> names;
  auto* all = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  for (int i = 0; i < sk_GENERAL_NAME_num(all); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(all, i);
    if (name->type != GEN_URI) continue;
    const auto* text =
        reinterpret_cast<const char*>(ASN1_STRING_get0_data(name->d.uniformResourceIdentifier));
    std::string uri(text,
                    static_cast<size_t>(ASN1_STRING_length(name->d.uniformResourceIdentifier)));
    if (!uri.empty() && uri.find('\0') == std::string::npos) names.push_back(std::move(uri));
  }
  GENERAL_NAMES_free(all);
  return names;
}

}  // namespace

Channel::~Channel() {
  if (session_ == nullptr) return;
  ERR_clear_error();
  if (open_ && says_goodbye_) {
    SSL_shutdown(session_);
    static_cast<void>(Flush());  // after an error an alert, which says what was wrong
  }
  SSL_free(session_);
  ERR_clear_error();
}

void Channel::StartSession() {
  HF_CHECK(session_ == nullptr);
  session_ = context_->NewSession();
  SSL_set_bio(session_, BIO_new_socket(fd_, BIO_NOCLOSE), Writer(encrypted_));
}

void Channel::BecomeDialler(std::string_view preface) {
  StartSession();
  SSL_set_connect_state(session_);
  encrypted_ = preface;
}

Channel::Progress Channel::Handshake() {
  HF_CHECK(!open_);
  if (session_ == nullptr) StartSession();
  ERR_clear_error();
  const int result = SSL_do_handshake(session_);
  const int error = SSL_get_error(session_, result);
  open_ = result == 1;
  const bool waits = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE;
  const bool failed = !open_ && !waits;
  if (failed && ERR_peek_last_error() != 0) failure_ = LastReason();
  if (!Flush() || failed) return Progress::kFailed;  // with an alert that says why
  return open_ ? Progress::kDone : Progress::kWaits;
}

ssize_t Channel::Read(char* room, size_t size) {
  HF_CHECK(open_ && size > 0);
  if (early_.empty()) [[likely]]
    return ReadOn(room, size);
  const size_t taken = early_.copy(room, size);
  early_.erase(0, taken);
  has_input_ = true;  // perhaps: who asks will see
  return static_cast<ssize_t>(taken);
}

bool Channel::LookAhead() {
  std::array<char, 4096> room;
  while (MayLookAhead()) {
    const ssize_t read = ReadOn(room.data(), room.size());
    if (read <= 0) break;
    early_.append(room.data(), static_cast<size_t>(read));
  }
  return !ended_;
}

// Whether OpenSSL holds more is asked before it is told to read again: that would ask the socket.
// Some records are answered (with new keys): who sends these and reads nothing is let go.
ssize_t Channel::ReadOn(char* room, size_t size) {
  has_input_ = false;
  size_t read = 0;
  ERR_clear_error();
  ended_ = ended_ || UnsentBytes() > 2 * kMostUnsentBytes;
  while (!ended_ && read < size) {
    size_t more = 0;
    if (SSL_read_ex(session_, room + read, size - read, &more) != 1) {
      const int error = SSL_get_error(session_, 0);
      ended_ = error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE;
      if (error == SSL_ERROR_SSL) failure_ = LastReason();
      has_input_ = ended_ && read > 0;  // that it has ended
      break;
    }
    read += more;
    has_input_ = SSL_has_pending(session_) == 1;
    if (!has_input_) break;
  }
  if (read > 0 || ended_) return static_cast<ssize_t>(read);
  errno = EAGAIN;
  return -1;
}

bool Channel::Encrypt(std::string_view bytes) {
  size_t taken = 0;
  if (SSL_write_ex(session_, bytes.data(), bytes.size(), &taken) == 1 && taken == bytes.size())
    return true;
  errno = EPROTO;
  return false;
}

ssize_t Channel::Write(std::span<const std::string_view> parts) {
  HF_CHECK(open_);
  if (UnsentBytes() >= kMostUnsentBytes && !Flush()) return -1;
  if (UnsentBytes() >= kMostUnsentBytes) {
    errno = EAGAIN;
    return -1;
  }
  ERR_clear_error();
  Records records(parts);
  size_t written = 0;
  while (UnsentBytes() < kMostUnsentBytes) {
    const std::string_view record = records.Next();
    if (record.empty()) break;
    if (!Encrypt(record)) return -1;
    written += record.size();
  }
  return static_cast<ssize_t>(written);
}

bool Channel::Flush() {
  while (sent_ < encrypted_.size()) {
    const ssize_t sent = ::send(fd_, encrypted_.data() + sent_, UnsentBytes(), MSG_NOSIGNAL);
    if (sent < 0 && errno == EINTR) continue;
    if (sent < 0) {
      encrypted_.erase(0, sent_);
      sent_ = 0;
      return errno == EAGAIN || errno == EWOULDBLOCK;
    }
    sent_ += static_cast<size_t>(sent);
  }
  encrypted_.clear();
  sent_ = 0;
  if (encrypted_.capacity() > kKeptBytes) std::string().swap(encrypted_);
  return true;
}

size_t Channel::HeldBytes() const {
  const size_t of_session = session_ == nullptr ? 0 : open_ ? kIdleBytes : kHandshakeBytes;
  return sizeof(Channel) + encrypted_.capacity() + early_.capacity() + of_session;
}

bool Channel::HasPeerCertificate() const {
  return open_ && SSL_get0_peer_certificate(session_) != nullptr &&
         SSL_get_verify_result(session_) == X509_V_OK;
}

std::string Channel::PeerName() const {
  return HasPeerCertificate() ? CommonNameOf(SSL_get0_peer_certificate(session_)) : std::string();
}

std::string Channel::CertificateProblem() const {
  const long verdict = session_ == nullptr ? X509_V_OK : SSL_get_verify_result(session_);
  if (verdict == X509_V_ERR_HOSTNAME_MISMATCH) {
    return "the certificate has none of the names in tls-expected-peer-name; if this is the right "
           "server, add one of its names there";
  }
  return verdict == X509_V_OK ? "" : X509_verify_cert_error_string(verdict);
}

std::optional<std::vector<std::string>> Channel::UserNames() const {
  if (!HasPeerCertificate() || context_->user_from() == UserFrom::kNowhere) return std::nullopt;
  X509* certificate = SSL_get0_peer_certificate(session_);
  if (context_->user_from() == UserFrom::kUri) return Uris(certificate);
  std::vector<std::string> names;
  if (std::string name = CommonNameOf(certificate); !name.empty()) names.push_back(std::move(name));
  return names;
}

}  // namespace holdfast::server::tls
