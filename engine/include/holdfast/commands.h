// All typed commands, and iteration with SCAN. A program that needs only some families compiles
// faster with their own headers. The reference is docs/cpp-api.md.
//
// tools/dev/typed-commands generates this file. Do not edit it by hand.
#pragma once

#include "holdfast/commands/bitmaps.h"
#include "holdfast/commands/bloom.h"
#include "holdfast/commands/connection.h"
#include "holdfast/commands/geo.h"
#include "holdfast/commands/hashes.h"
#include "holdfast/commands/hyperloglog.h"
#include "holdfast/commands/json.h"
#include "holdfast/commands/keys.h"
#include "holdfast/commands/lists.h"
#include "holdfast/commands/pubsub.h"
#include "holdfast/commands/scripts.h"
#include "holdfast/commands/server.h"
#include "holdfast/commands/sets.h"
#include "holdfast/commands/sorted_sets.h"
#include "holdfast/commands/streams.h"
#include "holdfast/commands/strings.h"
#include "holdfast/commands/transactions.h"
#include "holdfast/scan.h"
