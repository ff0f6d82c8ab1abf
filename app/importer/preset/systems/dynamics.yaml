# Two forms. "Export to Excel" has English display names, and links by name. A Dataverse table has logical names, links
# by ID, and a number for each option, whose label may be in a column that ends with "name".
name: Dynamics 365
signatures:
  - [(Do Not Modify) Row Checksum]
  - [statecode, modifiedon]
  - [statecode, ownerid]
  - [annotationid]
  - [systemuserid]
percentages: percent
ids: guid
open_stages: true
stages:
  - {name: 1-Qualify, closest: Prospecting}
  - {name: Qualify, closest: Prospecting}
  - {name: 2-Develop, closest: Qualification}
  - {name: Develop, closest: Qualification}
  - {name: 3-Propose, closest: Proposal}
  - {name: Propose, closest: Proposal}
  - {name: 4-Close, closest: Negotiation}
  - {name: Close, closest: Negotiation}

common:
  strip: ^_|_value$
  skip: [{IsDelete: <yes>}]
  fields:
    owner.external_id: ownerid
    owner: Owner | owneridname
    was_private: {value: true, if: {isprivate | Is Private: <set>}}
    owner_name: owneridname
    created_at: Created On | createdon
    updated_at: (Do Not Modify) Modified On | Modified On | Last Updated | modifiedon
    currency: [Currency | transactioncurrencyidname, {from: transactioncurrencyid, convert: lookup}]
  ignore: >-
    (Do Not Modify) * | * (Base) | * (*) (*) | Created By* | Modified By* | Owning * | Exchange Rate | Record Created On |
    Import Sequence Number | Time Zone Rule Version Number | UTC Conversion Time Zone Code | Version Number | Yomi * |
    Id | *_base | *idname | *idtype | *yomi* | *_entitytype | *@* | createdby* | modifiedby* | *onbehalfby* | owning* |
    exchangerate | overriddencreatedon | importsequencenumber | timezoneruleversionnumber | utcconversiontimezonecode |
    versionnumber | processid | stageid | traversedpath | entityimage* | merged | masterid | participatesinworkflow |
    address*_addressid | address*_composite | address*typecode | address*methodcode | address*termscode | Sink*On |
    msdyn_* | adx_* | followemail | onholdtime | lastonholdtime | slaid | slainvokedid | statecode | statuscode

