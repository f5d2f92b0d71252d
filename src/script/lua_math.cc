// The mathematical functions that Lua calls (see CMakeLists.txt). The last bit of the C library's
// results depends on the processor and the version. MPFR rounds correctly, so it has only one
// answer.

#include "script/lua_math.h"

#include <mpfr.h>

#include <cmath>
#include <limits>

#include "script/lua_layout.h"
#include "script/meter.h"
#include "script/numbers.h"

namespace kvorum::script {
namespace {

constexpr uint64_t kStepsPerFunction = 600;

class Exact {
 public:
  explicit Exact(double number) {
    mpfr_init2(value_, std::numeric_limits<double>::digits);
    mpfr_set_d(value_, number, MPFR_RNDN);
  }
  ~Exact() { mpfr_clear(value_); }
  Exact(const Exact&) = delete;
  Exact& operator=(const Exact&) = delete;

  mpfr_ptr get() { return value_; }

 private:
  mpfr_t value_;
};

// MPFR keeps constants such as pi for each thread.
struct ConstantsOwner {
  ~ConstantsOwner() { mpfr_free_cache2(MPFR_FREE_LOCAL_CACHE); }
};

template <class Function, class... Numbers>
double rounded(Function function, Numbers... numbers) {
  charge(kStepsPerFunction);
  thread_local const ConstantsOwner owner;
  Exact result(0);
  function(result.get(), Exact(numbers).get()..., MPFR_RNDN);
  return mpfr_get_d(result.get(), MPFR_RNDN);
}

}  // namespace

extern "C" {

#define KVORUM_ROUNDED(name)                \
  double kvorum_lua_##name(double number) { \
    return rounded(mpfr_##name, number);    \
  }
KVORUM_ROUNDED(acos)
KVORUM_ROUNDED(asin)
KVORUM_ROUNDED(atan)
KVORUM_ROUNDED(cos)
KVORUM_ROUNDED(cosh)
KVORUM_ROUNDED(exp)
KVORUM_ROUNDED(log)
KVORUM_ROUNDED(log10)
KVORUM_ROUNDED(sin)
KVORUM_ROUNDED(sinh)
KVORUM_ROUNDED(tan)
KVORUM_ROUNDED(tanh)
#undef KVORUM_ROUNDED

double kvorum_lua_atan2(double y, double x) {
  return rounded(mpfr_atan2, y, x);
}

double kvorum_lua_pow(double base, double exponent) {
  if (exponent == 2) return base * base;
  if (base == 2 && std::abs(exponent) < 1000 && exponent == std::trunc(exponent)) {
    return std::ldexp(1.0, static_cast<int>(exponent));
  }
  return rounded(mpfr_pow, base, exponent);
}

// This one is exact, but takes a step for each bit of the quotient.
double kvorum_lua_fmod(double dividend, double divisor) {
  charge(std::abs(dividend / divisor) < 0x1p64 ? 10 : kStepsPerFunction);
  return std::fmod(dividend, divisor);
}

}  // extern "C"

// In Debian 13's archive, the compiler has inlined fmod, so there is no call to redirect. The
// closure is changed in place, because a new closure would change the first image of the heap.
void replace_fmod(lua_State* lua) {
  lua_getfield(lua, -1, "fmod");
  auto* closure = static_cast<layout::Closure*>(layout::thread_of(lua)->top[-1].pointer);
  closure->function = [](lua_State* caller) {
    // The order decides the error if both arguments are wrong.
    const double divisor = luaL_checknumber(caller, 2);
    const double dividend = luaL_checknumber(caller, 1);
    lua_pushnumber(caller, kvorum_lua_fmod(dividend, divisor));
    return 1;
  };
  lua_pop(lua, 1);
}

}  // namespace kvorum::script
