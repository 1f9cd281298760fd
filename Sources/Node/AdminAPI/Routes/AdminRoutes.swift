import EventModel
import NodeCluster
import NodeSettings
import NodeSupport
import SansIO

/// The routes of the admin API (docs/reference/admin-api.md), each with its request, response, role and audit rule.
package struct AdminRoutes: Sendable {
    package typealias Route = AdminRoute
    package typealias Page<Output: AdminOutput> = AdminRoute<NoInput, Output>

    package let livez: Page<HTTPResponse> = .init("GET /livez", nil, audit: .never)
    package let readyz: Page<HTTPResponse> = .init("GET /readyz", nil, audit: .never)
    package let metrics: Page<HTTPResponse> = .init("GET /metrics", .viewer, audit: .never)
    let quotas: Page<JSONObject> = .init("GET /quotas", .viewer, audit: .never)
    let certificates: Page<JSONObject> = .init("GET /certificates", .viewer, audit: .never)
    let consoleSession: Page<JSONObject> = .init("POST /console/session", .viewer, audit: .never)
    package let doctor: Page<Diagnosis> = .init("GET /doctor", .viewer, audit: .never)
    package let reload: Route<ReloadInput, ReloadView> = .init("POST /config/reload", .operator, audit: .change)
    // The URL of a function may contain a token, so viewers do not see settings.
    package let settings: Route<String, SettingsView> = .init("GET /config/settings/NAME", .operator, audit: .never)
    package let settingsHistory: Page<SettingsHistoryView> = .init("GET /config/history", .operator, audit: .never)
    package let setSetting: Route<SetInput, SettingsChangeView> =
        .init("POST /config/set", .operator, audit: .init(hide: { $0.hideSecrets() }))
    package let unsetSetting: Route<UnsetInput, SettingsChangeView> =
        .init("POST /config/unset", .operator, audit: .change)

    package let map: Route<BusMapFilter, MapView> = .init("GET /map", .viewer, audit: .never)
    package let overview: Route<OverviewInput, JSONObject> = .init("POST /overview", .viewer, audit: .never)
    package let access: Route<AccessInput, AccessView> = .init("POST /policy/explain", .viewer, audit: .never)
    package let simulate: Route<WalkInput, WalkView> = .init("POST /policy/simulate", .viewer, audit: .never)

    package let accounts: Page<AccountsView> = .init("GET /accounts", .viewer, audit: .never)
    package let account: Route<AccountID, AccountView> = .init("GET /accounts/ID", .viewer, audit: .never)
    package let identities: Route<String, IdentitiesView> = .init("GET /iam/ACCOUNT", .viewer, audit: .never)
    package let changeKey: Route<KeyInput, KeyView> = .init("POST /iam/keys", .operator, audit: .change)
    package let grant: Route<GrantInput, GrantView> = .init("POST /grants", .operator, audit: .change)
    package let grants: Page<GrantListing> = .init("GET /grants", .viewer, audit: .never)
    package let move: Route<MoveInput, MoveView> = .init("POST /moves", .operator, audit: .change)
    package let checkMove: Route<MoveInput, MoveCheckView> = .init("POST /moves/check", .viewer, audit: .never)
    package let moveStatus: Route<AccountID, MoveView> = .init("GET /moves/ACCOUNT", .viewer, audit: .never)
    package let purge: Route<PurgeInput, PurgeView> = .init("POST /purges", .operator, audit: .change)
    /// The command asks for the status first, so a viewer is refused before any file changes.
    package let purgeStatus: Route<AccountID, PurgeView> = .init("GET /purges/ACCOUNT", .operator, audit: .never)

    package let cell: Page<CellView> = .init("GET /cell", .viewer, audit: .never)
    package let cellState: Page<CellStateView> = .init("GET /cell/state", .viewer, audit: .never)
    package let members: Page<CellView> = .init("GET /cell/members", .viewer, audit: .never)
    package let changeMembers: Route<MembersInput, ChangeView> = .init("POST /cell/members", .operator, audit: .change)
    package let handOver: Route<HandOverInput, ChangeView> = .init("POST /cell/hand-over", .operator, audit: .change)
    package let invite: Route<InviteInput, InviteView> = .init("POST /cell/invitations", .operator, audit: .change)
    package let registry: Page<RegistryListing> = .init("GET /registry", .viewer, audit: .never)
    package let gateway: Route<GatewayInput, GrantView> = .init("POST /gateways", .operator, audit: .change)
    package let revokeToken: Route<RevokeTokenInput, ChangeView> =
        .init("POST /cell/invitations/revocations", .operator, audit: .change)
    package let revokeNode: Route<RevokeNodeInput, ChangeView> = .init(
        "POST /cell/revocations",
        .operator,
        audit: .change
    )
    package let setAddress: Route<AddressInput, AddressView> =
        .init("POST /cell/addresses", .operator, audit: .init(isIdle: { $0.isWaiting }))
    package let retire: Route<RetireInput, RetireView> =
        .init("POST /cell/retirements", .operator, audit: .init(effect: { $0?.confirm == true ? .change : .none }))

    package let drain: Route<DrainInput, DrainView> = .init("POST /drain", .operator, audit: .change)
    package let drainNode: Route<DrainInput, DrainView> = .init("POST /drain/node", .operator, audit: .change)
    package let drainCell: Route<DrainInput, DrainView> = .init("POST /drain/cell", .operator, audit: .change)
    package let drainMachine: Route<DrainInput, DrainView> = .init("POST /drain/machine", .operator, audit: .change)
    package let drainStatus: Page<DrainView> = .init("GET /drain", .viewer, audit: .never)
    package let nodeDrainStatus: Page<DrainView> = .init("GET /drain/node", .viewer, audit: .never)
    package let cellDrainStatus: Page<DrainView> = .init("GET /drain/cell", .viewer, audit: .never)

    package let store: Page<StoreView> = .init("GET /store", .viewer, audit: .never)
    package let scrub: Route<ScrubInput, StoreView> = .init("POST /store/scrub", .operator, audit: .change)
    package let backup: Route<BackupInput, BackupView> = .init("POST /backup", .operator, audit: .change)
    package let backupStatus: Page<BackupView> = .init("GET /backup", .viewer, audit: .never)
    package let offsite: Page<OffsiteView> = .init("GET /backup/offsite", .viewer, audit: .never)
    package let enableOffsite: Route<EnableOffsiteInput, SettingsChangeView> =
        .init("POST /backup/enable", .operator, audit: .init(hide: { $0.hideSecrets() }))
    package let disableOffsite: Route<DisableOffsiteInput, SettingsChangeView> =
        .init("POST /backup/disable", .operator, audit: .change)
    package let backupHandover: Page<HandoverView> = .init("GET /backup/handover", .operator, audit: .never)
    package let kits: Page<KitsView> = .init("GET /kits", .viewer, audit: .never)
    package let addKit: Route<KitInput, KitsView> =
        .init("POST /kits", .operator, audit: .init(hide: { $0.hideKeys() }))
    package let noteRehearsal: Route<RehearsalInput, KitsView> =
        .init("POST /kits/rehearsals", .operator, audit: .change)
    package let encryption: Page<EncryptionView> = .init("GET /encryption", .viewer, audit: .never)
    package let checkRootKey: Page<EncryptionView> = .init("GET /encryption/check", .viewer, audit: .never)
    package let encrypt: Route<ForceInput, EncryptionView> = .init("POST /encryption/enable", .operator, audit: .change)
    package let rotate: Route<ForceInput, EncryptionView> = .init("POST /encryption/rotate", .operator, audit: .change)

    package let rotations: Page<RotationStatus> = .init("GET /rotations", .viewer, audit: .never)
    package let authorities: Page<PresentAuthorities> = .init("GET /rotations/authorities", .viewer, audit: .never)
    package let previewRotation: Route<RotationInput, RotationPreview> =
        .init("POST /rotations/previews", .operator, audit: .never)
    package let beginRotation: Route<RotationInput, RotationStatus> =
        .init("POST /rotations", .operator, audit: .init(hide: { $0.hideSecrets() }))
    package let changeRotation: Route<RotationChangeInput, RotationStatus> =
        .init("POST /rotations/changes", .operator, audit: .change)

    package let load: Page<CellLoad> = .init("GET /load", .viewer, audit: .never)
    package let cluster: Page<ClusterView> = .init("GET /cluster", .viewer, audit: .never)
    let host: Route<AccountID, JSONObject> = .init("GET /cluster/accounts/ID", .viewer, audit: .never)
    package let changes: Route<ChangesInput, ChangesView> = .init("GET /cluster/events", .viewer, audit: .never)
    package let leave: Route<LeaveInput, JSONObject> = .init("POST /cluster/leave", .operator, audit: .change)
    package let changeRing: Route<RingInput, JSONObject> =
        .init("POST /cluster/keys", .operator, audit: .init(hide: { $0.add = nil }))

    package let edges: Page<EdgeListing> = .init("GET /edges", .viewer, audit: .never)
    package let examineEdge: Route<String, Diagnosis> = .init("GET /edges/doctor/NAME", .viewer, audit: .never)
    package let inviteEdge: Route<EdgeInput, InviteView> = .init("POST /edges/invitations", .operator, audit: .change)
    package let revoke: Route<RevokeInput, RevokeView> = .init("POST /edges/revocations", .operator, audit: .change)
    package let revocations: Page<RevocationsView> = .init("GET /edges/revocations", .viewer, audit: .never)
    package let labelEdge: Route<EdgeLabelsInput, EdgeLabelsView> = .init(
        "POST /edges/labels",
        .operator,
        audit: .change
    )

    package let fleet: Page<FleetView> = .init("GET /fleet", .viewer, audit: .never)
    package let fleetTemplate: Route<String, FleetView> = .init("GET /fleet/templates/NAME", .viewer, audit: .never)
    package let previewFleet: Route<FleetInput, FleetChangeView> = .init(
        "POST /fleet/previews",
        .operator,
        audit: .never
    )
    package let changeFleet: Route<FleetInput, FleetChangeView> = .init(
        "POST /fleet/changes",
        .operator,
        audit: .change
    )

    package let replay: Route<ReplayInput, ReplayView> = .init("POST /replays", .operator, audit: .change)
    package let replayStatus: Route<String, ReplayView> =
        .init("GET /replays/REGION/ACCOUNT/NAME", .viewer, audit: .never)
    package let archivesNamed: Route<String, ArchiveNamesView> = .init(
        "GET /archives/names/NAME",
        .viewer,
        audit: .never
    )
    package let importEvents: Route<EventLines<ImportHead>, ImportView> =
        .init("POST /archives/import", .operator, audit: .change)

    // These show events. Only the first page is recorded: records of all pages would crowd out those of changes.
    package let explain: Route<String, JSONObject> =
        .init("GET /explain/ID", .operator, audit: .init(effect: { _ in .readsEvents }))
    package let exportEvents: Route<ExportInput, EventLines<ExportHead>> =
        .init("POST /archives/export", .operator, audit: .init(effect: { $0?.cursor == nil ? .readsEvents : .none }))
    package let tail: Route<TailInput, TailView> = .init(
        "POST /tail",
        .operator,
        audit: .init(effect: { $0?.id == nil ? .readsEvents : .none }, hide: { $0.pattern = nil })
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
        viewerMay: { $0.action == nil || $0.action == "count" }
    )
}
