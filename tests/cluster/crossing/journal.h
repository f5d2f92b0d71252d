// The journal from which machine.py works out what a power cut leaves. Any thread may use this. It
// is written if the control folder has a folder `journal`, in one file for each process:
//
//   record = "change" id time size offset length "\n" bytes   a file's size and bytes before it
//          | "synced" id time "\n"                            earlier changes are durable
//          | "written" id "\n"                                only the last change is
//          | "folder" id time count "\n" (("d" | "f") id name "\n")*   its durable names
// An id names an inode. Each listed file has a hard link `kept/<id>`, which survives its removal.
#pragma once

#include <sys/types.h>

#include <shared_mutex>
#include <string>

namespace crossing {

// The first process lists all folders, beginning with `root`: what exists then is durable.
void open_journal(const std::string& root);

// Call it before these bytes of a file change, and keep the lock until they have.
[[nodiscard]] std::shared_lock<std::shared_mutex> note_change(const std::string& path, off_t offset,
                                                              off_t length);

// A sync covers only what came before its start, and only once it has ended. So this returns the
// record of a file or folder at the start, and append_record() takes it at the end.
std::string record_of_sync(const std::string& path);
std::string record_of_durable_write(const std::string& path);
void append_record(const std::string& record);

}  // namespace crossing
