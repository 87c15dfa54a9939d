// @ts-check
/** A list of any length that scrolls: a few pages of it are here, and of those before them the cursors. */

export const PAGE = 100;
const KEPT = 3;

/** @typedef {{cursor: string, first: number, items: any[], next: string | null}} Page  `first`: items before it */

/** @param {(cursor: string) => Promise<{items: any[], next: string | null}>} read @param {(turned: boolean) => void} draw */
export function pagesOf(read, draw) {
  /** @type {Page[]} */
  let pages = [];
  /** @type {{cursor: string, first: number}[]} */
  let passed = [];
  let asked = 0, turning = false;
  const last = () => pages[pages.length - 1];
  const load = async (/** @type {{cursor: string, first: number}} */ { cursor, first }) => ({ cursor, first, ...await read(cursor) });
  const after = (/** @type {Page} */ page) => load({ cursor: page.next ?? "", first: page.first + page.items.length });

  /** Reads anew what is here; or from the beginning, which ends all that is under way. @param {boolean} restart */
  async function look(restart) {
    if (restart) [pages, passed, asked] = [pages.slice(0, 1).map((page) => ({ ...page, cursor: "", first: 0, next: null })), [], asked + 1];
    const mine = asked;
    let page = await load(pages[0] ?? { cursor: "", first: 0 });
    const found = [page];
    while (found.length < pages.length && page.next) found.push(page = await after(page));
    if (mine !== asked || (turning && !restart)) return;
    pages = found;
    draw(false);
  }
  /** @param {boolean} on  or back */
  async function turn(on) {
    const end = last(), before = passed[passed.length - 1];
    const reading = turning ? null : on ? end?.next && after(end) : before && load(before);
    if (!reading) return;
    const mine = ++asked;
    turning = true;
    const page = await reading.finally(() => { turning = false; });
    if (mine !== asked) return;
    asked++;
    if (!on) passed.pop();
    else if (pages[0] && pages.length === KEPT) passed.push({ cursor: pages[0].cursor, first: pages[0].first });
    pages = on ? [...pages, page].slice(-KEPT) : [page, ...pages].slice(0, KEPT);
    draw(true);
  }
  return {
    look, turn, first: () => pages[0]?.first ?? 0, goesOn: () => Boolean(last()?.next),
    // Who moved between two reads is on two pages.
    items: () => [...new Map(pages.flatMap((page) => page.items).map((item) => [item.aggregateId, item])).values()],
  };
}

/** Draws, and the row that one looks at stays where it is. @param {HTMLElement} root @param {() => void} draw @param {boolean} holds */
export function inPlace(root, draw, holds) {
  const rows = [...root.querySelectorAll("tbody tr")];
  const row = holds ? rows.find((one) => one.getBoundingClientRect().top >= 0) : undefined;
  const top = row?.getBoundingClientRect().top ?? 0;
  draw();
  if (row?.isConnected) scrollBy(0, row.getBoundingClientRect().top - top);
}
