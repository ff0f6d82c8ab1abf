name: escalate-case
label: Escalate a case before its SLA
description: Escalates an open case one hour before its resolution is due, and notifies the owner and the managers.
entity: case
trigger:
  type: date
  field: resolve_by
  offset: -1h
  condition: escalated != true && !(status in ["pending", "closed", "rejected", "duplicate"])
steps:
  - type: update
    set: {escalated: "true"}
  - type: notify
    to: [owner, "role:manager"]
    subject: Case {{ number }} must be resolved by {{ resolve_by }}
