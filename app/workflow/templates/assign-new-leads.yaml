name: assign-new-leads
label: Assign new leads
description: Gives each new lead without an owner to the salespeople of its territory in turn.
entity: lead
trigger:
  type: created
  condition: owner == null && status == "new"
steps:
  - type: branch
    condition: owner == null && status == "new"
    then:
      - type: assign
        to: ["role:sales"]
      - type: update
        set: {status: assigned}
