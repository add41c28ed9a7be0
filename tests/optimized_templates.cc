// Optimized copies of the standard library's strings for the unit tests, which are compiled at -O0.
// Since C++20 the library's own copies are not used, and many tests spend most of their time in
// them.
#include <string>
#include <string_view>

// NOLINTBEGIN(bugprone-std-namespace-modification): these only instantiate existing templates.
template class std::basic_string<char>;
template class std::basic_string_view<char>;
// NOLINTEND(bugprone-std-namespace-modification)
