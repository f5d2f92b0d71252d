// UnpaidReads: a script pays nothing for what is read while this object exists. Charges are part of
// the log's format, so they must not depend on how often a member reads the same rows to save
// memory.
#pragma once

#include "state/keyspace.h"

namespace kvorum::command {

class UnpaidReads {
 public:
  explicit UnpaidReads(Keyspace& keys) : reads_(keys.script().reads), paid_(reads_) {}
  ~UnpaidReads() { reads_ = paid_; }
  UnpaidReads(const UnpaidReads&) = delete;
  UnpaidReads& operator=(const UnpaidReads&) = delete;

  // Returns the result of `step`, whose reads are paid for.
  template <class Step>
  bool except(const Step& step) {
    reads_ = paid_;
    const bool result = step();
    paid_ = reads_;
    return result;
  }
  // Pays so many times for what was read since the last payment.
  void pay(uint64_t times) {
    for (uint64_t RowReads::*const count :
         {&RowReads::lookups, &RowReads::walked, &RowReads::row_bytes, &RowReads::packed_bytes}) {
      paid_.*count += (reads_.*count - paid_.*count) * times;
    }
    reads_ = paid_;
  }

 private:
  RowReads& reads_;
  RowReads paid_;
};

}  // namespace kvorum::command
