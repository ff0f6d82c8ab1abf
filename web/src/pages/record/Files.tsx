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
import { fileContentUrl } from "../../api/files";
import { queryClient } from "../../api/hooks";
import { removeRecord, restoreDeletedRecord, useUserName } from "../../api/records";
import { type Attachment, sidebarKey, useSidebar } from "../../api/sidebar";
import { formatDateTime } from "../../ui/format";
import { formatSize } from "../../ui/size";
import { FileState } from "./FileState";
import css from "./record.module.css";
import { useUploads } from "./uploads";

const isImage = (file: Attachment) => /^image\/(png|jpeg|gif|webp|bmp)$/.test(file.type);

// Files lists a record's attachments. Users can drop files anywhere on the page or paste images.
export function Files({ entity, id }: { entity: string; id: string }) {
  const { files } = useSidebar(entity, id);
  const { uploads, add, drop } = useUploads(entity, id);
  const [isDragOver, setDragOver] = useState(false);
  const [preview, setPreview] = useState<Attachment>();
  const deleteFile = useMutation({
    mutationFn: (file: Attachment) => removeRecord("file", file.id, file.etag),
    onSettled: () => queryClient.invalidateQueries({ queryKey: sidebarKey(entity, id) }),
  });
  const restoreFile = useMutation({
    mutationFn: (file: Attachment) => restoreDeletedRecord("file", file.id),
    onSuccess: () => {
      deleteFile.reset();
      return queryClient.invalidateQueries({ queryKey: sidebarKey(entity, id) });
    },
  });

  useEffect(() => {
    const hasFiles = (data: DataTransfer | null) => data?.types.includes("Files") ?? false;
    const onDragOver = (event: DragEvent) => {
      if (!hasFiles(event.dataTransfer)) return;
      event.preventDefault();
      setDragOver(true);
    };
    const onDragLeave = (event: DragEvent) => event.relatedTarget === null && setDragOver(false);
    const onDrop = (event: DragEvent) => {
      setDragOver(false);
      if (!hasFiles(event.dataTransfer)) return;
      event.preventDefault();
      add([...(event.dataTransfer?.files ?? [])]);
    };
    const onPaste = (event: ClipboardEvent) => {
      if (!event.clipboardData?.files.length || event.clipboardData.types.includes("text/plain")) return;
      event.preventDefault();
      add([...event.clipboardData.files]);
    };
    document.addEventListener("dragover", onDragOver);
    document.addEventListener("dragleave", onDragLeave);
    document.addEventListener("drop", onDrop);
    document.addEventListener("paste", onPaste);
    return () => {
      document.removeEventListener("dragover", onDragOver);
      document.removeEventListener("dragleave", onDragLeave);
      document.removeEventListener("drop", onDrop);
      document.removeEventListener("paste", onPaste);
    };
  }, [add]);

  return (
    <Paper
      component="section"
      withBorder
      radius="lg"
      px="md"
      py="sm"
      aria-label={i18n.t("Files")}
      className={isDragOver ? css.over : undefined}
    >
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
      {(files.length === 0 || isDragOver) && uploads.length === 0 && (
        <Text size="sm" c="dimmed">
          {isDragOver ? i18n.t("Drop to attach") : i18n.t("Drop a file here or paste an image.")}
        </Text>
      )}
      <Stack component="ul" gap="xs" p={0} m={0}>
        {uploads.map((upload) => (
          <li key={upload.key} className={css.file}>
            <Text size="sm" style={{ overflowWrap: "anywhere" }}>
              {upload.file.name}
            </Text>
            {upload.error ? (
              <Group gap="xs" role="alert">
                <Text size="sm" c="red">
                  {upload.error}
                </Text>
                <Button size="compact-xs" variant="default" onClick={() => drop(upload.key)}>
                  {i18n.t("Dismiss")}
                </Button>
              </Group>
            ) : (
              <Progress
                value={upload.progress * 100}
                aria-label={i18n.t("Uploading {name}", { name: upload.file.name })}
              />
            )}
          </li>
        ))}
        {files.map((file) => (
          <FileRow key={file.id} file={file} onOpen={() => setPreview(file)} onRemove={() => deleteFile.mutate(file)} />
        ))}
      </Stack>
      <div role="status">
        {deleteFile.data && (
          <Group gap="xs" mt="xs">
            <Text size="sm">{i18n.t("{name} was deleted.", { name: deleteFile.variables.name })}</Text>
            <Button
              size="compact-xs"
              variant="light"
              loading={restoreFile.isPending}
              onClick={() => restoreFile.mutate(deleteFile.variables)}
            >
              {i18n.t("Undo")}
            </Button>
          </Group>
        )}
      </div>
      {(deleteFile.error ?? restoreFile.error) && (
        <Text size="sm" c="red" role="alert">
          {(deleteFile.error ?? restoreFile.error)?.message}
        </Text>
      )}
      <Modal opened={preview !== undefined} onClose={() => setPreview(undefined)} title={preview?.name} size="xl">
        {preview && <Image src={fileContentUrl(preview.id)} alt={preview.name} fit="contain" mah="75vh" />}
      </Modal>
    </Paper>
  );
}

function FileRow({ file, onOpen, onRemove }: { file: Attachment; onOpen: () => void; onRemove: () => void }) {
  const userName = useUserName();
  const [requested, setRequested] = useState(false);
  const attachedAt = formatDateTime(file.attached_at);
  return (
    <Group component="li" gap="xs" wrap="nowrap" className={css.file}>
      {isImage(file) && file.local && (
        <UnstyledButton onClick={onOpen} aria-label={i18n.t("Preview {name}", { name: file.name })}>
          <Image src={fileContentUrl(file.id)} alt="" w={48} h={48} fit="cover" radius="sm" loading="lazy" />
        </UnstyledButton>
      )}
      <div className={css.grow}>
        <Anchor
          href={fileContentUrl(file.id)}
          download={file.name}
          onClick={() => setRequested(true)}
          size="sm"
          style={{ overflowWrap: "anywhere" }}
        >
          {file.name}
        </Anchor>
        <FileState file={file} requested={requested} />
        <Text size="xs" c="dimmed">
          {[formatSize(file.size), userName(file.attached_by), attachedAt].join(" · ")}
        </Text>
      </div>
      <CloseButton aria-label={i18n.t("Delete {name}", { name: file.name })} onClick={onRemove} />
    </Group>
  );
}
