// A Provider holds the published server settings of an email service.
export interface Provider {
  name: string;
  imap: string;
  smtp: string;
  authorizeUrl: string;
  tokenUrl: string;
  scopes: string;
}

export const providers: Provider[] = [
  {
    name: "Google",
    imap: "imap.gmail.com:993",
    smtp: "smtp.gmail.com:587",
    // Without these parameters, Google issues no refresh token.
    authorizeUrl: "https://accounts.google.com/o/oauth2/v2/auth?access_type=offline&prompt=consent",
    tokenUrl: "https://oauth2.googleapis.com/token",
    scopes: "https://mail.google.com/",
  },
  {
    name: "Microsoft 365",
    imap: "outlook.office365.com:993",
    smtp: "smtp.office365.com:587",
    authorizeUrl: "https://login.microsoftonline.com/organizations/oauth2/v2.0/authorize",
    tokenUrl: "https://login.microsoftonline.com/organizations/oauth2/v2.0/token",
    scopes: "https://outlook.office.com/IMAP.AccessAsUser.All https://outlook.office.com/SMTP.Send offline_access",
  },
];
