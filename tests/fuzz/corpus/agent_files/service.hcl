service {
  name = "web"
  id   = "web-1"
  port = 8080
  tags = ["a", "ü b"]
  meta { version = "${v "1"}" }
  weights { passing = 3 }
  enable_tag_override = true
  tagged_addresses = {
    wan = { address = "198.51.100.1", port = 80 }
  }
  check {
    ttl   = "30s"
    notes = <<-TEXT
      two
        lines
      TEXT
  }
  checks = [
    { id = "alive", name = "Alive", ttl = "1m", status = "passing" },
    { ttl = "2m", deregister_critical_service_after = "1h" },
  ]
}
# A check of the node
check { id = "disk" ttl = "5m" }
