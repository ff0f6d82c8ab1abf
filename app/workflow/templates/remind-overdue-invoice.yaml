name: remind-overdue-invoice
label: Remind of an overdue invoice
description: Emails the customer three days after an unpaid invoice was due, and notifies billing if it is still unpaid a week later.
entity: invoice
trigger:
  type: date
  field: due_date
  offset: 3d
  condition: status == "issued" && balance > 0
steps:
  - type: branch
    condition: account.exists(payment, invoice == null && historical != true) || account.exists(invoice, status != "draft" && balance < 0 || status == "draft" && paid > 0)
    then:
      - type: notify
        to: [owner, "role:billing"]
        subject: No reminder was sent for invoice {{ number }}, because the account has an unallocated payment or has overpaid
    else:
      - type: email
        to: [contact | account]
        subject: Invoice {{ number }} is overdue
        body: |
          Dear {{ recipient.name | customer }},

          Invoice {{ number }} was due on {{ due_date }}, and {{ balance }} is still unpaid.
          If you have already paid it, please ignore this message.
  - type: wait
    duration: 7d
  - type: branch
    condition: status == "issued" && balance > 0
    then:
      - type: notify
        to: [owner, "role:billing"]
        subject: Invoice {{ number }} is still unpaid
