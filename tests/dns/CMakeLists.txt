kvorum_test(dns_test SOURCES consul_domain_test.cc relay_test.cc DEPENDS kvorum_dns LABELS dns)
if(NOT TARGET kvorum)
  return()
endif()
kvorum_process_test(dns.answers SCRIPT dns_test.py SECONDS 10 LABELS dns IN_CI_WITH address thread)
kvorum_process_test(dns.discovery SCRIPT discovery_test.py SECONDS 10 LABELS dns IN_CI_WITH address)
kvorum_process_test(dns.limits SCRIPT limits_test.py LABELS dns IN_CI_WITH thread)
kvorum_process_test(dns.registry SCRIPT registry_test.py SECONDS 8 LABELS dns long
  IN_CI_WITH address)
kvorum_process_test(dns.zones SCRIPT zones_test.py SECONDS 3 LABELS dns IN_CI_WITH address)
kvorum_process_test(dns.updates SCRIPT updates_test.py SECONDS 20 LABELS dns long
  IN_CI_WITH address thread)
kvorum_process_test(dns.consul SCRIPT consul_test.py SECONDS 16 LABELS dns consul
  IN_CI_WITH address)
kvorum_process_test(dns.consul_haproxy SCRIPT consul_haproxy_test.py LABELS dns consul long
  IN_CI_WITH address)
if(NOT KVORUM_SANITIZE)
  kvorum_process_test(dns.consul_compare SCRIPT consul_compare_test.py LABELS dns consul release)
  kvorum_process_test(dns.haproxy SCRIPT haproxy_test.py LABELS dns long)
  kvorum_process_test(dns.nsd SCRIPT nsd_test.py SECONDS 18 LABELS dns long)
endif()
