// Groups and their members.

/** @import { Column } from "../parts.mjs" */
/** @import { Group, Member } from "../types.mjs" */

import { h } from "../dom.mjs";
import { judgeGroup } from "../findings.mjs";
import { number } from "../format.mjs";
import {
  NONE,
  card,
  detailView,
  link,
  listView,
  memberState,
  nodeLinks,
  stateBadge,
  table,
} from "../parts.mjs";
import { eventsOf } from "./timeline.mjs";

export function list() {
  /** @type {Column<Group>[]} */
  const columns = [
    ["State", (group) => stateBadge("group", judgeGroup(group))],
    ["Members", ({ members }) => number(members.length), "number"],
    ["Nodes", ({ members }) => nodeLinks(members), "extra"],
  ];
  return listView("group", columns);
}

/** @param {string} name */
export function detail(name) {
  /** @type {Column<Member>[]} */
  const columns = [
    ["Node", ({ node }) => link("node", node)],
    ["State", (member) => [stateBadge("group", memberState(member)), " ", member.state]],
    ["Address", ({ address }) => address ?? NONE, "extra"],
    ["Zone, roles and labels", traits, "extra"],
  ];
  const view = detailView("group", name, (group) => ({
    state: judgeGroup(group),
    content: card(
      "Members",
      table(group.members, columns, { none: "The group has no member.", key: ({ node }) => node }),
    ),
  }));
  return [view, eventsOf("group", name)];
}

/** @param {Member} member */
function traits({ zone, roles, labels }) {
  const texts = [
    ...(zone === null ? [] : [zone]),
    ...roles,
    ...Object.entries(labels).map((label) => label.join("=")),
  ];
  return texts.length > 0 ? texts.map((text) => [h("span.tag", null, text), " "]) : NONE;
}
