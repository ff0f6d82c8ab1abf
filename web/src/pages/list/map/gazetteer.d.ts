declare module "virtual:gazetteer" {
  const lines: string;
  export default lines;
}
