// The replies of the API, as far as the console reads them, and the types that its modules share.

export interface Right {
  access: "read" | "write";
  pool?: string;
  prefix?: string;
  prefix_base64?: string;
}

export interface Rights {
  admin: boolean;
  create_buckets: boolean;
  read: string;
  append: string;
  write: string;
  rights: Right[];
}

export interface User extends Rights {
  name: string;
  keys: { access_key: string; created_s: number }[];
}

export interface NewKey {
  name: string;
  token: string;
  access_key: string;
  secret_key: string;
}

export interface Entry {
  key?: string;
  key_base64?: string;
  bytes?: number;
  message?: string;
}

export interface Stat {
  tag: string;
  bytes: number;
  ttl_ms?: number;
}

export interface Job {
  id: string;
  state: "waiting" | "taken" | "delayed" | "dead";
  attempt: number;
  left_ms?: number;
  value?: string;
  value_base64?: string;
}

export type Figure =
  | "used_bytes"
  | "free_bytes"
  | "gets_per_s"
  | "puts_per_s"
  | "bytes_in_per_s"
  | "bytes_out_per_s"
  | "get_p50_us"
  | "get_p99_us"
  | "put_p50_us"
  | "put_p99_us"
  | "commit_p99_us";

export interface Host extends Record<Figure, number | null> {
  id: string;
  address: string;
  state: string;
  rack: string;
  machine: string;
  slots: number;
  wanted_slots: number | null;
  notable: boolean;
  text: string;
  pools: Record<string, number>;
}

export type Health = "healthy" | "degraded" | "at_risk" | "unavailable";

export interface Pool {
  name: string;
  code: string;
  health: Health;
  shards: number;
  hosts: number;
  read_tolerance: number;
  write_tolerance: number;
  transactional: boolean;
  objects: boolean;
  usage: { keys: number; value_bytes: number; fragment_bytes: number } | null;
}

export interface Change {
  pool: string;
  state: string;
  from: string;
  to: string;
  added: string[];
  removed: string[];
  shards: number;
  done_shards: number;
  progress: number | null;
  text: string;
}

export interface Step {
  step: string;
  command?: string;
  old_directories_first?: string[];
  if_gone?: Step;
  meanwhile?: Step;
}

export interface Report {
  cluster: string;
  health: Health;
  users_pool: string;
  hosts: Host[];
  pools: Pool[];
  changes: Change[];
  capacity: { used_bytes: number; free_bytes: number; fullness: number };
  rebalancing: { moving: number; waiting: number; held: number; paused: boolean } | null;
  data: { lost: number; lacking: number };
  next: Step | null;
  text: Record<"health" | "map" | "rebalancing" | "warnings" | "data" | "security" | "next", string> & {
    pools: Record<string, string>;
  };
}

/** The parameters of a URL. Undefined ones are left out. */
export type Query = Record<string, string | undefined>;

/** What a page gets. The signal is aborted when the user leaves the page. */
export interface Visit {
  path: string[];
  query: Query;
  user: User;
  signal: AbortSignal;
}

export type Child = Node | string | false | null | undefined | Child[];

export type Attributes = Record<string, string | number | boolean | undefined | ((event: never) => unknown)>;
