"""Selects the points at which a procedure is interrupted. `sites` maps each site to its number of calls."""
import collections
import itertools

from plan import FAULTS, Point

STORE_WEIGHT = 4  # The store has most of the sites, but the other files must also get their turns.


def applies(fault, site):
    return site.split()[0] in FAULTS[fault].calls


def point_at(dice, fault, site, sites):
    """Background work varies between runs, so the last occurrences of a site are often not reached."""
    return Point(fault, dice.randint(1, (2 * sites[site] + 2) // 3), site)


def every_point(dice, sites, faults):
    """Each site with each fault that applies to it."""
    return [point_at(dice, fault, site, sites) for site in sorted(sites) for fault in faults if applies(fault, site)]


def draw_site(dice, sites):
    by_file = collections.defaultdict(list)
    for site in sites:
        by_file[site.split()[1]].append(site)
    weights = [STORE_WEIGHT if "globalstate.db" in file else 3 * STORE_WEIGHT if file == "postgres" else 1
               for file in by_file]
    return dice.choice(dice.choices(list(by_file.values()), weights)[0])


def sample(dice, sites, faults, count):
    """The faults take turns in random order. Those that need PostgreSQL tend to be early, and a lost directory is
    first. A site is repeated only if a fault has no other."""
    def earliness(fault):
        return 0 if FAULTS[fault].loses_directory else dice.random() / (3 if FAULTS[fault].calls == {"send"} else 1)

    candidates = {fault: [site for site in sorted(sites) if applies(fault, site)] for fault in faults}
    turns = sorted((fault for fault in faults if candidates[fault]), key=earliness)
    chosen = []
    for fault in itertools.islice(itertools.cycle(turns), count):
        unused = [site for site in candidates[fault] if all(point.site != site for point in chosen)]
        chosen.append(point_at(dice, fault, draw_site(dice, unused or candidates[fault]), sites))
    return chosen
