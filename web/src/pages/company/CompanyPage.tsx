import { i18n } from "@lingui/core";
import { Card, Stack, Text } from "@mantine/core";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { PageHeader, Panel, RowsSkeleton } from "../../ui/Panel";
import { Row, Rows } from "../../ui/Rows";
import { CompanyForm } from "./CompanyForm";
import { RecoveryKey } from "./RecoveryKey";
import { useCompany } from "./settings";

// CompanyPage shows the company's settings. Until they are first saved, it is also the last step of the setup.
export function CompanyPage() {
  const { company, error } = useCompany();
  const isMaster = useIsMaster();
  if (!company) return error ? <ErrorAlert error={error} /> : <RowsSkeleton />;
  const { letterhead, site } = company;
  return (
    <Stack maw={720} gap="sm">
      <PageHeader title={letterhead ? i18n.t("Company") : i18n.t("Set up your company")} />
      {!letterhead && <Text size="sm">{i18n.t("You can change all of this later under Settings.")}</Text>}
      <HeadOfficeNotice reason="" />
      <Card withBorder>
        <CompanyForm company={company} disabled={!isMaster} />
      </Card>
      {isMaster && <RecoveryKey />}
      {letterhead && (
        <Panel title={i18n.t("Related settings")}>
          <Rows>
            <Row
              to={`/letterhead/${letterhead.id}`}
              title={i18n.t("Contact details, registration, and footer")}
              detail={i18n.t("Printed on quotes and invoices")}
            />
            <Row
              to="/admin/territories"
              title={i18n.t("Other sites")}
              detail={i18n.t("The country, time zone, and language above apply to the site {site}", {
                site: site.name,
              })}
            />
          </Rows>
        </Panel>
      )}
    </Stack>
  );
}
