# The export of a module.
name: Zoho CRM
signatures: [[Record Id]]
percentages: percent
stages:
  - {name: Qualification, closest: Qualification}
  - {name: Needs Analysis, closest: Qualification}
  - {name: Value Proposition, closest: Qualification}
  - {name: Identify Decision Makers, closest: Qualification}
  - {name: Id. Decision Makers, closest: Qualification}
  - {name: Proposal/Price Quote, closest: Proposal}
  - {name: Negotiation/Review, closest: Negotiation}
  - {name: Closed Lost to Competition, closest: Closed Lost}
  - {name: Closed-Lost to Competition, closest: Closed Lost}

common:
  fields:
    external_id: Record Id
    owner: Account Owner | Contact Owner | Lead Owner | Deal Owner | Owner
    created_at: Created Time
    updated_at: Modified Time
    currency: Currency
    tags: {from: Tag, convert: list}
    account.external_id: Account Name.id
    contact.external_id: Contact Name.id
  ignore: "*.id | Full Name | Created By | Modified By | Last Activity Time | Layout | Exchange Rate"

tables:
  - entity: account
    files: Accounts
    fields:
      name: Account Name
      parent.external_id: Parent Account.id
      parent.name: Parent Account
      annual_revenue: Annual Revenue
      number_of_employees: Employees
      billing_address.postal_code: Billing Code
      shipping_address.postal_code: Shipping Code

  - entity: contact
    files: Contacts
    fields:
      account.external_id: Account Name.id
      account.name: Account Name
      birthdate: Date of Birth
      other_emails: Secondary Email

  - entity: opportunity
    files: Deals | Potentials
    fields:
      account.external_id: Account Name.id
      account.name: Account Name
      amount: Amount
      close_date: Closing Date
      pipeline: Pipeline
      stage: Stage
      probability: Probability (%)
    ignore: Contact Name | Expected Revenue

  - entity: lead
    files: Leads
    fields: {source_status: Lead Status, other_emails: Secondary Email}
