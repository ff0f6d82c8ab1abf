// modifierKey is the label of this platform's shortcut modifier key.
export const modifierKey = /Mac|iPhone|iPad/.test(navigator.userAgent) ? "⌘" : "Ctrl";
