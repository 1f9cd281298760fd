import EventModel
import PeerProtocol
import StorePorts

/// An owner of account data. Start, stop, drain, move and purge iterate over a ``ServiceList`` of these.
///
/// A service belongs to one shard and keeps all durable state behind ``StorePort``, so backup and replication need no hook.
/// Most services use a ``ResourceTable`` instead of implementing this protocol.
package protocol DurableService: AnyObject {
    /// Identifies the service between cells. It never changes.
    var name: String { get }
    /// The version of the exported pieces. A service adopts all versions up to its own.
    var format: UInt8 { get }
    /// The prefixes of the service's rows, whose keys have the form `PREFIX/REGION/ACCOUNT/…`. A purge deletes what
    /// ``remove(_:completion:)`` has left under them, such as rows that cannot be decoded.
    var keyPrefixes: [String] { get }
    /// Whether an account moves without the service's pieces if the receiving cell refuses them.
    var isOptional: Bool { get }

    /// Reads the store before any delivery is attempted; completes with the keys of rows that cannot be decoded.
    func load(completion: @escaping StoreCompletion<[String]>)
    /// Begins background work, after all services have loaded.
    func start()
    /// Called when the node begins or ends draining.
    func drain(_ isDraining: Bool)
    /// Ends background work.
    func stop()
    /// Called when an account may have been added, removed, paused or resumed.
    func accountChanged(_ account: AccountID)

    /// Counts the resources of an account, by plural noun.
    func inventory(of account: AccountID) -> [String: Int]
    /// Begins to finish the work of a paused account. The caller polls the result until it is ``AccountActivity/idle``.
    func quiesce(_ account: AccountID) -> () -> AccountActivity
    /// Deletes all data of a paused, idle account. It is repeated after a failure or a crash.
    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>)

    /// Why the account cannot leave this cell; nil if it can.
    func obstacle(toMoving account: AccountID) -> String?
    /// Adds what the receiving cell must support. By default that is this service, unless the inventory is empty.
    func addRequirements(of account: AccountID, to offer: inout MoveOffer)
    /// The highest ``ConfigurationChange/minimumFormat`` of the account's data. It moves only to a cell that stores such rows.
    func minimumFormat(of account: AccountID) -> UInt8
    /// The steps that copy data which no longer changes, while the account is still served. The other cell gets them first.
    func exportAhead(in move: MoveContext) -> [ExportStep]
    /// The steps that read one stage of a paused, idle account.
    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep]
    /// Whether a piece of a kind that carries no service name belongs to this service. Configuration pieces are offered row by row.
    func owns(_ piece: MovePiece) -> Bool
    /// Stores a piece durably. It comes from another cell, so the service must check that it belongs to the moving account.
    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>)
}

/// What a service is still doing for a paused account.
package enum AccountActivity: Comparable {
    case idle
    /// Waiting for attempts, which have their own timeouts.
    case delivering
    /// Waiting for the store.
    case writing
}

extension DurableService {
    package var format: UInt8 { 1 }
    package var keyPrefixes: [String] { [] }
    package var isOptional: Bool { false }
    package func load(completion: @escaping StoreCompletion<[String]>) { completion(.success([])) }
    package func start() {}
    package func drain(_ isDraining: Bool) {}
    package func stop() {}
    package func accountChanged(_ account: AccountID) {}
    package func quiesce(_ account: AccountID) -> () -> AccountActivity { { .idle } }
    package func obstacle(toMoving account: AccountID) -> String? { nil }
    package func minimumFormat(of account: AccountID) -> UInt8 { 0 }
    package func exportAhead(in move: MoveContext) -> [ExportStep] { [] }
    package func owns(_ piece: MovePiece) -> Bool { false }

    package func addRequirements(of account: AccountID, to offer: inout MoveOffer) {
        if inventory(of: account).values.contains(where: { $0 > 0 }) { offer.services[name] = format }
    }
}
