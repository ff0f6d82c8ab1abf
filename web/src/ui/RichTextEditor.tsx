import { i18n } from "@lingui/core";
import { ActionIcon, Button, Menu, TextInput } from "@mantine/core";
import { getSchema } from "@tiptap/core";
import { DOMParser } from "@tiptap/pm/model";
import { type ChainedCommands, type Editor, EditorContent, useEditor } from "@tiptap/react";
import { StarterKit } from "@tiptap/starter-kit";
// These icons are not in Icon, because every page loads that.
import { Bold, Heading, Italic, Link, List, ListOrdered, type LucideIcon, TextQuote, Underline } from "lucide-react";
import { type CSSProperties, useEffect, useRef, useState } from "react";
import { Icon } from "./Icon";
import css from "./mail.module.css";
import type { RichTextProps } from "./RichText";
import { safeDom } from "./safeHtml";

const extensions = [
  StarterKit.configure({
    trailingNode: false,
    link: { openOnClick: false, defaultProtocol: "https", HTMLAttributes: { target: null, rel: null } },
  }),
];

// The editor cannot parse HTML itself, because the Trusted Types policy rejects all markup.
const parser = DOMParser.fromSchema(getSchema(extensions));
const toContent = (html: string) => parser.parse(safeDom(html)).toJSON();

// RichTextEditor is the part of RichText that loads lazily.
export function RichTextEditor({ label, value, onChange, mergeFields, minHeight, autoFocus, disabled }: RichTextProps) {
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
      handlePaste(view, { clipboardData }) {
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
  }, [editor, value]);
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
