import AccessPolicy
import Accounting
import Authorization
import EventModel
import PeerProtocol
import RuleCatalog
import SansIO
import ServiceKit
import StorePorts

/// What an account is to a cell.
package enum AccountState {
    case active
    /// It is moving to or from another cell.
    case moving
    case suspended
    /// The cell no longer hosts it, but has its data until a purge ends.
    case removed
    /// Another cell hosts it, or none.
    case absent
}

/// The organization that the configuration has declared for an account, so that it outlasts the declaration.
struct AccountRow: ResourceRecord, Equatable {
    static let kind: ResourceKey.Kind = ResourceKey.Kind("account")
    static let restoration: Restoration = .staysLatestUnlessPurged
    static let pluralName: String = "records of accounts"
    /// An account cannot leave its organization by filling its memory.
    static let replacesResource: Bool = true

    let organization: OrganizationPlace?

    var object: JSONObject {
        guard let organization else { return [:] }
        return ["organization": .string(organization.id), "paths": .array(organization.paths.map(JSONValue.string))]
    }
}

extension AccountRow {
    init?(_ object: JSONObject) {
        let paths: [String] = object["paths"]?.array?.compactMap(\.string) ?? []
        self.init(organization: object["organization"]?.string.map { OrganizationPlace(id: $0, paths: paths) })
    }
}

/// The state and the organization of each account, from its arrival until its data is gone (decision 96).
package final class AccountRecords {
    private static let retryDelay: Duration = .seconds(5)

    /// The removed accounts. It is usually empty, so that deliveries can test it cheaply.
    private(set) var removed: Set<AccountID> = []
    private let table: ResourceTable<AccountRow>
    private let catalog: Catalog
    private let decider: PolicyDecider
    private let storage: ResourceStorage
    private let onFailure: (StoreError) -> Void
    /// The declared rows that the store does not have yet.
    private var unsaved: [AccountID: AccountRow] = [:]
    private var saving: Set<AccountID> = []
    private var isRunning: Bool = false

    init(
        _ storage: ResourceStorage,
        catalog: Catalog,
        decider: PolicyDecider,
        onFailure: @escaping (StoreError) -> Void
    ) {
        table = ResourceTable(storage, quota: 1)
        self.storage = storage
        self.catalog = catalog
        self.decider = decider
        self.onFailure = onFailure
        decider.changeObservers.append { [weak self] in self?.noteDeclarations(of: $0) }
    }

    package subscript(account: AccountID) -> AccountState {
        let state: CatalogState = catalog.state
        guard state.accounts.contains(account) else {
            if removed.contains(account) { return .removed }
            return state.moving.contains(account) ? .moving : .absent
        }
        guard state.paused.contains(account) else { return .active }
        return state.moving.contains(account) ? .moving : .suspended
    }

    /// The organization that the store has for an account.
    package func storedOrganization(of account: AccountID) -> OrganizationPlace? {
        table[key(of: account)]?.organization
    }

    /// Finds the removed accounts after the store was loaded. Earlier releases have left their data, but no row.
    func reviewAll() {
        for account in storage.budget.owners.sorted() { review(account) }
    }

    /// Follows a change of the hosted accounts, or of a move or a purge.
    func review(_ account: AccountID) {
        let state: CatalogState = catalog.state
        let isMoving: Bool = state.moving.contains(account) && state.moves[account] != .purge
        let hasData: Bool = storage.budget.hasResources(of: account) || unsaved[account] != nil
        guard !state.accounts.contains(account), !isMoving, hasData else {
            removed.remove(account)
            return decider.setRemoval(nil, of: account)
        }
        removed.insert(account)
        decider.setRemoval(row(of: account)?.organization.map(AccountPlace.member) ?? .outside, of: account)
    }

    private func key(of account: AccountID) -> ResourceKey { table.key("account", of: account) }

    private func row(of account: AccountID) -> AccountRow? { unsaved[account] ?? table[key(of: account)] }

    /// An account that has never been in an organization needs no row.
    private func noteDeclarations(of changed: AccountID?) {
        guard isRunning else { return }
        let state: CatalogState = catalog.state
        for account in changed.map({ [$0] }) ?? state.accounts.sorted() {
            // The declaration of an account that is being removed has gone already.
            guard state.accounts.contains(account), decider.directory.declares(account) else { continue }
            let declared: OrganizationPlace? = decider.organization(of: account)
            if declared != row(of: account)?.organization { unsaved[account] = AccountRow(organization: declared) }
            save(account)
        }
    }

    private func save(_ account: AccountID) {
        guard isRunning, let row = unsaved[account], !catalog.state.moving.contains(account),
            saving.insert(account).inserted
        else { return }
        table.put(key(of: account)) { _ throws(ResourceError) in
            row
        } completion: { [weak self] (result: Result<AccountRow, ResourceError>) in
            self?.endSaving(row, of: account, result)
        }
    }

    private func endSaving(_ row: AccountRow, of account: AccountID, _ result: Result<AccountRow, ResourceError>) {
        saving.remove(account)
        guard case .failure(let error) = result else {
            if unsaved[account] == row { unsaved[account] = nil }
            return save(account)
        }
        if case .store(let cause) = error, cause.code != .conflict { onFailure(cause) }
        _ = storage.clock.schedule(after: Self.retryDelay, for: .account(account)) { [weak self] in self?.save(account)
        }
    }
}

/// The rows do not move: each cell writes what its own configuration declares, so earlier releases can take the account.
extension AccountRecords: DurableService {
    package var name: String { table.name }
    package var keyPrefixes: [String] { table.keyPrefixes }

    package func load(completion: @escaping StoreCompletion<[String]>) { table.load(completion: completion) }

    package func start() {
        isRunning = true
        noteDeclarations(of: nil)
    }

    package func stop() { isRunning = false }

    package func accountChanged(_ account: AccountID) { noteDeclarations(of: account) }

    package func inventory(of account: AccountID) -> [String: Int] { [:] }

    package func quiesce(_ account: AccountID) -> () -> AccountActivity { table.quiesce(account) }

    package func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        unsaved[account] = nil
        table.remove(account, completion: completion)
    }

    package func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] { [] }

    package func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        completion(.failure(MoveFault("the records of accounts do not move")))
    }
}
