import { Modal } from "@mantine/core";
import { useMediaQuery } from "@mantine/hooks";
import { type KeyboardEvent, type ReactNode, useEffect, useState } from "react";

interface Props {
  title: string;
  width?: number; // pixels
  onClose: () => void;
  children: ReactNode;
}

// FormDialog holds a short form. It may open on top of another form, so it keeps its key presses to itself.
export function FormDialog({ title, width = 600, onClose, children }: Props) {
  const isPhone = useMediaQuery("(max-width: 36em)", undefined, { getInitialValueInEffect: false });
  const [opener] = useState(() => document.activeElement as HTMLElement | null);
  useEffect(() => () => void setTimeout(() => document.activeElement === document.body && opener?.focus()), [opener]);
  const onKeyDown = (event: KeyboardEvent) => {
    event.stopPropagation();
    const closesDropdown = (event.target as HTMLElement).hasAttribute("data-mantine-stop-propagation");
    if (event.key === "Escape" && !closesDropdown) onClose();
  };
  return (
    <Modal
      opened
      title={title}
      size={width}
      radius="lg"
      padding="lg"
      fullScreen={isPhone}
      onClose={onClose}
      closeOnEscape={false}
      closeOnClickOutside={false}
      onKeyDown={onKeyDown}
    >
      {children}
    </Modal>
  );
}
