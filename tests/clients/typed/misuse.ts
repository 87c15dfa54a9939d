// This file is only compiled. Each marked line must be an error.
import type { HeroFields, HeroState, TypedClient } from "./generated/schema.js";

export async function misuse({ states, actions }: TypedClient, hero: HeroFields, state: HeroState): Promise<void> {
    // @ts-expect-error An unknown type.
    await states.villain.get("a");
    // @ts-expect-error A former name.
    hero.gold.increment(1);
    // @ts-expect-error A register is not a counter.
    hero.seed.increment(1);
    // @ts-expect-error Only a bounded counter has rights.
    hero.xp.transfer("us", 1);
    // @ts-expect-error A max is not a min.
    hero.best.min(1);
    // @ts-expect-error A list is not a log.
    hero.route.append(1);
    // @ts-expect-error An estimate cannot be set.
    hero.visitors.set(1);
    // @ts-expect-error A string has no range.
    hero.name.require({ min: 1 });
    // @ts-expect-error The value has another type.
    hero.name.set(1);
    // @ts-expect-error A register cannot hold an object.
    hero.loose.set({ a: 1 });
    // @ts-expect-error The elements are strings.
    hero.tags.add(1);
    // @ts-expect-error No transition has this value.
    hero.quests.at("a").stage.set("lost");
    // @ts-expect-error Only one quest has chapters.
    hero.quests.at("a").chapter.increment(1);
    // @ts-expect-error The root has no wildcard.
    hero.at("a");
    // @ts-expect-error A 64-bit integer is not always a number.
    Math.abs(state.xp ?? 0);
    // @ts-expect-error The field may be absent.
    Math.abs(state.level);
    // @ts-expect-error A required field is missing.
    await states.hero.create({ xp: 1 });
    // @ts-expect-error A partial read can lack a required field.
    (await states.hero.get("a", { fields: ["/xp"] }))?.state.name.trim();
    // @ts-expect-error The state of a deleted aggregate is empty.
    states.hero.subscribe("a", { change: (change) => change.state?.name.trim() });
    // @ts-expect-error The field has no index.
    await states.hero.list({ where: [["/level", "eq", 1]] });
    // @ts-expect-error The operand has another type.
    await states.hero.list({ where: [["/xp", "eq", "1"]] });
    // @ts-expect-error A set has no order.
    await states.hero.list({ order: "/tags" });
    // @ts-expect-error A counter has no entries.
    await states.hero.entries("a", (fields) => fields.xp);
    // @ts-expect-error The arguments are missing.
    await actions.train();
    // @ts-expect-error A required argument is missing.
    await actions.train({ hero: "a" });
    // @ts-expect-error The argument has another type.
    await actions.train({ hero: "a", by: "1" });
    // @ts-expect-error The action has no arguments.
    await actions.rest({ long: true });
    // @ts-expect-error A member of an element is misspelled.
    await actions.report({ seats: [{ kills: 1, note: 1, kils: 1 }] });
    // @ts-expect-error The argument is a list.
    await actions.report({ seats: 5 });
    // @ts-expect-error The result has no such member.
    String((await actions.train({ hero: "a", by: 1 })).result.lost);
}
