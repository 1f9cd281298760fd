import EventModel
import NodeCluster
import NodeSettings
import NodeSupport
import SansIO

/// The routes of the admin API (docs/reference/admin-api.md), each with its request, response, role and audit rule.
package struct AdminRoutes: Sendable {
    package typealias Route = AdminRoute
    package typealias Page<Output: AdminOutput> = AdminRoute<NoInput, Output>

    package let livez: Page<HTTPResponse> =
        .init("GET /livez", nil, audit: .never, summary: "Tell whether the process responds")
    package let readyz: Page<HTTPResponse> =
        .init("GET /readyz", nil, audit: .never, summary: "Tell whether the node accepts requests")
    package let metrics: Page<HTTPResponse> =
        .init("GET /metrics", .viewer, audit: .never, summary: "Get the metrics in the format of Prometheus")
    package let quorum: Page<QuorumView> =
        .init("GET /quorum", .viewer, audit: .never, summary: "Tell who leads, and which members the cell can count on")
    let openAPI: Page<JSONObject> = .init("GET /openapi.json", .viewer, audit: .never, summary: "Get this document")
    let quotas: Route<QuotaReportInput, JSONObject> =
        .init("GET /quotas", .viewer, audit: .never, summary: "Get the usage and limits of the accounts")
    let certificates: Page<JSONObject> =
        .init("GET /certificates", .viewer, audit: .never, summary: "Describe the certificates of the listeners")
    let consoleSession: Page<JSONObject> =
        .init("POST /console/session", .viewer, audit: .never, summary: "Begin an operator's session in the console")
    package let doctor: Page<Diagnosis> =
        .init("GET /doctor", .viewer, audit: .never, summary: "Check the cell and its peers for problems")
    package let reload: Route<ReloadInput, ReloadView> = .init(
        "POST /config/reload",
        .operator,
        audit: .change,
        summary: "Read the configuration and the identity file again"
    )
    // The URL of a function may contain a token, so viewers do not see settings.
    package let settings: Route<String, SettingsView> =
        .init("GET /config/settings/NAME", .operator, audit: .never, summary: "Get the shared settings that are set")
    package let settingsHistory: Page<SettingsHistoryView> =
        .init("GET /config/history", .operator, audit: .never, summary: "List the changes of settings and identities")
    package let setSetting: Route<SetInput, SettingsChangeView> =
        .init("POST /config/set", .operator, audit: .init(hide: { $0.hideSecrets() }), summary: "Set a shared setting")
    package let unsetSetting: Route<UnsetInput, SettingsChangeView> =
        .init("POST /config/unset", .operator, audit: .change, summary: "Return a shared setting to its default")
    /// A route of its own, so that an earlier release responds with status 404, and changes nothing.
    package let previewSettings: Route<SettingsPreviewInput, PlanView> = .init(
        "POST /config/previews",
        .operator,
        audit: .never,
        summary: "List the consequences of a change of settings"
    )
    package let process: Page<ProcessView> =
        .init("GET /process", .operator, audit: .never, summary: "Identify the program and configuration of this node")

    package let map: Route<BusMapFilter, MapView> =
        .init("GET /map", .viewer, audit: .never, summary: "Get the routes between buses, accounts and cells")
    package let overview: Route<OverviewInput, JSONObject> =
        .init("POST /overview", .viewer, audit: .never, summary: "Get the present rates and backlogs")
    package let access: Route<AccessInput, AccessView> = .init(
        "POST /policy/explain",
        .viewer,
        audit: .never,
        summary: "Explain the decision of the policies about a request"
    )
    package let simulate: Route<WalkInput, WalkView> = .init(
        "POST /policy/simulate",
        .viewer,
        audit: .never,
        summary: "Follow an event through rules and policies without sending it"
    )

    package let tenants: Page<TenantsView> = .init("GET /tenants", .viewer, audit: .never, summary: "List the tenants")
    package let tenant: Route<AccountID, TenantView> =
        .init("GET /tenants/ACCOUNT", .viewer, audit: .never, summary: "Get a tenant")
    package let addTenant: Route<AddTenantInput, AddedTenantView> = .init(
        "POST /tenants",
        .operator,
        audit: .init(hide: { $0.clientToken = "" }),
        summary: "Add a tenant with its first access key"
    )
    package let addTenants: Route<AddTenantsInput, AddedTenantsView> = .init(
        "POST /tenants/batch",
        .operator,
        audit: .init(hide: { $0.clientToken = "" }),
        summary: "Add several tenants with their first access keys"
    )
    package let putAccount: Route<PutAccountInput, IdentityChangeView> =
        .init("POST /tenants/put", .operator, audit: .change, summary: "Create an account, or change the named fields")
    package let setQuotas: Route<QuotasInput, TenantChangeView> =
        .init("POST /tenants/quotas", .operator, audit: .change, summary: "Set or unset quotas of a tenant")
    package let suspendTenant: Route<SuspendInput, TenantChangeView> =
        .init("POST /tenants/suspend", .operator, audit: .change, summary: "Suspend a tenant")
    package let resumeTenant: Route<TenantInput, TenantChangeView> =
        .init("POST /tenants/resume", .operator, audit: .change, summary: "End the suspension of a tenant")
    package let removeTenant: Route<TenantInput, TenantChangeView> =
        .init("POST /tenants/remove", .operator, audit: .change, summary: "Remove a tenant, and keep its data")

    package let accounts: Page<AccountsView> =
        .init("GET /accounts", .viewer, audit: .never, summary: "List the hosted accounts")
    package let account: Route<AccountID, AccountView> = .init(
        "GET /accounts/ID",
        .viewer,
        audit: .never,
        summary: "Count the resources of an account, and name its host"
    )
    package let usage: Route<UsageInput, UsageView> =
        .init("GET /usage", .viewer, audit: .never, summary: "Report each account's usage in a month")
    package let keepUsage: Route<RemovedUsageInput, ChangeView> = .init(
        "POST /usage/removed",
        .operator,
        audit: .init(hide: { $0.accounts = [] }),
        summary: "Keep the usage of a cell that leaves the group"
    )
    package let identities: Route<String, IdentitiesView> =
        .init("GET /iam/ACCOUNT", .viewer, audit: .never, summary: "List the IAM identities that a tenant has created")
    package let keys: Route<IdentityQuery, KeysView> =
        .init("GET /keys", .viewer, audit: .never, summary: "List all access keys, without their secrets")
    package let createKey: Route<NewKeyInput, IdentityChangeView> =
        .init("POST /keys", .operator, audit: .init(hide: { $0.clientToken = "" }), summary: "Create an access key")
    package let changeKey: Route<KeyInput, IdentityChangeView> =
        .init("POST /iam/keys", .operator, audit: .change, summary: "Activate, deactivate or delete any access key")
    package let principals: Route<IdentityQuery, PrincipalsView> =
        .init("GET /principals", .viewer, audit: .never, summary: "List all users and roles")
    package let putPrincipal: Route<PutPrincipalInput, IdentityChangeView> =
        .init(
            "POST /principals/put",
            .operator,
            audit: .change,
            summary: "Create a user or role, or change the named fields"
        )
    package let removePrincipal: Route<RemovePrincipalInput, IdentityChangeView> =
        .init("POST /principals/remove", .operator, audit: .change, summary: "Remove a user or role with its keys")
    package let teams: Route<AccountID, TeamsView> =
        .init("GET /teams/ACCOUNT", .viewer, audit: .never, summary: "List who may sign in to an account")
    package let putTeam: Route<TeamInput, PutTeamView> =
        .init("POST /teams/put", .operator, audit: .change, summary: "Let a team sign in to an account")
    package let removeTeam: Route<TeamNameInput, TeamsView> =
        .init("POST /teams/remove", .operator, audit: .change, summary: "Remove a team, and end its sessions")
    package let grant: Route<GrantInput, GrantView> = .init(
        "POST /grants",
        .operator,
        audit: .change,
        summary: "Have a cell's certificates cover accounts or an organization"
    )
    package let grants: Page<GrantListing> =
        .init("GET /grants", .viewer, audit: .never, summary: "List which cell may speak for which accounts")
    package let move: Route<MoveInput, MoveView> =
        .init("POST /moves", .operator, audit: .change, summary: "Begin or undo the move of an account")
    package let checkMove: Route<MoveInput, MoveCheckView> =
        .init("POST /moves/check", .viewer, audit: .never, summary: "List the obstacles to the move of an account")
    package let moveStatus: Route<AccountID, MoveView> =
        .init("GET /moves/ACCOUNT", .viewer, audit: .never, summary: "Get the progress of a move")
    package let purge: Route<PurgeInput, PurgeView> =
        .init("POST /purges", .operator, audit: .change, summary: "Begin to delete the data of a removed account")
    /// The command asks for the status first, so a viewer is refused before any file changes.
    package let purgeStatus: Route<AccountID, PurgeView> =
        .init("GET /purges/ACCOUNT", .operator, audit: .never, summary: "Get the progress of a purge")

    package let guardrails: Page<GuardrailListing> =
        .init("GET /guardrails", .viewer, audit: .never, summary: "List the guardrails, and who lags behind them")
    package let putGuardrail: Route<GuardrailInput, GuardrailChangeView> =
        .init("POST /guardrails/put", .operator, audit: .change, summary: "Create or replace a guardrail")
    package let editGuardrail: Route<GuardrailEditInput, GuardrailChangeView> =
        .init(
            "POST /guardrails/edit",
            .operator,
            audit: .change,
            summary: "Change the policy or some attachments of a guardrail"
        )
    package let previewGuardrail: Route<GuardrailEditInput, GuardrailPreview> =
        .init("POST /guardrails/preview", .viewer, audit: .never, summary: "Check an edit of a guardrail")
    package let guardrailDryRun: Route<GuardrailInput, GuardrailDryRunView> =
        .init(
            "POST /guardrails/dry-run",
            .viewer,
            audit: .never,
            summary: "List the routes that a guardrail would stop"
        )
    package let removeGuardrail: Route<GuardrailNameInput, GuardrailChangeView> =
        .init("POST /guardrails/remove", .operator, audit: .change, summary: "Remove a guardrail")
    package let placeAccount: Route<PlaceInput, GuardrailChangeView> =
        .init("POST /guardrails/places", .operator, audit: .change, summary: "Declare an account's organization")

    package let cell: Page<CellView> =
        .init("GET /cell", .viewer, audit: .never, summary: "Describe the cell as this member sees it")
    package let cellState: Page<CellStateView> =
        .init("GET /cell/state", .viewer, audit: .never, summary: "Compare this member's files with the cell")
    package let members: Page<CellView> =
        .init("GET /cell/members", .viewer, audit: .never, summary: "Describe the cell as its leader sees it")
    package let changeMembers: Route<MembersInput, ChangeView> =
        .init("POST /cell/members", .operator, audit: .change, summary: "Add or remove a member")
    package let handOver: Route<HandOverInput, ChangeView> =
        .init("POST /cell/hand-over", .operator, audit: .change, summary: "Begin a handover to another member")
    package let forcePurge: Route<ForcePurgeInput, ChangeView> = .init(
        "POST /cell/force-purge",
        .operator,
        audit: .change,
        summary: "Let a purge drop the log that is kept for an absent member"
    )
    package let invite: Route<InviteInput, InviteView> =
        .init("POST /cell/invitations", .operator, audit: .change, summary: "Create a token with which a node joins")
    package let registry: Page<RegistryListing> = .init(
        "GET /registry",
        .viewer,
        audit: .never,
        summary: "List the cells and edges that the issuing cell has enrolled"
    )
    package let group: Page<GroupView> =
        .init("GET /group", .viewer, audit: .never, summary: "Get the cells and machines of the cell group")
    package let setLeaving: Route<LeavingInput, GroupView> =
        .init("POST /group/leaving", .operator, audit: .change, summary: "Begin or cancel the removal of a cell")
    package let gateway: Route<GatewayInput, GrantView> =
        .init("POST /gateways", .operator, audit: .change, summary: "Grant or revoke a cell's role as a gateway")
    package let revokeToken: Route<RevokeTokenInput, ChangeView> =
        .init("POST /cell/invitations/revocations", .operator, audit: .change, summary: "Revoke a join token")
    package let revokeNode: Route<RevokeNodeInput, ChangeView> =
        .init("POST /cell/revocations", .operator, audit: .change, summary: "Revoke the certificates of a node")
    package let setAddress: Route<AddressInput, AddressView> = .init(
        "POST /cell/addresses",
        .operator,
        audit: .init(isIdle: { $0.isWaiting }),
        summary: "Change the address of a member, or the names of the cell"
    )
    package let retire: Route<RetireInput, RetireView> = .init(
        "POST /cell/retirements",
        .operator,
        audit: .init(effect: { $0?.confirm == true ? .change : .none }),
        summary: "Preview or confirm the retirement of a cell"
    )

    package let drain: Route<DrainInput, DrainView> =
        .init("POST /drain", .operator, audit: .change, summary: "Begin or end a drain")
    package let drainNode: Route<DrainInput, DrainView> =
        .init("POST /drain/node", .operator, audit: .change, summary: "Begin or end the drain of this node")
    package let drainCell: Route<DrainInput, DrainView> =
        .init("POST /drain/cell", .operator, audit: .change, summary: "Begin or end the drain of the cell")
    package let drainMachine: Route<DrainInput, DrainView> =
        .init("POST /drain/machine", .operator, audit: .change, summary: "Begin or end the drain of this machine")
    package let drainStatus: Page<DrainView> =
        .init("GET /drain", .viewer, audit: .never, summary: "Get the progress of a drain")
    package let nodeDrainStatus: Page<DrainView> =
        .init("GET /drain/node", .viewer, audit: .never, summary: "Get the progress of this node's drain")
    package let cellDrainStatus: Page<DrainView> =
        .init("GET /drain/cell", .viewer, audit: .never, summary: "Get the progress of the cell's drain")

    package let store: Page<StoreView> =
        .init("GET /store", .viewer, audit: .never, summary: "Get the integrity of the store")
    package let scrub: Route<ScrubInput, StoreView> =
        .init("POST /store/scrub", .operator, audit: .change, summary: "Begin a scrub of the store")
    package let backup: Route<BackupInput, BackupView> =
        .init("POST /backup", .operator, audit: .change, summary: "Begin a backup to a directory")
    package let backupStatus: Page<BackupView> =
        .init("GET /backup", .viewer, audit: .never, summary: "Get the progress of the last backup")
    package let offsite: Page<OffsiteView> =
        .init("GET /backup/offsite", .viewer, audit: .never, summary: "Get the status of the offsite backup")
    package let enableOffsite: Route<EnableOffsiteInput, SettingsChangeView> = .init(
        "POST /backup/enable",
        .operator,
        audit: .init(hide: { $0.hideSecrets() }),
        summary: "Turn the offsite backup on, or change it"
    )
    package let disableOffsite: Route<DisableOffsiteInput, SettingsChangeView> =
        .init("POST /backup/disable", .operator, audit: .change, summary: "Turn the offsite backup off")
    package let backupHandover: Page<HandoverView> = .init(
        "GET /backup/handover",
        .operator,
        audit: .never,
        summary: "Get the sealed backup settings for a new cell of the group"
    )
    package let kits: Page<KitsView> =
        .init("GET /kits", .viewer, audit: .never, summary: "List the recovery kits")
    package let addKit: Route<KitInput, KitsView> =
        .init("POST /kits", .operator, audit: .init(hide: { $0.hideKeys() }), summary: "Register a recovery kit")
    package let noteRehearsal: Route<RehearsalInput, KitsView> =
        .init("POST /kits/rehearsals", .operator, audit: .change, summary: "Record a rehearsal of the recovery")
    package let encryption: Page<EncryptionView> =
        .init("GET /encryption", .viewer, audit: .never, summary: "Get the status of encryption at rest")
    package let checkRootKey: Page<EncryptionView> = .init(
        "GET /encryption/check",
        .viewer,
        audit: .never,
        summary: "Test the root key, and get the status of encryption"
    )
    package let encrypt: Route<ForceInput, EncryptionView> =
        .init("POST /encryption/enable", .operator, audit: .change, summary: "Begin to encrypt the store")
    package let rotate: Route<ForceInput, EncryptionView> = .init(
        "POST /encryption/rotate",
        .operator,
        audit: .change,
        summary: "Encrypt the data keys with the present root key"
    )

    package let rotations: Page<RotationStatus> =
        .init("GET /rotations", .viewer, audit: .never, summary: "List the rotations of secrets")
    package let authorities: Page<PresentAuthorities> =
        .init("GET /rotations/authorities", .viewer, audit: .never, summary: "Get the certificates of the present CAs")
    package let previewRotation: Route<RotationInput, RotationPreview> =
        .init("POST /rotations/previews", .operator, audit: .never, summary: "List the consequences of a rotation")
    package let beginRotation: Route<RotationInput, RotationStatus> = .init(
        "POST /rotations",
        .operator,
        audit: .init(hide: { $0.hideSecrets() }),
        summary: "Begin the rotation of a secret"
    )
    package let changeRotation: Route<RotationChangeInput, RotationStatus> =
        .init("POST /rotations/changes", .operator, audit: .change, summary: "Continue, pause or cancel a rotation")

    package let load: Page<CellLoad> =
        .init("GET /load", .viewer, audit: .never, summary: "Get the work that the cell has done for each account")
    package let cluster: Page<ClusterView> =
        .init("GET /cluster", .viewer, audit: .never, summary: "List the members and edges of the cluster")
    let host: Route<AccountID, JSONObject> = .init(
        "GET /cluster/accounts/ID",
        .viewer,
        audit: .never,
        summary: "Name the cell and nodes that host an account"
    )
    package let changes: Route<ChangesInput, ChangesView> =
        .init("GET /cluster/events", .viewer, audit: .never, summary: "List the changes of the cluster's membership")
    package let leave: Route<LeaveInput, JSONObject> =
        .init("POST /cluster/leave", .operator, audit: .change, summary: "Leave the cluster")
    package let changeRing: Route<RingInput, JSONObject> = .init(
        "POST /cluster/keys",
        .operator,
        audit: .init(hide: { $0.add = nil }),
        summary: "Add, use or remove a gossip key"
    )

    package let edges: Page<EdgeListing> =
        .init("GET /edges", .viewer, audit: .never, summary: "List the edges")
    package let examineEdge: Route<String, Diagnosis> =
        .init("GET /edges/doctor/NAME", .viewer, audit: .never, summary: "Check an edge for problems")
    package let inviteEdge: Route<EdgeInput, InviteView> = .init(
        "POST /edges/invitations",
        .operator,
        audit: .change,
        summary: "Create a token with which an edge enrolls"
    )
    package let revoke: Route<RevokeInput, RevokeView> =
        .init("POST /edges/revocations", .operator, audit: .change, summary: "Revoke an edge")
    package let revocations: Page<RevocationsView> =
        .init("GET /edges/revocations", .viewer, audit: .never, summary: "Get the revocation lists of the edge CA")
    package let labelEdge: Route<EdgeLabelsInput, EdgeLabelsView> =
        .init("POST /edges/labels", .operator, audit: .change, summary: "Change the labels and variables of an edge")

    package let fleet: Page<FleetView> =
        .init("GET /fleet", .viewer, audit: .never, summary: "Get the status of the fleet's templates")
    package let fleetTemplate: Route<String, FleetView> =
        .init("GET /fleet/templates/NAME", .viewer, audit: .never, summary: "Get a template and its status")
    package let previewFleet: Route<FleetInput, FleetChangeView> =
        .init("POST /fleet/previews", .operator, audit: .never, summary: "Preview a change of a template")
    package let changeFleet: Route<FleetInput, FleetChangeView> = .init(
        "POST /fleet/changes",
        .operator,
        audit: .change,
        summary: "Apply, roll back, resume or remove a template"
    )

    package let replay: Route<ReplayInput, ReplayView> =
        .init("POST /replays", .operator, audit: .change, summary: "Begin a replay, or a dry run of one")
    package let replayStatus: Route<String, ReplayView> =
        .init("GET /replays/REGION/ACCOUNT/NAME", .viewer, audit: .never, summary: "Get the progress of a replay")
    package let archivesNamed: Route<String, ArchiveNamesView> =
        .init("GET /archives/names/NAME", .viewer, audit: .never, summary: "Find the archives with a name")
    package let importEvents: Route<EventLines<ImportHead>, ImportView> =
        .init("POST /archives/import", .operator, audit: .change, summary: "Add events to an archive")

    // These show events. Only the first page is recorded: records of all pages would crowd out those of changes.
    package let explain: Route<String, JSONObject> = .init(
        "GET /explain/ID",
        .operator,
        audit: .init(effect: { _ in .readsEvents }),
        summary: "Tell what happened to an event"
    )
    package let exportEvents: Route<ExportInput, EventLines<ExportHead>> = .init(
        "POST /archives/export",
        .operator,
        audit: .init(effect: { $0?.cursor == nil ? .readsEvents : .none }),
        summary: "Get a page of an archive's events"
    )
    package let tail: Route<TailInput, TailView> = .init(
        "POST /tail",
        .operator,
        audit: .init(effect: { $0?.id == nil ? .readsEvents : .none }, hide: { $0.pattern = nil }),
        summary: "Begin or continue to watch the events of a bus"
    )
    package let letters: Route<LetterInput, JSONObject> = .init(
        "POST /dead-letters",
        .operator,
        audit: .init(
            effect: { $0?.isChange == true ? .change : $0?.beginsToPeek == true ? .readsEvents : .none },
            hide: { ($0.limit, $0.after, $0.end, $0.remoteEnd) = (nil, nil, nil, nil) },
            // A redrive waits until there is room, and asks again and again.
            isIdle: { $0["done"]?.integer == 0 }
        ),
        summary: "List, read, redrive or purge dead letters",
        viewerMay: { $0.isCount }
    )
}
