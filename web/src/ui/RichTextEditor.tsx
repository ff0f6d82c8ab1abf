import { i18n } from "@lingui/core";
import { ActionIcon, Button, FileButton, Menu, TextInput } from "@mantine/core";
import { type Extensions, getSchema, Node } from "@tiptap/core";
import { DOMParser } from "@tiptap/pm/model";
import type { EditorView } from "@tiptap/pm/view";
import { type ChainedCommands, type Editor, EditorContent, useEditor } from "@tiptap/react";
import { StarterKit } from "@tiptap/starter-kit";
// These icons are not in Icon, because every page loads that.
import {
  Bold,
  Heading,
  ImagePlus,
  Italic,
  Link,
  List,
  ListOrdered,
  type LucideIcon,
  TextQuote,
  Underline,
} from "lucide-react";
import { type CSSProperties, useEffect, useRef, useState } from "react";
import { canBeInline, imageTypes } from "../api/inlineImages";
import { Icon } from "./Icon";
import css from "./mail.module.css";
import type { RichTextProps } from "./RichText";
import { safeDom } from "./safeHtml";

const textExtensions = [
  StarterKit.configure({
    trailingNode: false,
    link: { openOnClick: false, defaultProtocol: "https", HTMLAttributes: { target: null, rel: null } },
  }),
];

const imageNode = Node.create({
  name: "image",
  group: "inline",
  inline: true,
  addAttributes: () => ({ src: { default: null }, alt: { default: null }, width: { default: null } }),
  parseHTML: () => [{ tag: "img[src]" }],
  renderHTML: ({ HTMLAttributes }) => ["img", HTMLAttributes],
});

// The editor cannot parse HTML itself, because the Trusted Types policy rejects all markup.
function withParser(extensions: Extensions) {
  const parser = DOMParser.fromSchema(getSchema(extensions));
  return { extensions, toContent: (html: string) => parser.parse(safeDom(html)).toJSON() };
}

const textOnly = withParser(textExtensions);
const withImages = withParser([...textExtensions, imageNode]);

const maxImageWidth = 640; // pixels; many mail programs do not shrink an image to fit

// insertImages inserts files at the cursor, and reports whether the editor accepts them.
function insertImages(view: EditorView, files: File[]) {
  const { image } = view.state.schema.nodes;
  if (!image || files.length === 0 || !files.every(canBeInline)) return false;
  for (const file of files) {
    const reader = new FileReader();
    reader.onload = async () => {
      const bitmap = await createImageBitmap(file).catch(() => undefined); // a damaged image shows its name
      const attributes = { src: reader.result, alt: file.name, width: bitmap && Math.min(bitmap.width, maxImageWidth) };
      if (!view.isDestroyed) view.dispatch(view.state.tr.replaceSelectionWith(image.create(attributes)));
    };
    reader.readAsDataURL(file);
  }
  view.focus();
  return true;
}

// RichTextEditor is the part of RichText that loads lazily.
export function RichTextEditor({
  label,
  value,
  onChange,
  mergeFields,
  images,
  minHeight,
  autoFocus,
  disabled,
}: RichTextProps) {
  const { extensions, toContent } = images ? withImages : textOnly;
  const shown = useRef(value);
  const [content] = useState(() => toContent(value));
  const editor = useEditor({
    extensions,
    content,
    injectCSS: false,
    enablePasteRules: ["link"], // pasted asterisks and underscores stay as they are
    shouldRerenderOnTransaction: true,
    editorProps: {
      attributes: {
        class: css.text ?? "",
        role: "textbox",
        "aria-label": label,
        "aria-multiline": "true",
        ...(autoFocus && { "data-autofocus": "" }),
      },
      handleKeyDown: (_, e) => e.key === "Enter" && (e.ctrlKey || e.metaKey), // submits the form, so it adds no line
      handleDrop: (view, { dataTransfer }) => insertImages(view, [...(dataTransfer?.files ?? [])]),
      handlePaste(view, { clipboardData }) {
        // Office programs add a picture of the text that was copied.
        if (!clipboardData?.types.includes("text/plain") && insertImages(view, [...(clipboardData?.files ?? [])]))
          return true;
        const html = clipboardData?.getData("text/html");
        if (!html) return false;
        const slice = DOMParser.fromSchema(view.state.schema).parseSlice(safeDom(html));
        view.dispatch(view.state.tr.replaceSelection(slice).scrollIntoView());
        return true;
      },
    },
    onUpdate({ editor }) {
      shown.current = editor.isEmpty ? "" : editor.getHTML();
      onChange(shown.current);
    },
  });
  useEffect(() => {
    if (value === shown.current || editor.isDestroyed) return;
    shown.current = value;
    editor.commands.setContent(toContent(value), { emitUpdate: false });
  }, [editor, value, toContent]);
  // The editor's own autofocus option can run before the editor is in the document.
  useEffect(() => {
    if (autoFocus && !editor.isDestroyed) editor.commands.focus("start");
  }, [editor, autoFocus]);
  useEffect(() => editor.setEditable(!disabled, false), [editor, disabled]);
  return (
    <div className={css.editor} style={{ "--min-height": `${minHeight}px` } as CSSProperties}>
      {!disabled && <Toolbar editor={editor} mergeFields={mergeFields} />}
      <EditorContent editor={editor} />
    </div>
  );
}

