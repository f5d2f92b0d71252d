# An agent
datacenter = "DC1" // here
node_name  = "web-1"
bind_addr  = "{{ GetPrivateInterfaces | include \"network\" \"10.0.0.0/8\" | attr \"address\" }}"
client_addr = "127.0.0.1 {{ GetInterfaceIP `^eth\\d+$` }}"
retry_join = ["10.0.0.1:8301", "[2001:db8::1]", "provider=aws tag_key=a",]
ports { http = 0x2134, dns = -1 }
/* tokens */
acl = { enabled = true, default_policy = "deny", tokens { default = "t\u00e4\x41\101" } }
dns_config service_ttl { "*" = "5s" }
telemetry { ratio = 1.5e3 }
