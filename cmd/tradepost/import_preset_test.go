package main

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
)

func TestImportPreset_CustomObjectsLinesAndUsers(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "record", "create", "user", "name=Ann Oak", "email=ann@example.com")
	dir := tempFolder(t,
		"User.csv", "Id,Name,Email,UserType,SystemModstamp\n005B,Sync,ann@example.com,Standard,\n"+
			"005A,Ann Oak,ann@example.com,Standard,\n005C,Visitor,v@example.com,Guest,\n",
		"Group.csv", "Id,Name,Type,SystemModstamp\n00GA,Desk,Queue,\n00GB,,Role,\n",
		"Account.csv", "Id,IsDeleted,Name,OwnerId,ParentId,Buyer__c,Code__c,Rating,SystemModstamp\n"+
			"001A0000006Vm9rIAC,0,Acme,005A,001C,003A,007,Boiling,\n001B,1,Gone,005A,,,,,\n",
		"Account_2.csv", "Id,Name,OwnerId,SystemModstamp\n001C,Caf\xe9,005B,\n",
		"Contact.csv", "Id,LastName,AccountId,HasOptedOutOfFax,SystemModstamp\n003A,Bell,001A0000006Vm9r,1,\n",
		"Case.csv", "Id,Subject,OwnerId,SystemModstamp\n500A,,00GA,\n",
		"Kiln__c.csv", "Id,Name,Site__c,Built__c,SystemModstamp\na00A,K1,001C,2020-05-06 00:00:00,\n",
		"Product2.csv", "Id,Name,SystemModstamp\n01tA,Brick,\n",
		"Pricebook2.csv", "Id,Name,IsStandard,SystemModstamp\n01sA,Dealers,0,\n",
		"PricebookEntry.csv", "Id,Pricebook2Id,Product2Id,UnitPrice,SystemModstamp\n01uA,01sA,01tA,50,\n",
		"Opportunity.csv", "Id,Name,StageName,Amount,SystemModstamp\n006A,A,Signed,90,\n006B,B,Survey,500,\n",
		"OpportunityLineItem.csv", "Id,OpportunityId,PricebookEntryId,Quantity,UnitPrice,Discount,SystemModstamp\n"+
			"00kA,006A,01uA,2,50,10,\n00kB,006B,01uA,1,50,,\n")
	for range 2 {
		mustRun(t, d, "import", dir, "--currency", "EUR", "--answer", "stage_result:Signed=won", "--answer", "stage_result:Survey=open")
		wantExportedRows(t, d, "user", "name,email,roles", `external_id == "005B"`, "Sync,sync@imported.invalid,")
		wantExportedRows(t, d, "user", "external_id", `name in ["Ann Oak", "Visitor"]`, "005A")
		wantExportedRows(t, d, "account", "name,code,rating",
			`owner.name == "Ann Oak" && buyer.last_name == "Bell" && parent.name == "Café" || name == "Gone"`, "Acme,007,Boiling")
		wantExportedRows(t, d, "contact", "has_opted_out_of_fax", `account.name == "Acme"`, "true")
		wantExportedRows(t, d, "case", "subject", `queue.name == "Desk"`, "(no subject)")
		wantExportedRows(t, d, "kiln", "name,built", `site.name == "Café"`, "K1,2020-05-06")
		wantExportedRows(t, d, "price", "book", `product.name == "Brick"`, "Dealers")
		wantExportedRows(t, d, "opportunity", "stage,result,amount", `pipeline == "Salesforce"`, "Signed,won,90.00 EUR\nSurvey,open,500 EUR")
		wantExportedRows(t, d, "opportunity_line", "external_id", `product.name == "Brick"`, "00kA")
	}
}

func TestImportPreset_DataverseTables(t *testing.T) {
	t.Parallel()
	const account, contact, deal = "aaaaaaaa-0000-0000-0000-000000000001", "aaaaaaaa-0000-0000-0000-000000000002", "d1"
	d := newTestNode(t)
	mustRun(t, d, "import", tempFolder(t,
		"transactioncurrency.csv", "transactioncurrencyid,isocurrencycode\nc1,SEK\n",
		"account.csv", "accountid,name,statecode,ownerid,owneridname,primarycontactid\n"+account+",Acme,0,u1,Ann Oak,"+contact+"\n",
		"contact.csv", "contactid,lastname,statecode,ownerid,parentcustomerid,donotbulkemail\n"+contact+",Bell,0,u1,"+account+",True\n",
		"opportunity.csv", "opportunityid,name,statecode,ownerid,customerid,stepname,actualvalue,transactioncurrencyid\n"+
			deal+",Kiln,1,u1,"+contact+",2-Develop,70,c1\n",
		"task.csv", "activityid,subject,statecode,ownerid,regardingobjectid,createdon\nt1,Ring,1,u1,"+deal+",2024-03-04T09:00:00Z\n"))
	wantExportedRows(t, d, "account", "name", `owner.name == "Ann Oak" && primary_contact.last_name == "Bell"`, "Acme")
	wantExportedRows(t, d, "contact", "has_opted_out_of_email", `account.name == "Acme"`, "true")
	wantExportedRows(t, d, "opportunity", "result,amount,source_stage", `contact.last_name == "Bell"`, "won,70 SEK,2-Develop")
	wantExportedRows(t, d, "activity", "kind,done", `opportunity.name == "Kiln"`, "task,true")
}

