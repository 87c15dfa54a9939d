// @ts-check
/** Asks once more before something is written, and names what it changes. */
import { Refused } from "./api.js";
import { h, show } from "./dom.js";

/**
 * @typedef {import("./dom.js").Child} Child
 * @param {{title: string, text: Child, button: string, reason?: string, danger?: boolean,
 *   act: (reason: string, form: FormData) => Promise<unknown>}} question
 *   `reason`: the label of a line that is asked for, which history keeps. `act` is run by the button; if it fails, the
 *   question stays and says why.
 * @returns {Promise<boolean>} whether it was done
 */
export function ask({ title, text, button, reason, danger, act }) {
  const dialog = /** @type {HTMLDialogElement} */ (h("dialog", { "aria-labelledby": "ask-title" }));
  let error = "", busy = false, done = false;
  /** @param {SubmitEvent} event */
  const submit = async (event) => {
    event.preventDefault();
    const data = new FormData(/** @type {HTMLFormElement} */ (event.target));
    [busy, error] = [true, ""];
    draw();
    try {
      await act(String(data.get("reason") ?? "").trim(), data);
      done = true;
      dialog.close();
    } catch (problem) {
      if (!(problem instanceof Refused)) console.error(problem);
      [busy, error] = [false, problem instanceof Error ? problem.message : String(problem)];
      draw();
    }
  };
  const draw = () => show(dialog, h("form", { onsubmit: submit },
    h("h2", { id: "ask-title" }, title), h("div", { class: "ask-text" }, text),
    reason && h("label", null, reason, h("input", { name: "reason", required: true, maxlength: 1000, autocomplete: "off" })),
    error && h("p", { class: "error", role: "alert" }, error),
    h("footer", null, h("button", { type: "button", onclick: () => dialog.close() }, "Leave it"),
      h("button", { class: danger ? "danger" : "main", disabled: busy }, busy ? "Working …" : button))));
  draw();
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.addEventListener("close", () => {
      dialog.remove();
      resolve(done);
    });
  });
}
