name: follow-up-quiet-deal
label: Follow up a quiet deal
description: Gives the owner a task when an open opportunity has not changed for 14 days.
entity: opportunity
trigger:
  type: date
  field: updated_at
  offset: 14d
  condition: result == "open"
steps:
  - type: create
    entity: activity
    set:
      kind: task
      subject: Follow up on {{ name }}
      owner: "{{ owner }}"
      due_date: now+2d
