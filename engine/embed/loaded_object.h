// A program or shared library that the dynamic linker has loaded into this process. It is a view
// that owns nothing. Any thread may use it, but two threads must not redirect the same object.
#pragma once

#include <cstdint>
#include <optional>

namespace holdfast {

class LoadedObject {
 public:
  // Returns the object that contains Holdfast's code.
  static LoadedObject OfHoldfast();
  // Returns the shared library that exports `symbol`. It returns nothing if there is none, or if
  // the symbol belongs to the main program or to the object that contains Holdfast's code.
  static std::optional<LoadedObject> LibraryWith(const char* symbol);

  // Makes dlclose leave the object in the process.
  void KeepLoaded() const;
  // Makes this object call `replacement` wherever it calls `function` of another object. Calls from
  // the rest of the process are not affected. Nothing changes if the object does not import the
  // function, if the call has been redirected already, or if the system refuses to make the
  // object's offset table writable.
  void Redirect(const char* function, void* replacement) const;

 private:
  static std::optional<LoadedObject> Containing(const void* address);
  uintptr_t DynamicValue(int64_t tag) const;
  uintptr_t DynamicAddress(int64_t tag) const;
  bool IsRedirected(uintptr_t slot, const char* function) const;
  void WriteSlot(uintptr_t slot, void* value) const;

  const char* path_ = "";  // It is empty for the main program.
  uintptr_t load_bias_ = 0;
  uintptr_t dynamic_section_ = 0;
  // The dynamic linker has made the pages of this range read-only (RELRO).
  uintptr_t protected_begin_ = 0;
  uintptr_t protected_end_ = 0;
};

}  // namespace holdfast
