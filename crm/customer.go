package crm

// CustomerPrefix begins the actor that a customer is; the id of a contact follows.
const CustomerPrefix = "customer:"
