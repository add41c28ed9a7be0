// While this object exists, the thread parses, formats, compares and classifies text in the "C"
// locale, whichever locale the host program has chosen. Many locales use a comma as the decimal
// point. The switch takes a few nanoseconds.
#pragma once

#include <locale.h>

namespace holdfast {

class PlainLocale {
 public:
  PlainLocale() : before_(uselocale(Plain())) {}
  ~PlainLocale() { uselocale(before_); }
  PlainLocale(const PlainLocale&) = delete;
  PlainLocale& operator=(const PlainLocale&) = delete;

 private:
  static locale_t Plain() {  // the C library's own: nothing to free
    static const locale_t kPlain = newlocale(LC_ALL_MASK, "C", nullptr);
    return kPlain;
  }

  const locale_t before_;
};

}  // namespace holdfast
