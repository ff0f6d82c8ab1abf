// Logo shows a company's logo, given as a data URL. The white background keeps it visible in the dark theme.
export const Logo = ({ src, alt }: { src: string; alt: string }) => (
  <img src={src} alt={alt} style={{ maxWidth: 160, maxHeight: 48, padding: 2, borderRadius: 4, background: "white" }} />
);