func TestImportPreset_InvalidValueKeepsTheRecord(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	file := tempCSV(t, "Id,Name,Phone,Website,ParentId,SystemModstamp\n001A,Acme,n/a,no site,,\n001B,B,,,001C,\n001C,C,,,001B,\n")
	for _, want := range []api.JobCounts{{Created: 3, Partial: 2}, {Unchanged: 3, Partial: 2}} {
		if got := runImport(t, d, cli.ExitFailed, "account", file); got.JobCounts != want {
			t.Errorf("got %+v with %+v, want %+v", got.JobCounts, got.Failures, want)
		}
	}
}

func TestImportPreset_RefusesOneIDInTwoFiles(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	dir := tempFolder(t, "Task.csv", "Id,Subject,SystemModstamp\nX,A,\n", "Note.csv", "Id,Title,SystemModstamp\nX,B,\n")
	wantContains(t, tradepost(t, d, "", "import", dir).stderr, `Task.csv and Note.csv both have the ID "X"`)
}

func TestImportPreset_SystemsWithEqualNumbers(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "import", tempFolder(t, "companies.csv", "Record ID,Company name,Company owner\n1,Hub,Ann Oak\n",
		"users.csv", "First Name,Last Name,Email\nAnn,Oak,ann@example.com\n"))
	const header = "ID,Name,Organization created,Owner,Owner ID\n"
	mustRun(t, d, "import", tempFolder(t, "organizations.csv", header+"1,Pipe,2020-01-01,Jo Kim,1\n2,Tube,2020-01-01,Jo Kim,2\n"))
	other := tempFolder(t, "organizations.csv", header+"1,Other,2022-01-01,,\n")
	wantContains(t, tradepost(t, d, "", "import", other).stdout, "another creation date")
	mustRun(t, d, "import", other, "--answer", "id_prefix=west-")
	wantExportedRows(t, d, "account", "name", `name != ""`, "Hub\nPipe\nTube\nOther")
	wantExportedRows(t, d, "account", "name", `owner.email in ["ann@example.com", "jo.kim.2@imported.invalid"]`, "Hub\nTube")
}

func TestImportPreset_GuessesNoResult(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	dir := tempFolder(t, "deals.csv", "Record ID,Deal Name,Deal Stage\n1,A,Not won\n2,B,Closed_Won\n")
	wantContains(t, tradepost(t, d, "", "import", dir).stderr, "stage_result:Not won")
	mustRun(t, d, "import", dir, "--answer", "stage_result:Not won=lost")
	wantContains(t, tradepost(t, d, "", "import", dir, "--answer", "stage_result:Not won=open").stderr, `already "lost"`)
	wantContains(t, tradepost(t, d, "", "import", dir, "--answer", "nonsense=1").stderr, "no such question")
	importCounting(t, d, api.JobCounts{Failed: 1}, "opportunity", "Record ID,Deal Name,Is Closed Won\n3,C,perhaps\n")
	wantExportedRows(t, d, "opportunity", "result", `name != ""`, "lost\nwon")
}

func TestImportPreset_PrivateRecordsAndWiderFields(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	export := func(seats string) string { // without a signature
		return tempFolder(t, "Opportunity.csv", "Id,Name,IsPrivate,Seats__c\n006A,A,0,"+seats+"\n006B,B,1,0\n",
			"Note.csv", "Id,Title,ParentId,IsPrivate,CreatedDate\n1,X,006A,0,2024-03-04\n2,Y,006A,1,2024-03-04\n3,Z,006B,0,2024-03-04\n")
	}
	mustRun(t, d, "import", export("1"))
	wantExportedRows(t, d, "activity", "subject", `kind == "note"`, "X")
	mustRun(t, d, "import", export("7"), "--answer", "private=import")
	wantExportedRows(t, d, "activity", "subject", `kind == "note"`, "X\nY\nZ")
	wantExportedRows(t, d, "opportunity", "seats_decimal", `name != ""`, "7\n0")
}

