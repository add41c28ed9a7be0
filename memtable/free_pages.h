// Gives the free pages of glibc's allocator back to the kernel. It locks each arena in turn, and
// does nothing useful under another allocator. Any thread may call it, and it cannot fail.
#pragma once

namespace holdfast {

void ReleaseFreePages();

}  // namespace holdfast
