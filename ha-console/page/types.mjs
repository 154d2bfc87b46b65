/* oxlint-disable unicorn/no-empty-file -- it has only types */
// The JSON that the console sends, for the type checker. No browser loads this file.
// `src/thing.rs`, `src/history.rs` and `src/stream.rs` write it. Times are Unix milliseconds.

/** @typedef {number | string} Token A string if it is too large for a number. */

/**
 * @typedef {object} Problem
 * @property {"notice" | "warning" | "critical"} severity
 * @property {string} cause
 * @property {Kind | null} kind `null` for the namespace as a whole.
 * @property {string} name
 * @property {string} message Continues a sentence that begins with the object's name.
 * @property {number | null} since
 */

/** @typedef {{problems: Problem[]}} Judged Every object lists its problems, worst first. */
/** @typedef {{unreadable: string} & Judged} Unreadable */
/** @typedef {{name: string, state: string, reason: string | null, since: number | null}} Task */

/**
 * @typedef {object} Term
 * @property {string} node
 * @property {Token | null} token
 * @property {number | null} since
 * @property {number | null} ended
 * @property {string} end
 * @property {string | null} reason
 * @property {{reported_by: string, time: number}} [crash]
 */

/**
 * @typedef {object} PastAttempt
 * @property {number} number
 * @property {number} time
 * @property {string | null} node
 * @property {string} session
 * @property {string} end
 * @property {string} reason
 */

/**
 * @typedef {object} Holder
 * @property {string} node
 * @property {Token} token
 * @property {number | null} since
 * @property {string | null} note
 */

/**
 * @typedef {object} Process
 * @property {Problem[]} problems
 * @property {string} session
 * @property {number | null} since
 * @property {number} ttl_ms
 * @property {number | null} pid
 * @property {boolean} reports
 * @property {Task[]} tasks
 */

/**
 * @typedef {object} Candidate
 * @property {string} node
 * @property {number} priority
 * @property {number | null} since
 * @property {string | null} [outranked_by]
 */

/**
 * @typedef {object} Election
 * @property {Problem[]} problems
 * @property {Holder | null} leader
 * @property {string | null} address
 * @property {Candidate[]} candidates
 * @property {"first" | {released?: {node: string}, vanished?: {node: string}} | null} last_term
 * @property {Term[]} terms Newest first.
 * @property {{can_fail_over: boolean, possible_leader: string | null}} [two_stores]
 */

/** @typedef {Holder & {share: "whole" | "read" | {permits: number}}} QueueEntry */

/**
 * @typedef {object} Lock
 * @property {Problem[]} problems
 * @property {"mutex" | "rw-lock" | {semaphore: number}} kind
 * @property {QueueEntry[]} holders
 * @property {QueueEntry[]} waiters
 * @property {boolean} [permits_are_set]
 * @property {boolean} [paused]
 */

/**
 * @typedef {object} Member
 * @property {string} node
 * @property {string | null} address
 * @property {string | null} zone
 * @property {string[]} roles
 * @property {Record<string, string>} labels
 * @property {boolean} ready
 * @property {string} state
 * @property {string} status
 */

/** @typedef {{members: Member[], drained: string[]} & Judged} Group */
/** @typedef {{holders: Record<string, Holder>} & Judged} Slots */
/** @typedef {{uses: number, window_ms: number | null} & Judged} RateLimit */
/** @typedef {{key: string, bytes: number, text: string | null}} RegistryEntry */
/** @typedef {{node: string, count: number, entries: RegistryEntry[]}} Publisher It may list fewer. */
/** @typedef {{publishers: Publisher[], shows_values: boolean} & Judged} Registry */
/** @typedef {{node: string, assigned: number[], revoking: number[], standby: number[], live: boolean}} Owner */

/**
 * @typedef {object} Partitions
 * @property {Problem[]} problems
 * @property {number} count
 * @property {Holder | null} assignor
 * @property {Member[]} members
 * @property {Owner[]} owners
 * @property {number} unassigned
 * @property {{names: Record<number, string>, unassigned: string[]}} [named]
 */

/**
 * @typedef {object} WorkSet
 * @property {Problem[]} problems
 * @property {number} ready
 * @property {number} delayed
 * @property {number} queued Items that wait for an earlier item with the same key.
 * @property {number} uncounted
 * @property {number} claimed
 * @property {number} done
 * @property {number} dead
 * @property {number} ended Done plus dead items.
 * @property {number} total
 * @property {number | null} since When the oldest ready item became due.
 * @property {number} workers
 * @property {boolean} paused
 */

