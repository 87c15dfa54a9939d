// Displays the current states. A button names its action and that action's input in `data-` attributes.
import type { RegionStatus } from "../local/cluster.js";
import { BID_STEP, DAILY_GOLD, dayOf, DIG_COST, type Item } from "../server/model.js";
import { byId, el, icon, update } from "./dom.js";
import type { Session } from "./session.js";

function button(label: string, action: string, input: object, attributes = {}): Element {
    return el("button", { "data-action": action, "data-input": JSON.stringify(input), ...attributes }, label);
}

function list(id: string, rows: Element[], ifEmpty: string): void {
    update(byId(id), rows.length > 0 ? rows : [el("li", { class: "empty" }, ifEmpty)]);
}

function card(id: string, item: Item, ...details: Element[]): Element {
    const rarity = item.worth >= 160 ? "legendary" : item.worth >= 100 ? "rare" : "common";
    return el("li", { "class": `card ${rarity}`, "data-key": id },
        el("div", { class: "art" }, icon(item.kind)),
        el("h3", {}, item.name),
        el("p", { class: "muted" }, el("span", { class: "rarity" }, rarity), ` · worth about ${item.worth}`),
        ...details);
}

function lot(id: string, item: Item, session: Session): Element {
    const me = session.account.id;
    const { price = 0, endsAt = 0, owner, bidder } = item;
    const seconds = Math.max(0, Math.ceil((endsAt - Date.now()) / 1000));
    const left = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
    const actions = owner === me ? [button(bidder ? `Accept ${price}` : "Withdraw", "end", { item: id })]
        : bidder === me ? [el("p", { class: "good" }, "You have the highest bid")]
            : [price + BID_STEP, price + 5 * BID_STEP].map((offer) =>
                button(`Bid ${offer}`, "bid", { item: id, price: offer }));
    return card(id, item,
        el("p", { class: "muted" }, `Seller: ${session.nameOf(owner)}`),
        el("p", { class: "bid" }, el("span", {}, bidder ? `${price} by ${session.nameOf(bidder)}` : "No bids"),
            el("time", {}, seconds > 0 ? left : "closing")),
        el("div", { class: "actions" }, ...actions));
}

export function showGame(session: Session): void {
    const { player, guild, market, account } = session;
    const itemsOf = (ids: string[] = []): [string, Item][] => ids.flatMap((id) => {
        const item = session.items.get(id);
        return item ? [[id, item]] : [];
    });
    const claimed = player?.rewardDay === dayOf(Date.now());
    update(byId("purse"), player ? [
        el("strong", { id: "name" }, session.nameOf(account.id)),
        el("span", { class: "gold" }, icon("Coin"), el("span", { id: "gold" }, String(player.gold)), " gold"),
        button(claimed ? "Reward claimed" : `Claim ${DAILY_GOLD} gold`, "reward", {}, { disabled: claimed }),
        button(`Dig for ${DIG_COST} gold`, "dig", {}, { class: "primary" }),
    ] : [el("span", { class: "muted" }, "Loading…")]);

    list("lots", itemsOf(market.lots).filter(([, item]) => item.endsAt !== undefined)
        .sort(([, a], [, b]) => (a.endsAt ?? 0) - (b.endsAt ?? 0))
        .map(([id, item]) => lot(id, item, session)), "Nothing is for sale.");
    list("bag", itemsOf(player?.items).filter(([, item]) => item.endsAt === undefined).map(([id, item]) =>
        card(id, item, el("div", { class: "actions" },
            button("Sell in 1 min", "sell", { item: id, seconds: 60 }),
            button("in 1 hour", "sell", { item: id, seconds: 3600 }, { "aria-label": "Sell in 1 hour" })))),
    "Dig to find a relic, then sell it for more than it cost.");
    list("board", session.board.map(({ rank, member = "", score }) =>
        el("li", {}, el("span", { class: "rank" }, String(rank)), el("span", {}, session.nameOf(member)),
            el("b", {}, String(score)))), "No sales yet this week.");

    update(byId("guild"), [`Guild of the ${player?.guild ?? ""}`]);
    list("members", (guild?.members ?? []).flatMap((id) => {
        const region = session.presence.get(id)?.region;
        return region === undefined ? [] : [el("li", {}, session.nameOf(id), el("small", {}, ` ${region}`))];
    }), "No members are online.");
    const chat = byId("chat");
    const wasAtEnd = chat.scrollHeight - chat.scrollTop - chat.clientHeight < 8;
    list("chat", session.chat.map(({ from, text }) =>
        el("li", { class: from === account.id && "mine" }, el("b", {}, `${session.nameOf(from)} `), text)),
    "No messages yet.");
    if (wasAtEnd) {
        chat.scrollTop = chat.scrollHeight;
    }
}

export function showRegions(regions: RegionStatus[], current: string | undefined): void {
    update(byId("regions"), regions.map(({ name, isolated, missing }) =>
        el("li", { "class": isolated && "isolated", "data-key": name, "aria-current": name === current && "true" },
            el("div", {}, el("strong", {}, name),
                el("small", {}, isolated ? "cut off, " : "",
                    missing === 0 ? "has all events" : `${missing} ${missing === 1 ? "event" : "events"} behind`)),
            current !== undefined && (name === current ? el("span", { class: "here" }, "You are here")
                : button("Travel", "travel", { region: name }, { "aria-label": `Travel to ${name}` })),
            button("", "switch", { region: name, isolated: !isolated },
                { "role": "switch", "aria-checked": String(!isolated), "aria-label": `Network of ${name}` }))));
    update(byId("convergence"), [regions.some(({ isolated }) => isolated)
        ? "The network is partitioned. Each region keeps serving its own players."
        : regions.some(({ missing }) => missing > 0) ? "The regions are exchanging events."
            : "All regions have converged. Use a switch to cut a region off."]);
}