function Toolbar({ editor, mergeFields = [] }: { editor: Editor } & Pick<RichTextProps, "mergeFields">) {
  const [editingLink, setEditingLink] = useState(false);
  const run = (command: (chain: ChainedCommands) => ChainedCommands) => () => command(editor.chain().focus()).run();
  const tools: [string, LucideIcon, string, () => void][] = [
    ["bold", Bold, i18n.t("Bold"), run((c) => c.toggleBold())],
    ["italic", Italic, i18n.t("Italic"), run((c) => c.toggleItalic())],
    ["underline", Underline, i18n.t("Underline"), run((c) => c.toggleUnderline())],
    ["heading", Heading, i18n.t("Heading"), run((c) => c.toggleHeading({ level: 2 }))],
    ["bulletList", List, i18n.t("Bulleted list"), run((c) => c.toggleBulletList())],
    ["orderedList", ListOrdered, i18n.t("Numbered list"), run((c) => c.toggleOrderedList())],
    ["blockquote", TextQuote, i18n.t("Block quote"), run((c) => c.toggleBlockquote())],
    ["link", Link, i18n.t("Insert link"), () => setEditingLink(!editingLink)],
  ];
  return (
    <>
      <div className={css.toolbar}>
        {tools.map(([name, Drawing, label, onClick]) => (
          <ActionIcon
            key={name}
            variant={editor.isActive(name) ? "light" : "subtle"}
            color={editor.isActive(name) ? undefined : "gray"}
            title={label}
            aria-label={label}
            aria-pressed={editor.isActive(name)}
            tabIndex={name === "link" ? 0 : -1} // the others have keyboard shortcuts
            onMouseDown={(e) => e.preventDefault()}
            onClick={onClick}
          >
            <Drawing size={16} aria-hidden="true" />
          </ActionIcon>
        ))}
        {editor.schema.nodes.image && <ImageButton editor={editor} />}
        {mergeFields.length > 0 && (
          <Menu position="bottom-end" shadow="md" returnFocus={false}>
            <Menu.Target>
              <Button variant="subtle" size="compact-sm" ml="auto" rightSection={<Icon name="expand" />}>
                {i18n.t("Insert merge field")}
              </Button>
            </Menu.Target>
            <Menu.Dropdown mah={320} style={{ overflowY: "auto" }}>
              {mergeFields.map(({ value, label }) => (
                <Menu.Item key={value} onClick={run((c) => c.insertContent({ type: "text", text: `{{ ${value} }}` }))}>
                  {label}
                </Menu.Item>
              ))}
            </Menu.Dropdown>
          </Menu>
        )}
      </div>
      {editingLink && <LinkInput editor={editor} onDone={() => setEditingLink(false)} />}
    </>
  );
}

function ImageButton({ editor }: { editor: Editor }) {
  const reset = useRef<() => void>(null);
  const label = i18n.t("Insert image");
  const insert = async (files: File[]) => {
    reset.current?.();
    if (files.length === 0 || insertImages(editor.view, files)) return;
    const { notifications } = await import("@mantine/notifications");
    notifications.show({ color: "red", message: i18n.t("Choose a PNG, JPEG, GIF or WebP image of up to 5 MB.") });
  };
  return (
    <FileButton multiple accept={imageTypes.join()} resetRef={reset} onChange={insert}>
      {(props) => (
        <ActionIcon {...props} variant="subtle" color="gray" title={label} aria-label={label}>
          <ImagePlus size={16} aria-hidden="true" />
        </ActionIcon>
      )}
    </FileButton>
  );
}

// LinkInput links the selected text, or inserts the address if nothing is selected. An empty address removes the link.
function LinkInput({ editor, onDone }: { editor: Editor; onDone: () => void }) {
  const [typed, setTyped] = useState<string>(editor.getAttributes("link").href ?? "");
  const apply = () => {
    const text = typed.trim();
    const scheme = /^[^/]+@/.test(text) ? "mailto:" : "https://";
    const href = /^(https?:|mailto:|tel:|\{\{)/i.test(text) ? text : scheme + text;
    const chain = editor.chain().focus().extendMarkRange("link");
    if (text === "") chain.unsetLink();
    else if (editor.isActive("link") || !editor.state.selection.empty) chain.setLink({ href });
    else chain.insertContent({ type: "text", text, marks: [{ type: "link", attrs: { href } }] });
    chain.run();
    onDone();
  };
  return (
    <div className={css.toolbar}>
      <TextInput
        autoFocus
        size="xs"
        flex={1}
        aria-label={i18n.t("Link address")}
        placeholder="https://"
        value={typed}
        onChange={(e) => setTyped(e.currentTarget.value)}
        onKeyDown={(e) => {
          if (e.key !== "Enter") return;
          e.preventDefault();
          apply();
        }}
      />
      <Button size="xs" variant="default" onClick={apply}>
        {i18n.t("Apply")}
      </Button>
    </div>
  );
}
