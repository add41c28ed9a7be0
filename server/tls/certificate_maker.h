// Creates the certificates with which the nodes of a cluster authenticate each other.
// Any thread may call it. An error is one line for the operator.
#pragma once

#include <span>
#include <string>

#include "holdfast/file_system.h"
#include "holdfast/result.h"

namespace holdfast::server::tls {

// Creates `directory` and an authority in it (ca.crt and ca.key), unless they exist. Then it
// creates NAME.crt and NAME.key for each name. The certificates serve both ends of a connection for
// ten years, and only their owner can read the keys.
//
// No file is ever overwritten. A name that has both of its files is skipped, so the call can be
// repeated. A name that has only one of them is an error.
Status MakePeerCertificates(FileSystem& files, const std::string& directory,
                            std::span<const std::string> names);

}  // namespace holdfast::server::tls
