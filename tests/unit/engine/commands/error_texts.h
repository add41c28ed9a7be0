// The texts of the errors that the tests of several command families expect. They are written out
// here, so that a change to the product's own texts fails the tests.
#pragma once

namespace holdfast::commands {

inline constexpr char kWrongTypeText[] =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr char kNotIntegerText[] = "ERR value is not an integer or out of range";
inline constexpr char kNotFloatText[] = "ERR value is not a valid float";
inline constexpr char kSyntaxText[] = "ERR syntax error";

}  // namespace holdfast::commands
