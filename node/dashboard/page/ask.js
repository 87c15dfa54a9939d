// @ts-check
/** The confirmation dialog that precedes every write. It asks for a reason, which goes into the audit log. It belongs to its page. */
import { Refused } from "./api.js";
import { h, show } from "./dom.js";

/** The limit of the header Audit-Reason. */
const REASON_BYTES = 1024;
/** New facts cannot be confirmed for so long, so that a double click or a repeated key does not confirm them unread. */
const READING_MS = 1500;

/** A mistake in what the user entered. The dialog displays the message, and nothing is sent. */
export class InvalidInput extends Error {}

/** 128 random bits as text. `crypto.randomUUID` is not available on plain HTTP. */
export const randomId = () => [...crypto.getRandomValues(new Uint32Array(4))].map((part) => part.toString(36)).join("-");

export const closeDialog = () => document.querySelector("dialog")?.close();
addEventListener("hashchange", closeDialog);

/** @param {FormData} form */
function reasonOf(form) {
  const bytes = new TextEncoder().encode(String(form.get("reason")).trim());
  if (bytes.length === 0) throw new InvalidInput("Enter a reason.");
  if (bytes.length > REASON_BYTES) throw new InvalidInput(`The reason has ${bytes.length} bytes. The limit is ${REASON_BYTES}.`);
  return new TextDecoder().decode(bytes); // without lone surrogates, which cannot be percent-encoded
}

/** @param {unknown} error */
const isOutdated = (error) => error instanceof Refused && ["precondition_failed", "guard_failed"].includes(error.code);

/** @param {unknown} error @param {() => Promise<unknown>} [refresh] @returns {Promise<string>} */
async function explain(error, refresh) {
  if (refresh && error instanceof Refused && isOutdated(error)) {
    const outcome = error.message.startsWith("The change succeeded in") ? error.message : "Nothing was written, because the facts have changed.";
    return `${outcome} ${await refresh().then(() => "Review the new facts above, and confirm again.", explain)}`;
  }
  if (error instanceof InvalidInput) return error.message;
  if (!(error instanceof Refused)) {
    console.error(error);
    return String(error);
  }
  if (error.code === "idempotency_key_reused") return "An earlier attempt with other values was applied. Close this dialog and check the current state.";
  const unknown = [0, 502, 504].includes(error.status) || error.code === "store_outcome_unknown";
  return unknown ? `${error.message} The request may have been applied. It is safe to submit it again from this dialog.` : error.message;
}

/**
 * @typedef {import("./dom.js").Child} Child
 * @typedef {{reason: string, form: FormData, options: {headers: Record<string, string>}}} Confirmed
 *   `options` are for `call`: the reason, and an Idempotency-Key that is the same for every attempt from this dialog
 * @param {{title: string, text: Child, controls?: Child, button: string, danger?: boolean, act: (confirmed: Confirmed) => Promise<unknown>, refresh?: () => Promise<unknown>}} question
 *   The `controls` stay in view with the buttons. The button runs `act`. If that fails, the dialog stays open and displays the error.
 *   If the node has rejected its precondition, `refresh` first reads and displays the new facts.
 * @returns {Promise<boolean>} whether `act` succeeded; false if another dialog is open
 */
export function ask({ title, text, controls, button, danger, act, refresh }) {
  if (document.querySelector("dialog[open]")) return Promise.resolve(false);
  const dialog = /** @type {HTMLDialogElement} */ (h("dialog", { "aria-labelledby": "ask-title" }));
  const outcome = h("div", { class: "ask-text" }), key = randomId();
  let error = "", busy = false, isReading = false, done = false;
  /** @param {SubmitEvent} event */
  const submit = async (event) => {
    event.preventDefault();
    if (busy || isReading) return;
    const form = new FormData(/** @type {HTMLFormElement} */ (event.target));
    [busy, error] = [true, ""];
    draw();
    try {
      const reason = reasonOf(form);
      await act({ reason, form, options: { headers: { "Audit-Reason": encodeURIComponent(reason), "Idempotency-Key": key } } });
      done = true;
      dialog.close();
    } catch (problem) {
      if (!dialog.open) throw problem; // the next page displays it as a notice
      [error, busy, isReading] = [await explain(problem, refresh), false, Boolean(refresh) && isOutdated(problem)];
      if (isReading) setTimeout(() => { isReading = false; draw(); }, READING_MS);
      draw();
      if (refresh) dialog.scrollTo(0, 0);
    }
  };
  const draw = () => show(outcome,
    error && h("p", { class: "error", role: "alert", "data-key": "error" }, error),
    h("footer", { "data-key": "buttons" }, h("button", { type: "button", disabled: busy, onclick: () => dialog.close() }, "Cancel"),
      h("button", { class: danger ? "danger" : "main", disabled: busy || isReading }, busy ? "Working …" : button)));
  draw();
  dialog.append(h("form", { onsubmit: submit }, h("h2", { id: "ask-title" }, title), h("div", { class: "ask-text" }, text),
    h("div", { class: "ask-end" }, controls, h("label", null, "Reason (recorded in the audit log)", h("input", { name: "reason", required: true, autocomplete: "off" })), outcome)));
  dialog.addEventListener("cancel", (event) => { if (busy) event.preventDefault(); });
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.addEventListener("close", () => {
      dialog.remove();
      resolve(done);
    });
  });
}
