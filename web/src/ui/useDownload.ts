import { i18n } from "@lingui/core";
import { useMutation } from "@tanstack/react-query";

// useDownload runs a download in a given format and shows a notification if it fails.
export const useDownload = <Format = void>(download: (format: Format) => Promise<void>) =>
  useMutation({
    mutationFn: download,
    onError: async (error) =>
      (await import("@mantine/notifications")).notifications.show({
        color: "red",
        title: i18n.t("Download failed"),
        message: error.message,
        autoClose: false,
      }),
  });