tables:
  - entity: user
    files: systemuser | systemusers
    columns: (Do Not Modify) User | systemuserid
    skip: [{applicationid | Application ID: "*"}]
    fields:
      external_id: (Do Not Modify) User | systemuserid
      name: [Full Name | fullname, {join: [First Name | firstname, Last Name | lastname]}]
      email: [Primary Email | internalemailaddress, User Name | domainname]
      active: {value: false, if: {Status | isdisabled: Disabled | true | 1}}
      title: Title

  - entity: lookup
    files: transactioncurrenc*
    columns: isocurrencycode
    fields: {external_id: transactioncurrencyid, value: isocurrencycode}

  - entity: campaign
    files: campaign | campaigns
    columns: (Do Not Modify) Campaign
    fields:
      external_id: (Do Not Modify) Campaign | campaignid
      name: Name
      cost: Total Cost of Campaign | totalactualcost
      source_status: &reason Status Reason | statuscodename | Status | statecodename

  - entity: product
    files: product | products
    columns: (Do Not Modify) Product
    fields:
      external_id: (Do Not Modify) Product | productid
      name: Name
      code: Product ID | productnumber
      unit_price: List Price | price
      cost: Current Cost | currentcost
      active: {value: false, if: {Status | statecode: Retired | 1}}

  - entity: account
    files: account | accounts
    columns: (Do Not Modify) Account
    fields:
      external_id: (Do Not Modify) Account | accountid
      name: Account Name | name
      phone: Main Phone | telephone1
      email: Email | emailaddress1
      other_emails: &emails {join: [Email Address 2 | emailaddress2, Email Address 3 | emailaddress3], with: ";"}
      industry: Industry | industrycodename
      type: Relationship Type | customertypecodename
      annual_revenue: Annual Revenue | revenue
      credit_limit: Credit Limit | creditlimit
      number_of_employees: &employees Number of Employees | No. of Employees | numberofemployees
      parent.external_id: parentaccountid
      parent.name: Parent Account
      primary_contact.external_id: primarycontactid
      primary_contact: Primary Contact
      billing_address.street: &street
        join:
          - "Address 1: Street 1 | Street 1 | address1_line1"
          - "Address 1: Street 2 | Street 2 | address1_line2"
          - "Address 1: Street 3 | Street 3 | address1_line3"
        with: "\n"
      billing_address.city: &city "Address 1: City | City | address1_city"
      billing_address.state: &state "Address 1: State/Province | State/Province | address1_stateorprovince"
      billing_address.postal_code: &zip "Address 1: ZIP/Postal Code | ZIP/Postal Code | address1_postalcode"
      billing_address.country: &country "Address 1: Country/Region | Country/Region | address1_country"
      <<: &preferences
        source_status: *reason
        has_opted_out_of_email:
          - {value: true, if: {Do not allow Emails | Do not allow Bulk Emails | donotemail | donotbulkemail: <set>}}
          - {value: true, if: {Send Marketing Materials | Marketing Material | Bulk Email: Do Not *}}
          - {value: true, if: {donotsendmm: <set>}}
        do_not_call: {value: true, if: {Do not allow Phone Calls | donotphone: <set>}}
        has_opted_out_of_fax: {value: true, if: {Do not allow Faxes | donotfax: <set>}}
        has_opted_out_of_mail:
          value: true
          if: {Do not allow Mails | Do not allow Bulk Mails | donotpostalmail | donotbulkpostalmail: <set>}

  - entity: contact
    files: contact | contacts
    columns: (Do Not Modify) Contact
    fields:
      external_id: (Do Not Modify) Contact | contactid
      <<: &person
        <<: *preferences
        first_name: First Name | firstname
        last_name: Last Name | lastname
        first_name+last_name: Full Name | Name | fullname
        email: Email | emailaddress1
        other_emails: *emails
        phone: Business Phone | telephone1
        lead_source: Lead Source | leadsourcecodename
      home_phone: Home Phone | telephone2
      birthdate: Birthday | birthdate
      account.external_id: [parentcustomerid, accountid]
      account.name: Company Name
      mailing_address.street: *street
      mailing_address.city: *city
      mailing_address.state: *state
      mailing_address.postal_code: *zip
      mailing_address.country: *country

  - entity: opportunity
    files: opportunity | opportunities
    columns: (Do Not Modify) Opportunity
    fields:
      external_id: (Do Not Modify) Opportunity | opportunityid
      name: Topic | name
      account.external_id: [parentaccountid, customerid]
      account.name: [Account, Potential Customer]
      contact.external_id: [parentcontactid, customerid]
      contact: [Contact, Potential Customer]
      campaign.external_id: campaignid
      campaign.name: Source Campaign
      amount:
        - {from: Actual Revenue | actualvalue, if: &won {Status | statecode | Status Reason: Won | 1}}
        - Est. Revenue | estimatedvalue
      close_date: [Actual Close Date | actualclosedate, Est. Close Date | estimatedclosedate]
      stage: [Pipeline Phase | stepname, Sales Stage | salesstagename]
      result:
        - {value: won, if: *won}
        - {value: lost, if: &lost {Status | statecode | Status Reason: Lost | 2 | Canceled | Out-Sold}}
        - {value: open, if: {Status Reason: In Progress | On Hold}, unless: {Status | statecode: "*"}}
        - {value: open, if: {statecode: "0"}}
        - Status | statecode
      source_stage: {from: Pipeline Phase | stepname | Sales Stage, if: {Status | statecode: Won | Lost | 1 | 2}}
      source_status: Status Reason | statuscodename
      lost_reason: {from: Status Reason | statuscodename, if: *lost}
      probability: Probability | closeprobability
      forecast_category: [{value: Forecast, if: {Forecast category: Committed}}, Forecast category]
    keep: Est. Revenue | estimatedvalue

  - entity: opportunity_line
    files: opportunityproduct | opportunityproducts
    columns: (Do Not Modify) Opportunity Product | (Do Not Modify) Opportunity Line | opportunityproductid
    fields:
      external_id: (Do Not Modify) Opportunity * | opportunityproductid
      opportunity.external_id: opportunityid
      opportunity.name: Opportunity
      product.external_id: productid
      product.name: Existing Product
      description: [Write-In Product | productdescription, Product Name | productname]
      quantity: Quantity
      unit_price: Price Per Unit | priceperunit
    ignore: "*"

  - entity: lead
    files: lead | leads
    columns: (Do Not Modify) Lead
    fields:
      external_id: (Do Not Modify) Lead | leadid
      <<: *person
      description: {join: [Topic | subject, Description], with: "\n\n"}
      status:
        - {value: converted, if: &qualified {Status | statecode | Status Reason: Qualified | 1}}
        - {value: dead, if: {Status | statecode: Disqualified | 2}}
        - {value: dead, if: {Status Reason: Lost | Cannot Contact | No Longer Interested | Canceled}}
        - {value: in_process, if: {Status Reason | statuscode: "*"}, unless: {Status Reason | statuscode: New | 1}}
      rating: Rating | leadqualitycodename
      annual_revenue: Annual Revenue | revenue
      number_of_employees: *employees
      campaign.external_id: campaignid
      campaign.name: Source Campaign
      converted_account.external_id: {from: parentaccountid, if: *qualified}
      converted_account.name: {from: Parent Account for lead, if: *qualified}
      converted_contact.external_id: {from: parentcontactid, if: *qualified}
      converted_contact: {from: Parent Contact for lead, if: *qualified}
      converted_opportunity.external_id: qualifyingopportunityid
      converted_opportunity.name: Qualifying Opportunity
      address.street: *street
      address.city: *city
      address.state: *state
      address.postal_code: *zip
      address.country: *country

  - entity: case
    files: incident | incidents
    columns: (Do Not Modify) Case | ticketnumber
    fields:
      external_id: (Do Not Modify) Case | incidentid
      number: Case Number | ticketnumber
      subject: Case Title | title
      account.external_id: customerid
      account.name: Customer
      contact.external_id: [primarycontactid, customerid]
      contact: [Contact, Customer]
      status:
        - {value: closed, if: {Status | statecode | Status Reason: Resolved | 1 | Problem Solved | Information Provided}}
        - {value: rejected, if: {Status | statecode | Status Reason: Cancel* | 2}}
        - {value: pending, if: {Status Reason | statuscode: On Hold | Waiting* | 2 | 3}}
        - {value: assigned, if: {Status | statecode | Status Reason: "*"}}
      source_status: *reason
      priority:
        - {value: high, if: {prioritycode: "1"}}
        - {value: normal, if: {prioritycode: "2"}}
        - {value: low, if: {prioritycode: "3"}}
        - Priority | prioritycodename | prioritycode
      origin: Origin | caseorigincodename
      escalated: Is Escalated | isescalated

  - entity: activity
    files: activitypointer | activitypointers
    columns: (Do Not Modify) Activity
    fields:
      kind: # only a task can be due
        - {value: meeting, if: {Activity Type | activitytypecode: "*Appointment*"}}
        - {value: email, if: {Activity Type | activitytypecode: Email}}
        - {value: task, if: &open {Activity Status | Status | statecode: Open | Scheduled | 0 | 3}}
        - {value: call, if: {Activity Type | activitytypecode: Phone*}}
        - {from: Activity Type | activitytypecode, if: {Activity Type | activitytypecode: Letter | Fax}}
        - {value: task}
      <<: &activity
        external_id: >-
          (Do Not Modify) Activity | (Do Not Modify) Task | (Do Not Modify) Phone Call | (Do Not Modify) Appointment |
          (Do Not Modify) Email* | activityid
        subject: Subject
        body: {from: Description, convert: html}
        at:
          - Start Time | Start Date | scheduledstart
          - Actual End | actualend
          - Date Created | Created On | createdon
          - (Do Not Modify) Modified On | modifiedon
        created_at: Date Created | Created On | createdon
        due_date: Due Date | Due | scheduledend
        done: [{value: false, if: *open}, {value: true, if: {Activity Status | Status | statecode: "*"}}]
        source_status: Status Reason | statuscodename | Activity Status
        direction:
          - {value: out, if: {Direction | directioncode: Outgoing | true | 1}}
          - {value: in, if: {Direction | directioncode: Incoming | false | 0}}
        <<: &regarding # one of these links has a target
          account.external_id: regardingobjectid | objectid
          contact.external_id: regardingobjectid | objectid
          opportunity.external_id: regardingobjectid | objectid
          lead.external_id: regardingobjectid | objectid
          case.external_id: regardingobjectid | objectid
          account.name: Regarding
          contact: Regarding
          opportunity.name: Regarding
          lead: Regarding
          case.subject: Regarding
    ignore: &types "*typecode | Activity Type"

  - entity: activity
    files: task | tasks
    columns: (Do Not Modify) Task
    fields: {kind: {value: task}, <<: *activity}
    ignore: *types

  - entity: activity
    files: phonecall | phonecalls
    columns: (Do Not Modify) Phone Call
    fields: {kind: [{value: task, if: *open}, {value: call}], <<: *activity}
    ignore: *types

  - entity: activity
    files: appointment | appointments
    columns: (Do Not Modify) Appointment
    fields: {kind: {value: meeting}, ends_at: End Time | scheduledend, <<: *activity}
    ignore: *types

  - entity: activity
    files: email | emails
    columns: (Do Not Modify) Email | (Do Not Modify) Email Message
    fields:
      kind: {value: email}
      sender: {from: sender | From, if: {sender | From: "*@*"}}
      recipients: To | torecipients
      <<: *activity
    keep: From
    ignore: *types

  - entity: activity
    files: annotation | annotations
    columns: (Do Not Modify) Note | annotationid
    fields:
      external_id: (Do Not Modify) Note | annotationid
      kind: {value: note}
      subject: Title | subject
      body: {from: Description | notetext, convert: html}
      at: [Created On | createdon, (Do Not Modify) Modified On | modifiedon]
      <<: *regarding
    ignore: "*"
