"""Every way in which kvorum may differ from Consul in a scene. All else is a fault."""

import collections

# `hides`: the fields that are not compared between the two. The model still judges those that it
# predicts. Other rows are applied where the code names them.
Difference = collections.namedtuple("Difference", "reason hides", defaults=[()])

DIFFERENCES = {
    "OWN_VALUES": Difference(
        "Indexes are each server's own, and so are the words in the output of a check. The model "
        "predicts the outputs of scripts and reports.",
        hides=("CreateIndex", "ModifyIndex", "ContentHash", "Output"),
    ),
    "STALE_TAGS": Difference(
        "Consul's checks keep the tags that their instance had when they were last written.",
        hides=("ServiceTags",),
    ),
    "MISSING_TYPE": Difference(
        "Consul leaves the Type of a check empty if a file defines it outside of a service. Its "
        "catalog keeps the former Type of a check that has become a TTL check."
    ),
    "PATIENCE_AFTER_RELOAD": Difference(
        "After a reload, Consul publishes the first failure in spite of failures_before_critical. "
        "kvorum goes on counting. In a scene, such a check does not fail across a reload."
    ),
    "SESSION_CHECKS": Difference(
        "kvorum also lists a session's Checks among its NodeChecks. Their union is compared.",
        hides=("NodeChecks", "ServiceChecks"),
    ),
    "PROBES_AFTER_RESTART": Difference(
        "After a quick restart, Consul may publish a healthy probe as critical, which ends its "
        "sessions. kvorum must keep them."
    ),
    "LOST_REPORTS": Difference(
        "At a restart, Consul 1.7 loses the last report of a TTL check that a file defines inside "
        "a service. kvorum must keep it. The scene repeats the report to Consul."
    ),
    "INITIAL_STATUS": Difference(
        "At a restart, Consul drops the first status of a TTL check from the API, and trusts that "
        "of a probe. kvorum does the reverse. No scene depends on either."
    ),
    "OVERRIDDEN_TAGS": Difference(
        "With enable_tag_override, Consul loses the catalog's tags at a reload or a registration, "
        "and ignores new tags of the files at a start. kvorum keeps the catalog's tags until the "
        "agent's own change. The scene writes those tags into Consul's catalog."
    ),
    "OWN_TAGS": Difference(
        "kvorum's agent answers /v1/agent/services from its own registrations. Consul's shows "
        "overriding tags there, once it has compared its state with the catalog."
    ),
    "FOREIGN_INSTANCES": Difference(
        "Consul's agent removes what others register on its node. kvorum's agent removes only "
        "what it has published. No scene registers such an instance."
    ),
    "RECORD_TYPES": Difference(
        "Consul adds records of other types to a DNS answer. Only the requested type, and the "
        "addresses of SRV targets, are compared."
    ),
}
HIDDEN = {name for each in DIFFERENCES.values() for name in each.hides}
