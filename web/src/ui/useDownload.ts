import { i18n } from "@lingui/core";
import { notifications } from "@mantine/notifications";
import { useMutation } from "@tanstack/react-query";

// useDownload runs a download in a given format and shows a notification if it fails.
export const useDownload = (download: (format: string) => Promise<void>) =>
  useMutation({
    mutationFn: download,
    onError: (error) =>
      notifications.show({
        color: "red",
        title: i18n.t("Download failed"),
        message: error.message,
        autoClose: false,
      }),
  });
