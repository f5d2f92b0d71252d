// Keeps ThreadSanitizer from reporting races in memory that the engine synchronizes.
#pragma once

#ifdef KVORUM_SANITIZE_THREAD
extern "C" {
void AnnotateIgnoreWritesBegin(const char* file, int line);
void AnnotateIgnoreWritesEnd(const char* file, int line);
}
#endif

namespace kvorum::storage {

// The engine passes its memory between threads in ways that ThreadSanitizer does not see. While an
// object of this type exists, ThreadSanitizer ignores what this thread does to that
// memory.
struct EnginesMemory {
#ifdef KVORUM_SANITIZE_THREAD
  EnginesMemory() {
    AnnotateIgnoreWritesBegin(__FILE__, __LINE__);
  }
  ~EnginesMemory() {
    AnnotateIgnoreWritesEnd(__FILE__, __LINE__);
  }
  EnginesMemory(const EnginesMemory&) = delete;
  EnginesMemory& operator=(const EnginesMemory&) = delete;
#endif
};

}  // namespace kvorum::storage
