// The operations of services that name them by method and path.
import { canonicalQuery } from "./signing.js";

/**
 * `*` stands for the field `Name`. A third word is the name of `GroupName` in the query.
 * @type {Record<"scheduler" | "pipes", Record<string, string>>}
 */
export const routes = {
  scheduler: {
    ListSchedules: "GET /schedules ScheduleGroup",
    GetSchedule: "GET /schedules/* groupName",
    CreateSchedule: "POST /schedules/*",
    UpdateSchedule: "PUT /schedules/*",
    DeleteSchedule: "DELETE /schedules/* groupName",
    ListScheduleGroups: "GET /schedule-groups",
    CreateScheduleGroup: "POST /schedule-groups/*",
    DeleteScheduleGroup: "DELETE /schedule-groups/*",
  },
  pipes: {
    ListPipes: "GET /v1/pipes",
    DescribePipe: "GET /v1/pipes/*",
    CreatePipe: "POST /v1/pipes/*",
    UpdatePipe: "PUT /v1/pipes/*",
    DeletePipe: "DELETE /v1/pipes/*",
    StartPipe: "POST /v1/pipes/*/start",
    StopPipe: "POST /v1/pipes/*/stop",
  },
};

/**
 * @param {string} route
 * @param {Fields} input
 */
export function restRequest(route, { Name, ...fields }) {
  const [method, pattern, group = "GroupName"] = route.split(" ");
  // Any other name would change the path, and so the operation.
  if (pattern.includes("*") && !/^(?!\.\.?$)[\w.-]+$/.test(Name))
    throw new Error("A name consists of letters, digits, dots, hyphens and underscores, and is not . or ..");
  const path = pattern.replace("*", Name);
  if (method.startsWith("P"))
    return { method, url: path, headers: { "content-type": "application/json" }, body: JSON.stringify(fields) };
  const { GroupName, ...query } = fields;
  return { method, url: `${path}?${canonicalQuery({ ...query, [group]: GroupName })}` };
}
