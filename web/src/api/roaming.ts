// roamingSite is the home site of a user who was redirected here from another node, or "". It arrives in
// the URL fragment and is stored per tab, so it survives sign-in. The data that the user enters belongs to
// that site.
export const roamingSite = readRoamingSite();

function readRoamingSite(): string {
  try {
    const site = new URLSearchParams(location.hash.slice(1)).get("site");
    if (site !== null && /^[ -~]*$/.test(site)) sessionStorage.setItem("site", site); // printable ASCII only, because the site is sent in a header
    return sessionStorage.getItem("site") ?? "";
  } catch {
    return ""; // storage may be disabled
  }
}

// clearRoamingSite prevents the next user of this tab from writing to the roaming user's site.
export function clearRoamingSite() {
  if (roamingSite) sessionStorage.removeItem("site");
}
