# The commands in the documentation, against the server of this tree.
if(TARGET kvorum AND NOT KVORUM_SANITIZE)
  kvorum_process_test(docs SCRIPT docs_test.py SECONDS 40 LOAD 2 LABELS docs long)
  kvorum_process_test(docs.blocks SCRIPT blocks_test.py SECONDS 1 LABELS docs)
  kvorum_process_test(docs.guarantees SCRIPT guarantees_test.py SECONDS 1 LABELS docs)
  kvorum_process_test(docs.reference SCRIPT reference_test.py IMPORTS tools/reference LABELS docs)
  kvorum_process_test(docs.generated SCRIPT generated_test.py IMPORTS tools/reference LABELS docs)
  kvorum_process_test(docs.alerts SCRIPT alerts_test.py LABELS docs)
endif()
