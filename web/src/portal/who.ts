export interface About {
  company: string;
  colour?: string;
  mail: boolean;
}

export interface Me {
  id: string;
  name: string;
}
