# `tradepost plugin test` runs these steps in order.
- name: a valid number is normalized
  create: account
  fields: {name: Acme, eu_vat_number: de 136.695.976}
  want: {eu_vat_number: DE136695976}
- name: a typing error is refused
  update: account
  fields: {eu_vat_number: DE136695977}
  error: wrong check digit
- name: the number can be cleared
  update: account
  fields: {eu_vat_number: ""}
  want: {eu_vat_number: ""}
