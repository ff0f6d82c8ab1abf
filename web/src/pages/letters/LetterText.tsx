import { i18n } from "@lingui/core";
import { NativeSelect, TextInput } from "@mantine/core";
import { saveBlob } from "../../api/download";
import { useTemplateList } from "../../api/templates";
import { RichText } from "../../ui/RichText";
import { useMergeFields } from "../templates/mergeFields";
import { TextPreview } from "../templates/TextPreview";

export const emptyText = { template: "", subject: "", html: "" };
type Text = typeof emptyText;

// mergeText returns the part of a request that gives the text, or undefined if there is no text yet.
export const mergeText = ({ template, subject, html }: Text) =>
  template ? { template } : html ? { subject, html, language: i18n.locale } : undefined;

// savePdf downloads a PDF that is encoded as base64.
export const savePdf = (base64: string, name: string) =>
  saveBlob(
    new Blob([Uint8Array.from(atob(base64), (c) => c.charCodeAt(0))], { type: "application/pdf" }),
    `${name}.pdf`,
  );

// LetterText chooses a template, which it shows for the given record, or edits a text.
export function LetterText(props: { entity: string; record?: string; text: Text; onChange: (text: Text) => void }) {
  const { entity, record, text, onChange } = props;
  const templates = useTemplateList().data?.filter((t) => !t.entity || t.entity === entity) ?? [];
  const mergeFields = useMergeFields(entity);
  return (
    <>
      <NativeSelect
        data-autofocus
        label={i18n.t("Template")}
        value={text.template}
        onChange={(e) => onChange({ ...text, template: e.currentTarget.value })}
        data={[{ value: "", label: i18n.t("No template") }, ...new Set(templates.map((t) => String(t.name)))]}
      />
      {text.template ? (
        record && <TextPreview request={{ entity, record, template: text.template }} />
      ) : (
        <>
          <TextInput
            label={i18n.t("Subject")}
            value={text.subject}
            onChange={(e) => onChange({ ...text, subject: e.currentTarget.value })}
          />
          <RichText
            label={i18n.t("Text")}
            value={text.html}
            onChange={(html) => onChange({ ...text, html })}
            mergeFields={mergeFields}
          />
        </>
      )}
    </>
  );
}
