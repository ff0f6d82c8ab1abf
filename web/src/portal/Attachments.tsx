import { i18n } from "@lingui/core";
import { Input } from "@mantine/core";
import { api } from "./api";

// The server enforces the same limits.
const maxBytes = 10 << 20;
const types = ".png .jpg .jpeg .gif .webp .heic .pdf .txt .log .csv .docx .xlsx .pptx .odt .ods .zip .mp4 .mov".split(
  " ",
);

const isAllowed = (file: File) =>
  file.size > 0 && file.size <= maxBytes && types.some((type) => file.name.toLowerCase().endsWith(type));

// Attachments lets the customer choose files. Its form cannot be sent with a file that the server would refuse.
export function Attachments() {
  return (
    <Input.Wrapper
      id="attachments"
      label={i18n.t("Attachments")}
      description={i18n.t("Images, videos, documents or ZIP archives, up to 10 MB each.")}
    >
      <input
        id="attachments"
        name="attachments"
        type="file"
        multiple
        accept={types.join()}
        onChange={({ currentTarget: input }) => {
          const name = [...(input.files ?? [])].find((file) => !isAllowed(file))?.name;
          input.setCustomValidity(name ? i18n.t("{name} cannot be attached. Check its type and size.", { name }) : "");
          input.reportValidity();
        }}
      />
    </Input.Wrapper>
  );
}

// uploadAttachments adds the files that are chosen in a form to a case. Repeating it after a failure adds none twice.
export async function uploadAttachments(form: HTMLFormElement, id: string) {
  const input = form.elements.namedItem("attachments") as HTMLInputElement;
  for (const file of [...(input.files ?? [])])
    await api.put("/case/{id}/attachments", { path: { id }, query: { name: file.name }, body: file });
  input.value = "";
}
