# `tradepost plugin test` runs these steps in order. $ENTITY is the ID of the last record created of that entity.
- name: create an account
  create: account
  fields: {name: Acme}
- name: create an order
  create: order
  fields: {account: $account, order_date: 2026-03-02, currency: EUR}
- name: 50 units get 10%
  create: order_line
  fields: {order: $order, description: Bolts, quantity: 50, unit_price: 2 EUR}
  want: {discount: 10}
- name: a discount of 0 counts as not entered
  update: order_line
  fields: {discount: 0}
  want: {discount: 10}
- name: the discount follows the quantity
  update: order_line
  fields: {quantity: 10}
  want: {discount: 5}
- name: a discount that a user enters is kept
  update: order_line
  fields: {quantity: 60, discount: 2}
  want: {discount: 2}
- name: run the action
  action: apply
- name: the action raised the discount
  get: order_line
  want: {discount: 10}
- name: the panel shows the next tier
  panel: next-tier
  want: {Bolts: 40 more for 15% off}
