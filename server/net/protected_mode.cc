#include "server/net/protected_mode.h"

namespace holdfast::server {

constexpr std::string_view kProtectedReply =
    "-DENIED Holdfast is running in protected mode because protected mode is enabled and no "
    "password is set for the default user. In this mode connections are only accepted from the "
    "loopback interface. To connect from another host, do one of the following on the server's "
    "host: "
    "1) set a password with 'CONFIG SET requirepass <password>', or with 'requirepass' in the "
    "configuration "
    "file; 2) create a user with 'ACL SETUSER <name> on ><password> ~* &* +@all', then disable the "
    "default user with 'ACL SETUSER default off'; 3) require client certificates with "
    "'tls-port' and 'tls-auth-clients yes'; 4) disable protected mode with "
    "'protected-mode no', if no untrusted host can reach the server.\r\n";

constexpr std::string_view kClosedContainerReply =
    "-DENIED Holdfast was started without a password, so it serves no clients from outside its "
    "container. Start the container with HOLDFAST_PASSWORD or HOLDFAST_PASSWORD_FILE. To let "
    "everyone connect without a password, add the option '--protected-mode no'.\r\n";

bool ReachedDefaultBind(const ConnectionAddresses& addresses) {
  return addresses.unix_socket || addresses.local.starts_with("127.0.0.1:") ||
         addresses.local.starts_with("[::1]:");
}

bool IsProtectedFrom(const ConnectionAddresses& addresses, Store& store) {
  return !addresses.IsLocal() && store.config().Bool("protected-mode") &&
         !store.core().users().LoginNeeded();
}

}  // namespace holdfast::server
