// guestOf is the site of somebody whom his own node has sent to this one, "" for all others. It comes
// in the address and is kept for the tab, over a sign-in: what he enters belongs to his site.
export const guestOf = arrive();

function arrive(): string {
  try {
    const site = new URLSearchParams(location.hash.slice(1)).get("site");
    if (site !== null && /^[ -~]*$/.test(site)) sessionStorage.setItem("site", site); // it goes into a header
    return sessionStorage.getItem("site") ?? "";
  } catch {
    return ""; // a browser may refuse storage
  }
}

// forgetGuest keeps what the next user of this tab enters from going to the guest's site.
export function forgetGuest() {
  if (guestOf) sessionStorage.removeItem("site");
}
