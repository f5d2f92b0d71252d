// Error: why a request has failed, and whether it may have written something. Error replies and
// failures of a transport have this one type. Any thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/result.h"

namespace kvorum::client {

enum class ErrorKind : uint8_t {
  // Replies. error.cc has their wordings.
  kInvalid,
  kUnknownCommand,
  kUnknownScript,
  kOutsideBackupFolder,
  kWrongType,
  kUnauthenticated,
  kWrongPassword,
  kDenied,
  kProtectedMode,
  kCompacted,
  kOutOfSpace,
  kDiscarded,  // a transaction, without a cause
  kLoading,
  kUnavailable,  // no leader, overload, or stale data
  kUncertain,
  kTooManyClients,
  kBusy,  // only Redis: it is running a script
  kOther,
  // Failures of a transport, which has closed its connection.
  kNodeFailed,
  kRejected,  // the password, the database or the server's certificate; a retry is unlikely to help
  kReplyTooLong,
  kReplyTooComplex,
};

enum class Written : uint8_t { kNothing, kMaybe, kPartly };

struct Error : kvorum::Error {
  ErrorKind kind = ErrorKind::kOther;
  Written written = Written::kNothing;
  bool of_transaction = false;  // EXEC was refused, and `kind` is the cause

  // The node cannot serve the request now. Another node may.
  bool is_temporary() const {
    return kind == ErrorKind::kLoading || kind == ErrorKind::kUnavailable ||
           kind == ErrorKind::kUncertain;
  }
  // The user may run the command, but not on one of its keys.
  bool denies_key() const { return kind == ErrorKind::kDenied && message.ends_with(" key"); }
  bool lacks_access() const {
    return kind == ErrorKind::kUnauthenticated || kind == ErrorKind::kDenied ||
           kind == ErrorKind::kRejected;
  }
  bool is_reply() const { return kind <= ErrorKind::kOther; }
};

// Converts to a Result, which keeps only the message.
template <class T>
using Expected = tl::expected<T, Error>;

// Scripts and MIGRATE keep what they wrote before an error.
enum class Execution : uint8_t { kAtomic, kStepwise };

// `reply` is the text of an error reply. It becomes the message.
Error classify(std::string_view reply, Execution execution = Execution::kAtomic);

}  // namespace kvorum::client
