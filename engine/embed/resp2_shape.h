// Gives a Reply the types that a RESP2 client would see.
#pragma once

#include "holdfast/reply.h"

namespace holdfast {

// Maps, sets and pushes become arrays, and booleans become integers. Doubles, big numbers and
// verbatim strings become bulk strings.
void ReshapeForResp2(Reply& reply);

}  // namespace holdfast
