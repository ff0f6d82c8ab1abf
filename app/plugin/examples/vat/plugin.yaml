name: vat
version: 1.0.0
description: Validates and normalizes the EU VAT numbers of accounts.
entities:
  - name: account
    fields:
      - {name: eu_vat_number, label: EU VAT number, kind: text, max: 40}
permissions:
  account:
    write: [eu_vat_number]
hooks:
  - entity: account
    events: [create, update]
    fields: [eu_vat_number]
