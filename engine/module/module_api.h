// Implements the function table that modules receive (holdfast/module.h), and its handles. The
// table never changes. A handle belongs to its creator, and one thread at a time uses it.
#pragma once

#include "engine/module/module_handle.h"
#include "holdfast/module.h"

namespace holdfast {

const hf_module_api& ModuleApi();

}  // namespace holdfast
