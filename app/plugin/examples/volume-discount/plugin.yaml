name: volume-discount
version: 1.0.0
description: Gives a discount on order lines with a large quantity.
permissions:
  order: {}
  order_line:
    read: [order, quantity, description]
    write: [discount]
hooks:
  - entity: order_line
    events: [create, update]
    fields: [quantity, discount]
actions:
  - {name: apply, label: Apply volume discounts, entity: order}
panels:
  - {name: next-tier, label: Volume discounts, entity: order}
