// CheckedFile: replaces a file, checks it at its real path, and tells its reader. Main thread only.
// Invariant: whenever the file is unchecked, or the reader has not been told, a durable journal
// says what to do after a crash. It is beside it (.<name>.kvorum), or else in a temporary folder.
//
//   journal = "restore\n" <the last good content> | "remove\n" | "exec\n"
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "cli/deadline.h"

namespace kvorum::cli {

// Nothing if the file does not exist.
Result<std::optional<std::string>> read_if_present(const std::string& path);

struct CheckedFileOptions {
  std::string path;
  std::string check;  // shell commands; empty for none
  std::string exec;
  Millis timeout{60000};
};

class CheckedFile {
 public:
  explicit CheckedFile(CheckedFileOptions options);

  // Undoes an update that was interrupted before its check had passed.
  Status recover();
  // A failed check is reported, but is not a failure. After a failure, call this again.
  Status update(const std::string& text);
  // Whether the check refused the last new text.
  bool rejected() const { return rejected_.has_value(); }

 private:
  void locate();
  Status replace(const std::optional<std::string>& old_text, const std::string& text);
  Status put_back(const std::optional<std::string>& old_text);
  Status run(const std::string& line, bool may_start_programs) const;

  CheckedFileOptions options_;  // with the real path
  std::string given_path_;
  std::string journal_;
  bool shares_folder_ = false;  // the journal is where others can write
  bool exec_due_ = false;
  std::optional<std::string> rejected_;  // the text of the last update, if its check failed
};

}  // namespace kvorum::cli
