import { i18n } from "@lingui/core";
import { notifications } from "@mantine/notifications";
import { useMutation } from "@tanstack/react-query";

// useFile runs what fetches a file in a format, and says so if none was written.
export const useFile = (fetch: (format: string) => Promise<void>) =>
  useMutation({
    mutationFn: fetch,
    onError: (error) =>
      notifications.show({
        color: "red",
        title: i18n.t("No file was written"),
        message: error.message,
        autoClose: false,
      }),
  });
