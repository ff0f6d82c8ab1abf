name: ask-for-feedback
label: Ask for feedback after a closed case
description: Emails the customer one day after a case was closed, unless it was reopened.
entity: case
trigger:
  type: date
  field: closed_at
  offset: 1d
  condition: status == "closed"
steps:
  - type: email
    to: [contact | lead | requester_email | account]
    subject: How did we do on case {{ number }}?
    body: |
      Dear {{ recipient.name | customer }},

      We have closed your case {{ number }}: {{ subject }}.
      How satisfied are you with our help? Rate it with one click:

      {{ rating_link }}
