// Asks a device for a passkey, and sends the answer with the form that has data-passkey: the address of the question.
// The secret by which a device opens the private key goes along (the "prf" extension of WebAuthn).

const form = document.querySelector("[data-passkey]");
const failed = form.querySelector("[data-failed]");
const isLogin = Boolean(document.querySelector("[autocomplete~=webauthn]"));
let asking = false; // because somebody has pressed the button
let waiting = new AbortController();

const base64 = (bytes) => (bytes ? btoa(String.fromCharCode(...new Uint8Array(bytes))) : "");
const secretOf = (credential) => credential.getClientExtensionResults().prf?.results?.first;

async function question() {
  const response = await fetch(form.dataset.passkey);
  if (!response.ok) throw new Error(response.statusText);
  const { Options, Sealed } = await response.json();
  return { options: Options.publicKey, sealed: Sealed };
}

function send(credential, sealed, secret) {
  form.elements.credential.value = JSON.stringify(credential);
  form.elements.sealed.value = sealed;
  form.elements.secret.value = base64(secret);
  form.submit();
}

async function logIn(mediation) {
  waiting.abort();
  waiting = new AbortController();
  const { signal } = waiting;
  const { options, sealed } = await question();
  const publicKey = PublicKeyCredential.parseRequestOptionsFromJSON(options);
  const credential = await navigator.credentials.get({ publicKey, mediation, signal });
  send(credential, sealed, secretOf(credential));
}

async function add() {
  const { options, sealed } = await question();
  const publicKey = PublicKeyCredential.parseCreationOptionsFromJSON(options);
  const credential = await navigator.credentials.create({ publicKey });
  let secret = secretOf(credential);
  if (!secret && credential.getClientExtensionResults().prf?.enabled) {
    // Many devices give the secret only when the new passkey is used. Nobody checks this answer, so any challenge will do.
    const challenge = crypto.getRandomValues(new Uint8Array(32));
    const allowCredentials = [{ type: "public-key", id: credential.rawId }];
    const { extensions, rp } = publicKey;
    const used = await navigator.credentials
      .get({ publicKey: { challenge, allowCredentials, extensions, rpId: rp.id, userVerification: "required" } })
      .catch(() => null);
    secret = used && secretOf(used);
  }
  send(credential, sealed, secret);
}

// offer has the browser propose passkeys in the field for the name. A question holds for five minutes.
async function offer() {
  if (asking) return;
  try {
    await logIn("conditional");
  } catch {
    // Nobody has chosen one, or the button was pressed.
  }
}

if (window.PublicKeyCredential?.parseRequestOptionsFromJSON) {
  form.hidden = false;
  document.querySelector("[data-without-passkeys]")?.remove();
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    failed.hidden = true;
    asking = true;
    try {
      await (isLogin ? logIn() : add());
    } catch {
      failed.textContent = failed.dataset.failed;
      failed.hidden = false;
      asking = false;
      if (isLogin) offer();
    }
  });
  if (isLogin && (await PublicKeyCredential.isConditionalMediationAvailable?.())) {
    offer();
    setInterval(offer, 4 * 60 * 1000);
  }
}
