import Encryption
import EventModel
import PeerProtocol
import SansIO
import ServiceKit
import StorePorts

/// Rotates and deletes keys when their time comes, and keeps them from moving to an unencrypted cell.
final class KeyLifecycle: DurableService {
    private static let interval: Duration = .seconds(60)
    /// The wall clock can be wrong at a start. This is the operator's time to correct it before a loaded key is deleted.
    private static let minimumRunningTime: Duration = .seconds(12 * 3_600)

    /// An empty piece, which only an encrypted cell adopts.
    static let guardPiece: MovePiece = .service(name: serviceName, format: serviceFormat, [])
    private static let serviceName: String = "kms-lifecycle"
    private static let serviceFormat: UInt8 = 1

    let name: String = KeyLifecycle.serviceName
    let format: UInt8 = KeyLifecycle.serviceFormat
    private let catalog: KeyCatalog
    private var storage: ResourceStorage { catalog.storage }
    private var clock: any ClockPort { storage.clock }
    /// When each key is due, by the steady clock. A wall clock that jumps ahead must not erase data early.
    private var due: [ResourceKey: Timestamp] = [:]
    /// The keys whose postponed deletion has been logged.
    private var announced: Set<ResourceKey> = []
    private var isRunning: Bool = false
    private var isArmed: Bool = false

    init(_ catalog: KeyCatalog) {
        self.catalog = catalog
        catalog.keys.onReplace = { [weak self] address, old, new in
            guard let self, old?.due != new?.due else { return }
            let minimum: Duration = old == nil && new?.state.deletionDate != nil ? Self.minimumRunningTime : .zero
            due[address] = new?.due.map { self.clock.now + max($0 - self.clock.wall, minimum) }
            announced.remove(address)
            arm(after: Self.interval)
        }
    }

    func start() {
        isRunning = true
        arm(after: .zero)
    }

    func stop() { isRunning = false }

    private func arm(after delay: Duration) {
        guard isRunning, !isArmed, !due.isEmpty else { return }
        isArmed = true
        _ = clock.schedule(after: delay, for: .node) { [weak self] in self?.sweep() }
    }

    private func sweep() {
        guard isRunning else { return }
        let now = clock.now
        announcePostponedDeletions()
        let addresses = due.filter { $0.value <= now }.keys.sorted { $0.text < $1.text }
        addresses[...].forEachInTurn { [self] address, next in
            advance(address) { [self] result in
                if case .failure(let error) = result {
                    catalog.warn(
                        "a key could not be rotated or deleted yet",
                        ["key": address.kmsARN, "reason": "\(error)"]
                    )
                }
                clock.yield(for: .node) { next(.success(())) }
            }
        } completion: { [self] (_: Result<Void, StoreError>) in
            isArmed = false
            arm(after: Self.interval)
        }
    }

    private func announcePostponedDeletions() {
        let (now, wall) = (clock.now, clock.wall)
        let postponed = due.filter { address, time in
            time > now + Self.interval && catalog[address]?.state.deletionDate.map { $0 <= wall } == true
        }
        for (address, time) in postponed.sorted(by: { $0.key.text < $1.key.text }) {
            guard announced.insert(address).inserted else { continue }
            catalog.warn(
                "the deletion date of a key has passed: check the clock before its data is erased",
                ["key": address.kmsARN, "secondsLeft": "\((time - now).components.seconds)"]
            )
        }
    }

    private func advance(_ address: ResourceKey, completion: @escaping (Result<Void, ResourceError>) -> Void) {
        storage.changes.run(for: address.account.number) { [self] end in
            let finish = { (result: Result<Void, ResourceError>) in end { completion(result) } }
            guard isRunning, var key = catalog[address], let date = key.due, date <= clock.wall,
                !storage.isPaused(address.account), !storage.isSuspended(address.account)
            else { return finish(.success(())) }
            do throws(ResourceError) {
                guard key.state == .enabled else { return try delete(address, completion: finish) }
                key.rotation?.since = clock.wall
                let write = try catalog.keys.prepare(catalog.addingMaterial(to: key), at: address)
                storage.commit([write], of: address.account, completion: finish)
            } catch {
                finish(.failure(error))
            }
        }
    }

    /// Erases the data keys first: after a crash, the key's row makes the next start repeat that.
    private func delete(_ address: ResourceKey, completion: @escaping (Result<Void, ResourceError>) -> Void)
        throws(ResourceError)
    {
        var writes = [try catalog.keys.prepare(nil, at: address)]
        for name in catalog.aliasNames(of: address) {
            let alias = catalog.aliases.key(name, of: address.account, region: address.region)
            writes.append(try catalog.aliases.prepare(nil, at: alias))
        }
        catalog.ring.erase(key: address.kmsARN) { [self] result in
            if case .failure(let error) = result { return completion(.failure(.store(error))) }
            catalog.warn("the waiting period of a key has ended, and its data is erased", ["key": address.kmsARN])
            if let purge = catalog.encryption.preparePurge() {
                writes.append(PreparedWrite(change: purge.change, apply: purge.start))
            }
            storage.commit(writes, of: address.account, completion: completion)
        }
    }

    func inventory(of account: AccountID) -> [String: Int] { [:] }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) { completion(.success(())) }

    func quiesce(_ account: AccountID) -> () -> AccountActivity {
        var activity = AccountActivity.writing
        catalog.bindings.run(for: account.number) { end in end { activity = .idle } }
        return { activity }
    }

    /// Sends the guard ahead of the key material.
    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .prerequisites, catalog.encryption.status.phase != .off,
            !catalog.keys.keys(of: move.account).isEmpty
        else { return [] }
        return [.piece(Self.guardPiece)]
    }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        guard catalog.encryption.status.phase == .off else { return completion(.success(())) }
        let text = "the account has KMS keys, and the new cell is not encrypted: run `busbar encryption enable` there"
        completion(.failure(MoveFault(text)))
    }
}

extension KeyCatalog {
    /// The steps that must precede the data of a resource which is copied while its account is served; nil if it cannot be copied yet.
    package func steps(aheadOf resource: KeyedResource) -> [ExportStep]? {
        guard key(of: resource) != nil else { return [] }
        return ring.piece(aheadOf: resource).map { [.piece(KeyLifecycle.guardPiece), .piece($0)] }
    }
}
