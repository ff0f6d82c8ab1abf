declare module "virtual:phone-formats" {
  // By calling code: a pattern for the leading digits of the national number, one for all of it, and its replacement.
  const formats: Record<string, [leading: string, pattern: string, replacement: string][]>;
  export default formats;
}
