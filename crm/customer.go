package crm

// CustomerPrefix is the prefix of a customer's actor name. The contact's id follows it.
const CustomerPrefix = "customer:"