func TestImportPreset_RatesAndAbsentRecords(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "schema", "field", "edit", "exchange_rate", "base", "--default", "NOK")
	load := func(deals string) string {
		out := tradepost(t, d, "", "import", tempFolder(t,
			"CurrencyType.csv", "Id,IsoCode,ConversionRate,IsCorporate\n01LA,EUR,0.08,0\n01LB,NOK,1,1\n",
			"DatedConversionRate.csv", "Id,IsoCode,ConversionRate,StartDate\n04wA,EUR,0.09,2024-01-01 00:00:00\n04wB,NOK,1,0001-01-01\n",
			"Opportunity.csv", "Id,Name,Amount,CurrencyIsoCode,SystemModstamp\n006A,A,5,EUR,\n"+deals))
		wantExportedRows(t, d, "exchange_rate", "currency,valid_from,rate", `base == "NOK"`, "EUR,1970-01-01,0.08\nEUR,2024-01-01,0.09")
		if strings.Contains(out.stdout+out.stderr, "from EUR") || strings.Contains(out.stderr, "rows failed") {
			t.Errorf("got %+v", out)
		}
		return out.stdout + out.stderr
	}
	first := load("006B,B,7,SEK,\n")
	wantContains(t, first, "no exchange rate from SEK to NOK")
	wantContains(t, first, "no amount is in the company's currency")
	wantContains(t, load(""), "1 opportunity records of an earlier import are not in this export, and are not deleted (006B)")
}

func TestImportPreset_AsksForTheCodeOfAnUnknownCurrency(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	dir := tempFolder(t, "Opportunities.csv", "(Do Not Modify) Opportunity,(Do Not Modify) Row Checksum,Topic,Status,Est. Revenue,Currency\n"+
		"d1,x,Pump,Open,2200,Norsk krone\n")
	if out := tradepost(t, d, "", "import", dir); out.code == cli.ExitOK || !strings.Contains(out.stderr, "currency_code:Norsk krone") {
		t.Errorf("got %+v, want a question", out)
	}
	mustRun(t, d, "import", dir, "--answer", "currency_code:Norsk krone=NOK")
	wantExportedRows(t, d, "opportunity", "amount", `name == "Pump"`, "2200 NOK")
}

func TestImportPreset_TranslatedHeaders(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	dir := tempFolder(t, "tous-les-contacts.csv", "ID de fiche d'informations,Nom,Désabonné de tous les e-mails\n1,Roux,true\n")
	for _, system := range []string{"", "hubspot", "HubSpot"} {
		wantContains(t, tradepost(t, d, "", "import", dir, "--answer", "system="+system).stderr, `English under "Language of column headers"`)
	}
}

func TestImportPreset_BouncesAndConsents(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	const header = "Record ID,Last Name,Email,Create Date,Email hard bounce reason,Legal basis for processing contact's data\n"
	dir := tempFolder(t, "a-contacts.csv", header+"1,Roux,roux@example.com,2023-04-01,,Freely given consent from contact\n"+
		"2,Petit,petit@example.com,2023-04-01,UNKNOWN_USER,Legitimate interest\n",
		"b-contacts.csv", header+"3,Blanc,blanc@example.com,2023-04-01,,\n")
	wantContains(t, tradepost(t, d, "", "import", dir).stderr, "consent=")
	mustRun(t, d, "import", dir, "--answer", "consent=skip")
	wantExportedRows(t, d, "contact", "last_name", `consents == null`, "Roux\nPetit\nBlanc")
	mustRun(t, d, "import", dir, "--answer", "consent=import")
	wantExportedRows(t, d, "contact", "last_name", `consents == "newsletter:email"`, "Roux")

	mustRun(t, d, "import", tempFolder(t, "Lead.csv", "Id,LastName,Company,Email,EmailBouncedDate,SystemModstamp\n"+
		"00QA,Berg,Acme,berg@example.com,2024-03-04 10:00:00,\n00QB,Dahl,Acme,dahl@example.com,,\n"))
	mustRun(t, d, "import", tempFolder(t, "people.csv", "Person - ID,Person - Name,Person - Email - Work,Person - Marketing status\n"+
		"1,Jo Kim,kim@example.com,Bounced\n2,Al Lee,lee@example.com,Subscribed\n"))
	wantExportedRows(t, d, "suppression", "email", `reason == "bounced"`, "berg@example.com\npetit@example.com\nkim@example.com")
}

