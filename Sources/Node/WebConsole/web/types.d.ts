// The types that several modules share. This file is not served.

type Content = Node | string | number | false | null | undefined | Content[];
type Tone = "good" | "warn" | "bad" | "info" | "plain";
/** The fields of a request or a response that the AWS or admin API defines. */
// biome-ignore lint/suspicious/noExplicitAny: the APIs define these shapes
type Fields = Record<string, any>;

interface View {
  params: string[];
  query: URLSearchParams;
  /** Aborts when the user leaves the page. */
  signal: AbortSignal;
  reload(): void;
}

interface Section {
  title: string;
  /** The heading of the group that begins with this section. */
  group?: string;
  icon: import("./ui/icons.js").IconName;
  /** By path, with `*` for a parameter. The navigation links to the first. */
  pages: Record<string, (view: View) => Promise<Content>>;
}

interface Signer {
  keyId: string;
  token: string;
  /** SigV4 date keys by UTC day. */
  dateKeys: Record<string, number[]>;
}

interface Team {
  role: string;
  name: string;
  account: string;
  access: string;
  /** The longest session. */
  seconds: number;
}

/** Who has signed in through the provider, in which role, and the teams to which they can switch. */
interface Membership {
  person: string;
  role: string;
  teams: Team[];
}

type Session = { user: string; expires: number } & (
  | { kind: "tenant"; account: string; region: string; signer: Signer; membership?: Membership }
  | { kind: "operator"; id: string }
);

interface Call {
  service: import("./api/client.js").Service;
  operation: string;
  input: Fields;
}

interface Column<Row> {
  title: string;
  cell(row: Row): Content;
  isNumber?: boolean;
}

interface Sample {
  id: string;
  /** The event as received. Parsing would round large numbers. */
  text: string;
  fields: Fields;
  origin: "tailed" | "archived" | "sent" | "excerpt" | "pasted";
  /** The name of its bus, if that is known. */
  bus?: string;
}

interface Verdict {
  matches: boolean;
  path?: string;
  reason?: string;
}

type Workload = Record<"accepted" | "delivered" | "failed" | "deadLettered" | "kept" | "lost" | "waiting", number>;

interface Problem {
  account: string;
  rule: string;
  target: string;
  waiting: number;
  isFailing: boolean;
  error?: string;
  failures?: number;
  failedAt?: number;
  health?: HealthRecord;
}

/** A target that is not fine, as ListTargetHealth describes it. */
interface HealthRecord {
  kind: string;
  rule: string;
  id?: string;
  target: string;
  state: string;
  since?: number;
  failure?: { code?: string; message?: string; time?: number; count?: number };
  waiting: number;
  oldest?: number;
  former?: { target: string; waiting: number }[];
  letters?: { queue: string; count: number; oldest?: number; expires?: number }[];
  discarded?: number;
  brokenFields?: { field: string; was: string; now: string; detailType?: string }[];
  /** For the owner of a bus: revokes the subscriber that holds its log. */
  command?: string;
  pendingNotices?: string[];
  /** When the cell of a subscription's bus has reported this. */
  reportedAt?: number;
  /** Only in the operator's view. */
  account?: string;
}

interface Health {
  records: HealthRecord[];
  /** Why a target without a record may not be fine. */
  gap?: string;
  /** Whether the console has read only the start of the list. */
  isLong?: boolean;
}

interface MapBus extends Workload {
  name: string;
  arn: string;
  rules: number;
  unmatched: number;
  /** The ARNs of rules of other accounts. */
  subscriptions?: string[];
  policy?: string;
}

interface MapRule {
  name: string;
  bus: string;
  arn: string;
  createdBy: string;
  isEnabled: boolean;
  matched: number;
  targets: { id: string; arn: string }[];
}

interface Usage {
  cpuMicroseconds: number;
  memoryBytes: number;
}

interface TenantMap {
  time: number;
  countedSince: number;
  buses: MapBus[];
  hasMoreBuses: boolean;
  rules: MapRule[];
  problems: Problem[];
  paused: { resource: string; key: string; reason: string }[];
  hasMoreProblems: boolean;
  keptLetters?: number;
  pollers?: Fields[];
  usage?: Usage;
}

interface RetainedMap {
  /** One of another account has no `log`, and only this account's subscribers. What cannot be read is absent. */
  buses: { arn: string; log?: Fields; policy?: string; subscribers?: Fields[]; hasMore: boolean }[];
  moreBuses: number;
  hasMoreSubscribers: boolean;
  problem?: string;
}

interface QueueSize {
  queue: string;
  messages?: number;
  bytes?: number;
  oldest?: number;
}

interface LetterGroup {
  reason: string;
  rule: string;
  target: string;
  count: number;
  oldest: number;
  obstacle?: string;
}
