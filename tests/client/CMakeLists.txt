kvorum_test(client_test
  SOURCES client_test.cc health_test.cc instance_test.cc mirror_test.cc DEPENDS kvorum_client)
