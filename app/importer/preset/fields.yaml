# Fields that the presets fill, and that an entity may lack. The import of an archive creates one if a row has a value.

# Opt-outs
has_opted_out_of_fax: {label: Fax opt-out, kind: bool, policy: strictest}
has_opted_out_of_mail: {label: Postal mail opt-out, kind: bool, policy: strictest}
has_opted_out_of_email: {label: Email opt-out, kind: bool, policy: strictest}
do_not_call: {label: Do not call, kind: bool, policy: strictest}

# The company's own terms, where a built-in field has fixed values
source_status: {label: Original status, kind: choice}
source_stage: {label: Last open stage, kind: choice}
source_type: {label: Original type, kind: choice}
record_type: {label: Record type, kind: choice}
was_private: {label: Was private, kind: bool}

# Links
queue: {label: Queue, kind: link, target: queue}
primary_contact: {label: Primary contact, kind: link, target: contact}
related_id: {label: Related record ID, kind: text}
account_ids: {label: All account IDs, kind: text}
contact_ids: {label: All contact IDs, kind: text}
opportunity_ids: {label: All opportunity IDs, kind: text}
case_ids: {label: All case IDs, kind: text}
all_phones: {label: All phone numbers, kind: text}

# Custom entities
external_id: {label: External ID, kind: text, unique: true}
name: {label: Name, kind: text, search: true}
owner: {label: Owner, kind: link, target: user}
