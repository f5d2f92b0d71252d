// StandardNumbers: while it exists, the calling thread uses the "C" locale and the default
// rounding, whatever a host program has chosen. All members must parse, compute and print numbers
// alike.
#pragma once

#include <cfenv>
#include <clocale>

namespace kvorum {

class StandardNumbers {
 public:
  StandardNumbers() {
    static const auto kStandard = newlocale(LC_ALL_MASK, "C", nullptr);
    outer_locale_ = uselocale(kStandard);
    std::fegetenv(&outer_environment_);
    std::fesetenv(FE_DFL_ENV);
  }
  ~StandardNumbers() {
    std::fesetenv(&outer_environment_);
    uselocale(outer_locale_);
  }
  StandardNumbers(const StandardNumbers&) = delete;
  StandardNumbers& operator=(const StandardNumbers&) = delete;

 private:
  locale_t outer_locale_;
  std::fenv_t outer_environment_{};
};

}  // namespace kvorum
