// The logarithm that decides the size of a filter's layers. The system's may change with its
// version, and a log or a replica would then get other sizes.
//
// This is a plain function that any thread may call. It cannot fail.
#pragma once

namespace holdfast::memtable::bloom {

// Returns the natural logarithm of a positive finite number, rounded to the nearest double. It uses
// only operations whose results IEEE 754 defines exactly.
double Logarithm(double value);

}  // namespace holdfast::memtable::bloom
