import { i18n } from "@lingui/core";
import {
  Anchor,
  Button,
  CloseButton,
  FileButton,
  Group,
  Image,
  Modal,
  Paper,
  Progress,
  Stack,
  Text,
  Title,
  UnstyledButton,
} from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { type Attached, annexOf, useAnnex } from "../../api/annex";
import { contentOf } from "../../api/files";
import { queries } from "../../api/hooks";
import { remove, restore, usePeople } from "../../api/records";
import css from "./record.module.css";
import { sizeText, useUploads } from "./uploads";

const isPicture = (file: Attached) => /^image\/(png|jpeg|gif|webp|bmp)$/.test(file.type);

// Files are what people have attached to a record. Files are dropped anywhere on the page, and pictures pasted.
export function Files({ entity, id }: { entity: string; id: string }) {
  const { files } = useAnnex(entity, id);
  const { uploads, add, drop } = useUploads(entity, id);
  const [over, setOver] = useState(false);
  const [large, setLarge] = useState<Attached>();
  const gone = useMutation({
    mutationFn: (file: Attached) => remove("file", file.id, file.token),
    onSettled: () => queries.invalidateQueries({ queryKey: annexOf(id) }),
  });
  const back = useMutation({
    mutationFn: (file: Attached) => restore("file", file.id),
    onSuccess: () => {
      gone.reset();
      return queries.invalidateQueries({ queryKey: annexOf(id) });
    },
  });

  useEffect(() => {
    const brings = (data: DataTransfer | null) => data?.types.includes("Files") ?? false;
    const hover = (event: DragEvent) => {
      if (!brings(event.dataTransfer)) return;
      event.preventDefault();
      setOver(true);
    };
    const leave = (event: DragEvent) => event.relatedTarget === null && setOver(false);
    const take = (event: DragEvent) => {
      setOver(false);
      if (!brings(event.dataTransfer)) return;
      event.preventDefault();
      add([...(event.dataTransfer?.files ?? [])]);
    };
    const paste = (event: ClipboardEvent) => {
      if (!event.clipboardData?.files.length || event.clipboardData.types.includes("text/plain")) return;
      event.preventDefault();
      add([...event.clipboardData.files]);
    };
    document.addEventListener("dragover", hover);
    document.addEventListener("dragleave", leave);
    document.addEventListener("drop", take);
    document.addEventListener("paste", paste);
    return () => {
      document.removeEventListener("dragover", hover);
      document.removeEventListener("dragleave", leave);
      document.removeEventListener("drop", take);
      document.removeEventListener("paste", paste);
    };
  }, [add]);

  return (
    <Paper component="section" withBorder p="md" aria-label={i18n.t("Files")} className={over ? css.over : undefined}>
      <Group justify="space-between">
        <Title order={2} size="h5">
          {i18n.t("Files")}
        </Title>
        <FileButton multiple onChange={add}>
          {(props) => (
            <Button {...props} size="compact-sm" variant="subtle">
              {i18n.t("Attach…")}
            </Button>
          )}
        </FileButton>
      </Group>
      {(files.length === 0 || over) && uploads.length === 0 && (
        <Text size="sm" c="dimmed">
          {over ? i18n.t("Let go to attach it") : i18n.t("Drop a file here, or paste a picture.")}
        </Text>
      )}
      <Stack component="ul" gap="xs" p={0} m={0}>
        {uploads.map((upload) => (
          <li key={upload.key} className={css.file}>
            <Text size="sm" style={{ overflowWrap: "anywhere" }}>
              {upload.file.name}
            </Text>
            {upload.wrong ? (
              <Group gap="xs" role="alert">
                <Text size="sm" c="red">
                  {upload.wrong}
                </Text>
                <Button size="compact-xs" variant="default" onClick={() => drop(upload.key)}>
                  {i18n.t("Dismiss")}
                </Button>
              </Group>
            ) : (
              <Progress
                value={upload.share * 100}
                aria-label={i18n.t("{name} is being saved", { name: upload.file.name })}
              />
            )}
          </li>
        ))}
        {files.map((file) => (
          <Line key={file.id} file={file} onOpen={() => setLarge(file)} onRemove={() => gone.mutate(file)} />
        ))}
      </Stack>
      <div role="status">
        {gone.data && (
          <Group gap="xs" mt="xs">
            <Text size="sm">{i18n.t("{name} is deleted.", { name: gone.variables.name })}</Text>
            <Button
              size="compact-xs"
              variant="light"
              loading={back.isPending}
              onClick={() => back.mutate(gone.variables)}
            >
              {i18n.t("Undo")}
            </Button>
          </Group>
        )}
      </div>
      {(gone.error ?? back.error) && (
        <Text size="sm" c="red" role="alert">
          {(gone.error ?? back.error)?.message}
        </Text>
      )}
      <Modal opened={large !== undefined} onClose={() => setLarge(undefined)} title={large?.name} size="xl">
        {large && <Image src={contentOf(large.id)} alt={large.name} fit="contain" mah="75vh" />}
      </Modal>
    </Paper>
  );
}

function Line({ file, onOpen, onRemove }: { file: Attached; onOpen: () => void; onRemove: () => void }) {
  const name = usePeople();
  const at = new Date(file.attached_at).toLocaleString(i18n.locale, { dateStyle: "medium", timeStyle: "short" });
  return (
    <Group component="li" gap="xs" wrap="nowrap" className={css.file}>
      {isPicture(file) && (
        <UnstyledButton onClick={onOpen} aria-label={i18n.t("Show {name}", { name: file.name })}>
          <Image src={contentOf(file.id)} alt="" w={48} h={48} fit="cover" radius="sm" loading="lazy" />
        </UnstyledButton>
      )}
      <div className={css.grow}>
        <Anchor href={contentOf(file.id)} download={file.name} size="sm" style={{ overflowWrap: "anywhere" }}>
          {file.name}
        </Anchor>
        <Text size="xs" c="dimmed">
          {[sizeText(file.size), name(file.attached_by), at].join(" · ")}
        </Text>
      </div>
      <CloseButton aria-label={i18n.t("Delete {name}", { name: file.name })} onClick={onRemove} />
    </Group>
  );
}
