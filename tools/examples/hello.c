// Writes a key and reads it back.
#include <kvorum/kvorum_c.h>
#include <stdio.h>
#include <string.h>

static kvorum_bytes bytes(const char* text) {
  return (kvorum_bytes){text, strlen(text)};
}

// Waits for an operation, prints its reply or error, and returns whether it succeeded.
static int show(kvorum_result* result) {
  const int ok = kvorum_wait(result, -1) == KVORUM_OK;
  const kvorum_bytes text = kvorum_reply_text(kvorum_result_reply(result));
  if (text.size > 0) fprintf(ok ? stdout : stderr, "%s\n", text.data);
  kvorum_result_free(result);
  return ok;
}

int main(int argc, char** argv) {
  const kvorum_option folder = {"node.data_dir", argc > 1 ? argv[1] : "hello-data"};
  kvorum_node* node = NULL;
  if (!show(kvorum_open(&folder, 1, &node))) return 1;
  const kvorum_access newest = {.consistency = KVORUM_LINEARIZABLE};
  const int ok = show(kvorum_put(node, bytes("greeting"), bytes("hello from C"), 0, NULL)) &&
                 show(kvorum_get(node, bytes("greeting"), &newest));
  kvorum_node_free(node);
  return ok ? 0 : 1;
}
