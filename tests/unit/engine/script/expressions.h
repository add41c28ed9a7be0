// Lets the tests of the script libraries state their expectations as Lua expressions, each with the
// result that redis-server gives for it in a script.
#pragma once

#include <span>
#include <string>

struct Expectation {
  const char* expression;
  // Texts in quotes with all that is not printable as "\n", tables in the order of their texts; or
  // "error: " and its text.
  const char* results;
};

// In the order given, in one state.
void ExpectEach(std::span<const Expectation> expectations);
// The results of one expression, in a state of its own.
std::string Evaluate(const std::string& expression);
