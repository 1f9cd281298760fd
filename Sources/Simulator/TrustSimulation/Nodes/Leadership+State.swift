import AccessPolicy
import Backups
import EventModel
import MemoryNode
import MemoryPorts
import Replication
import SansIO
import ServiceKit
import StorePorts

/// The settings, the tenants and the secrets of a leader. Their rows have a simpler form than in a node.
extension Leadership {
    static let standbySetting: String = "offsite.standby"
    private static let statePrefix: String = "cell-state/entry/"

    /// Returns false if a planned switch has superseded the store.
    func openStore() throws -> Bool {
        let wrapped: [UInt8] = try store.value(at: Site.rootKeyRow) ?? []
        guard let plain = installation.tools.cipher.unwrap(wrapped, rootKeys: process.files.contents.rootKeys) else {
            throw JoinFailure("\(process.host.name) has no root key that opens the store")
        }
        storeKey = StoreKeyForms(plain: plain, wrapped: wrapped, isRootKeyRemote: false)
        state = try Self.state(in: store)
        guard let pending = try store.value(at: PlannedSwitch.row).flatMap(PlannedSwitch.init(row:)), let bucket else {
            return true
        }
        let keys: BackupKeys? = try store.value(at: BackupKeys.row).flatMap(BackupKeys.init(row:))
        let repository: Repository = try Repository(
            bucket: bucket,
            storeKey: plain,
            generations: keys?.generations ?? [],
            tools: installation.tools
        )
        guard try pending.withdraw(in: repository, now: clock.wall) == nil else { return false }
        try store.overwrite([PlannedSwitch.removal])
        return true
    }

    static func state(in store: any OfflineStore) throws -> CellState {
        var state: CellState = CellState()
        for row in try store.configuration(prefix: statePrefix) {
            state.entries[String(row.key.dropFirst(statePrefix.count))] = String(decoding: row.value, as: UTF8.self)
        }
        return state
    }

    var bucket: MemoryBucket? {
        site.isIsolated ? nil : state.value(of: SettingKey.offsiteURL).flatMap { installation.buckets[$0] }
    }

    func adoptState(_ done: @escaping ((any Error)?) -> Void) {
        let edits: [StateEdit] = state.settings.edits(to: process.files.contents.settings).map {
            StateEdit(key: $0.key, value: $0.value)
        }
        change({ [site] in $0.adopt(files: edits, declarations: "", members: site.seats.map(\.id)) }, completion: done)
    }

    /// Stores a change of the state, and puts it in force.
    func change(_ edit: (inout CellState) -> Void, completion: @escaping ((any Error)?) -> Void) {
        var next: CellState = state
        edit(&next)
        let rows: [ConfigurationChange] = state.entries.keysDiffering(from: next.entries).map { key in
            ConfigurationChange(key: Self.statePrefix + key, value: next.entries[key].map { Array($0.utf8) })
        }
        store.configure(rows) { [self, next] result in
            if case .success = result {
                state = next
                applyState()
            }
            completion(result.failure)
        }
    }

    func applyState() {
        tenants = state.tenants
        settings = state.settings.reduce(into: [:]) { $0[$1.name] = $1.value }
        accounts = process.files.contents.accounts + tenants.filter { $0.move != .arriving }.map(\.account)
        installation.changes += 1
        plane.accountsChanged()
        plane.facts.standby = bucket == nil ? nil : [state.value(of: Self.standbySetting)].compactMap { $0 }
        guard isServing else { return }
        if upload == nil, let bucket { upload = Upload(of: self, to: bucket) }
        reportHoldings()
    }

    func reportHoldings() {
        guard site.role == .node else { return }
        var holdings: GrantReporter.Holdings = GrantReporter.Holdings(hosted: Set(accounts))
        holdings.leaving = Set(tenants.filter { $0.move == .leaving }.map(\.account))
        holdings.arriving = Set(tenants.filter { $0.move == .arriving }.map(\.account))
        plane.grants.note(holdings)
    }

    func filesChanged() {
        if isServing, !kits.table.kits.isEmpty, escrow?.files != escrowFiles(group: plane.group.record) {
            kits.refreshEscrow()
        }
    }

    func escrowFiles(group: GroupRecord?) -> NodeFiles {
        var files: NodeFiles = process.files.contents
        files.group = group
        return files
    }

    func makeControl() -> LeaderControl {
        LeaderControl(
            plane: plane,
            secrets: process.secrets,
            encryption: .init(isOn: { true }, rewrap: { [unowned self] in rewrap($0) }),
            escrow: ModelEscrow(self),
            ports: KitKeeper.Ports(
                store: store,
                keyring: keyring,
                tools: installation.tools,
                certificates: installation.certificates,
                side: clock,
                clock: clock,
                log: ports.log
            )
        )
    }

    private func rewrap(_ done: @escaping ((any Error)?) -> Void) {
        let wrapped: [UInt8] = installation.tools.cipher.wrap(
            storeKey.plain,
            rootKey: process.files.contents.rootKeys[0]
        )
        store.configure([ConfigurationChange(key: Site.rootKeyRow, value: wrapped)]) { [self] result in
            if case .success = result { storeKey.wrapped = wrapped }
            done(result.failure)
        }
    }
}

/// An account of a cell.
struct Tenant: Equatable {
    enum Move: String {
        case none, leaving, arriving
    }

    let account: AccountID
    var organization: String?
    var move: Move = .none

    var place: AccountPlace { organization.map { .member(OrganizationPlace(id: $0)) } ?? .outside }
}

extension CellState {
    private static let tenantPrefix: String = "identity/"

    /// In the order of their accounts.
    var tenants: [Tenant] {
        entries.compactMap { key, value in
            guard key.hasPrefix(Self.tenantPrefix),
                let account = AccountID(String(key.dropFirst(Self.tenantPrefix.count)))
            else { return nil }
            let fields: [String] = value.split(separator: " ").map(String.init)
            return Tenant(
                account: account,
                organization: fields.dropFirst().first,
                move: .init(rawValue: fields[0]) ?? .none
            )
        }.sorted { $0.account < $1.account }
    }

    mutating func put(_ tenant: Tenant, move: Tenant.Move = .none) {
        set(Self.tenantPrefix + tenant.account.description, to: "\(move.rawValue) \(tenant.organization ?? "")")
    }

    mutating func remove(_ account: AccountID) { set(Self.tenantPrefix + account.description, to: nil) }
}