/**
 * @typedef {object} Run
 * @property {number} due
 * @property {string} node
 * @property {Token} token
 * @property {number} began
 * @property {number | null} finished
 * @property {string} [failure]
 * @property {boolean} [timed_out]
 * @property {string} [requested_by]
 */

/**
 * @typedef {object} Job
 * @property {Problem[]} problems
 * @property {Run | null} last_run
 * @property {Holder | null} holder
 * @property {Candidate[]} candidates
 * @property {boolean} running
 * @property {Run[]} history
 * @property {number | null} last_success
 * @property {string | null} schedule
 * @property {number | null} next_due
 * @property {boolean} paused
 * @property {{by: string, since: number} | null} pause
 * @property {{by: string, since: number} | null} request
 */

/**
 * @typedef {{node: Process, election: Election, lock: Lock, partitions: Partitions,
 *   "work-set": WorkSet, job: Job, group: Group, slots: Slots, registry: Registry,
 *   "rate-limit": RateLimit}} Reports
 * @typedef {keyof Reports} Kind
 */

/**
 * @typedef {object} Change An event of the timeline.
 * @property {number} at When the console saw it.
 * @property {Kind} kind
 * @property {"got" | "lost" | "released" | "ended" | "unseen" | "seen"} verb A leader on two stores is
 *   unseen while it may lead through the other one.
 * @property {string} node
 * @property {string | null} from The previous holder.
 * @property {string | null} reported_by The node that reported the crash of the holder.
 * @property {string[]} names One name, or the first few of several locks.
 * @property {number} count
 * @property {number[]} parts The numbers of partitions or slots.
 * @property {string} token
 */

/** @typedef {{kind: Kind, since: number, at: number, why: "away" | "unwatched"}} Gap */

/**
 * @typedef {object} Coverage
 * @property {"unwatched" | "loading" | "live" | "away"} state
 * @property {number} read_at
 * @property {string | null} problem
 */

/**
 * @typedef {object} Command
 * @property {string | {"hand-over": string}} action
 * @property {Kind} kind
 * @property {string} name
 * @property {string} by
 * @property {number} since
 */

/**
 * @typedef {object} Frame
 * @property {[Kind, string, object | null][]} things
 * @property {[Kind | null, string, Problem[]][]} problems
 * @property {(Change | Gap)[]} events
 * @property {[number, number]} horizons One for nodes and elections, one for all other kinds.
 * @property {Record<Kind, Coverage>} coverage
 * @property {Coverage} check How current the problems are.
 * @property {Command[]} commands
 * @property {boolean} is_complete
 */

/**
 * @typedef {object} Message
 * @property {number} browser
 * @property {number} now
 * @property {string} namespace
 * @property {string} backend
 * @property {boolean} is_recovering
 * @property {boolean} allows_changes
 * @property {boolean} is_logged_in
 * @property {Frame} frame
 */

/**
 * @typedef {object} Item
 * @property {string} id
 * @property {string} [key]
 * @property {string} state
 * @property {{node: string | null} | null} worker
 * @property {number} attempts
 * @property {number} priority
 * @property {number | null} due
 * @property {number | null} ended
 * @property {string | null} reason
 * @property {PastAttempt[]} history Newest first.
 */

/**
 * @typedef {object} ItemDetails
 * @property {string | null} key
 * @property {string} state
 * @property {number} priority
 * @property {number | null} due
 * @property {number} attempts
 * @property {number} failures
 * @property {number} abandonments
 * @property {PastAttempt[]} history Newest first.
 * @property {string} reason
 * @property {{payload: string | null, result: string | null, headers: Record<string, string>} | null} content
 */

/**
 * @typedef {object} WorkSetDetails
 * @property {WorkSetWorker[]} workers
 * @property {{max_running: number | null, rate_limit: string | null, dead_retention_ms: number | null,
 *   keys?: string, default_key_limit?: number, outage_tolerance_ms?: number} | null} settings
 * @property {{key: string, limit: number, running: number, waiting: number}[]} [limited_keys]
 * @property {{key: string, id: string}[]} [blocked_keys]
 * @property {{key: string, id: string, worker: WorkSetWorker}[]} [interrupted_keys]
 */

/** @typedef {{node: string | null, session: string, kept?: number, keep_limit?: number}} WorkSetWorker */
