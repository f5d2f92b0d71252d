// Sine, cosine and arcsine with the same result on every processor, unlike those of the C library.
// What GEOSEARCHSTORE stores depends on them. Nearly always, this is the double that is nearest to
// the exact result.
#pragma once

#include <utility>

namespace kvorum::command {

// For angles up to about a thousand.
double sine(double angle);
double cosine(double angle);
// The same results, in half the time.
std::pair<double, double> sines(double first, double second);
std::pair<double, double> cosines(double first, double second);
// For numbers from 0 to 1. For greater ones, the result is that of 1.
double arcsine(double sine);

}  // namespace kvorum::command