func TestImportPreset_RemovedStageStaysRemoved(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	const header = "Record ID,Deal Name,Pipeline,Deal Stage,Is Deal Closed?\n"
	mustRun(t, d, "import", tempFolder(t, "companies.csv", "Record ID,Company name\n1,Erdre\n",
		"deals.csv", header+"1,A,Pose,Appointment Scheduled,false\n2,B,Pose,Qualified To Buy,false\n"))
	idOf := func(entity, name string) string { return exportedRows(t, d, entity, "id", `name == "`+name+`"`) }
	removed := idOf("stage", "Appointment Scheduled")
	mustRun(t, d, "record", "update", "opportunity", idOf("opportunity", "A"), "stage=Qualified To Buy")
	mustRun(t, d, "record", "update", "stage", removed, "successor="+idOf("stage", "Qualified To Buy"))
	mustRun(t, d, "record", "delete", "stage", removed, "--yes")

	mustRun(t, d, "import", tempFolder(t, "companies.csv", "Record ID,Company name\n1,Erdre\n",
		"deals.csv", header+"3,C,Pose,Appointment Scheduled,false\n"))
	wantExportedRows(t, d, "opportunity", "stage", `name == "C"`, "Qualified To Buy")
}

func TestImportPreset_DefaultStagesGetProbabilities(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	mustRun(t, d, "import", tempFolder(t, "companies.csv", "Record ID,Company name\n1,Erdre\n",
		"deals.csv", "Record ID,Deal Name,Pipeline,Deal Stage,Is Deal Closed?\n1,A,Pose,Presentation Scheduled,false\n"))
	wantExportedRows(t, d, "opportunity", "name", `probability == 50 && forecast_category == "BestCase"`, "A")
}

func TestImportPreset_LaterExportKeepsTheStagesProbability(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	const deals = "Record ID,Deal Name,Pipeline,Deal Stage,Is Deal Closed?,Deal probability\n" +
		"1,A,Pose,Visite,false,0.2\n2,B,Pose,Visite,false,0.2\n3,Own,Pose,Visite,false,0.65\n"
	const companies = "Record ID,Company name\n1,Erdre\n"
	mustRun(t, d, "import", tempFolder(t, "companies.csv", companies, "deals.csv", deals))
	mustRun(t, d, "record", "update", "stage", exportedRows(t, d, "stage", "id", `name == "Visite"`), "probability=30")

	mustRun(t, d, "import", tempFolder(t, "companies.csv", companies, "deals.csv", deals+"4,New,Pose,Visite,false,0.2\n"))
	wantExportedRows(t, d, "opportunity", "name", `name == "New" && probability == 30`, "New")
	wantExportedRows(t, d, "opportunity", "name", `probability == 65`, "Own")
}

func TestImportPreset_OwnTerms(t *testing.T) {
	t.Parallel()
	d := newTestNode(t)
	dir := tempFolder(t, "companies.csv", "Record ID,Company name,N° TVA,Taux de TVA\n1,Erdre,FR40303265045,20\n",
		"deals.csv", "Record ID,Deal Name,Pipeline,Deal Stage,Is Deal Closed?\n1,A,Pose,Accord,false\n2,B,Pose,Visite,false\n",
		"tickets.csv", "Record ID,Ticket name,Ticket status,Priority,Ticket owner\n"+
			"1,A,Nouveau,Haute,\n2,B,En attente du contact,Faible,\n3,C,En cours,Vitale,Ana Reis\n")
	runAsAna := d.addAna(t)
	for range 2 { // the command can be repeated
		r := runAsAna("import", dir, "--answer", "case_status:En attente du contact=pending", "--answer", "case_priority:Faible=low",
			"--answer", "case_priority:Vitale=Vitale", "--answer", "stage_probability:Accord=80", "--answer", "stage_probability:Visite=20")
		if r.code != 0 {
			t.Fatalf("exit %d\n%s%s", r.code, r.stdout, r.stderr)
		}
	}
	wantExportedRows(t, d, "case", "subject", `owner == null`, "A\nB")
	wantExportedRows(t, d, "case", "subject", `owner.name == "Ana Reis"`, "C")
	wantExportedRows(t, d, "account", "vat_number", `name != ""`, "FR40303265045")
	wantExportedRows(t, d, "case", "subject,status,priority", `subject != ""`, "A,new,high\nB,pending,low\nC,assigned,Vitale")
	wantExportedRows(t, d, "stage", "name", `position == 1 && probability == 20`, "Visite")
	wantExportedRows(t, d, "stage", "name", `position == 2 && probability == 80`, "Accord")
}
