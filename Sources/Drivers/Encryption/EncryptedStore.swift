import SansIO
import StorePorts

/// Encrypts everything that drivers and services give to the store (decision note 0046).
///
/// They get no other store, so a new feature cannot forget encryption. The journal, the tables, the log of a cell, checkpoints and
/// backups only copy what it wrote. Until encryption is enabled, it passes values through.
package final class EncryptedStore {
    /// Finds the resource that owns a queue, a target or an archive; nil for data of the node.
    package var resource: (StorePlace) -> KeyedResource? = { _ in nil }
    /// For a queue whose messages can belong to other resources, finds the resource of each; nil for other queues.
    package var messageOwners: (_ queue: UInt64) -> ((QueueMessage) -> KeyedResource?)? = { _ in nil }
    package internal(set) var status: EncryptionStatus = EncryptionStatus()

    let base: any StorePort
    let clock: any ClockPort
    package let cipher: any CipherPort
    /// Compresses large payloads before they are encrypted.
    private let compressor: (any CompressionPort)?
    /// Whether all rows reuse the ciphertext of their event, which saves replication in a cell. Short-lived messages always do.
    let sharesCiphertext: Bool
    /// Receives the key of the history when encryption begins.
    let onHistoryKey: (BlockCipher) -> Void
    let onCorruption: (StoreError) -> Void
    weak var ring: KeyRing?
    private(set) var values: ValueCipher?
    /// The data key for new values of each place.
    var currentKeys: [StorePlace: DataKeyID] = [:]
    var recent: RecentAppends = RecentAppends()
    var bodies: RecentBodies = RecentBodies()
    /// How many more appends ``recent`` takes for short-lived messages. Each such send renews it.
    var appendsToShare: Int = 0
    /// Operations that began without a key and have not completed. The conversion waits for them.
    var plaintextOperations: Int = 0
    /// Whether the store was empty and unlocked at the start, and has taken no payload since.
    var isNew: Bool = false
    var pendingPurge: PurgeRequest?
    private let changes: SerialChanges = SerialChanges()

    /// Its value is encrypted, so it also proves that the store key is the right one.
    package static let stateKey: String = "encryption/state"
    /// The catalog writes this row at its first start.
    private static let firstRow: String = "meta/epoch"

    package init(
        _ base: any StorePort,
        clock: any ClockPort,
        cipher: any CipherPort,
        compressor: (any CompressionPort)?,
        sharesCiphertext: Bool,
        onHistoryKey: @escaping (BlockCipher) -> Void,
        onCorruption: @escaping (StoreError) -> Void
    ) {
        (self.base, self.clock, self.cipher, self.compressor) = (base, clock, cipher, compressor)
        (self.sharesCiphertext, self.onHistoryKey, self.onCorruption) = (sharesCiphertext, onHistoryKey, onCorruption)
    }

    var isEnabled: Bool { status.phase != .off }
    var acceptsPlaintext: Bool { status.phase == .off || status.phase == .converting }

    /// Sets the key from which all account keys are derived. It cannot change once encryption is enabled.
    package func unlock(storeKey: [UInt8]) {
        guard !isEnabled else { return }
        values = ValueCipher(cipher, storeKey: storeKey, compressor: compressor)
        values?.storedKey = { [weak self] id throws(CipherFailure) in
            guard let ring = self?.ring else { throw .noKey }
            return try ring.material(of: id)
        }
    }

    /// Reads whether the store is encrypted. Call it after recovery and before any other operation.
    package func load(completion: @escaping StoreCompletion<Void>) {
        base.configuration(keys: [Self.stateKey, PurgeRequest.key, Self.firstRow]) { [self] result in
            completion(
                result.tryMap { rows throws(StoreError) in
                    isNew = values != nil && rows.allSatisfy { $0 == nil }
                    guard let row = rows[0] else { return }
                    guard let values else {
                        throw StoreError(.failed, "the store is encrypted, and the node has no root key")
                    }
                    guard let state = try? values.decrypt(row.value, at: .configuration(row.key)).bytes,
                        let phase = EncryptionStatus.Phase(rawValue: String(decoding: state, as: UTF8.self))
                    else { throw StoreError(.failed, "the store is encrypted with another store key") }
                    pendingPurge = rows[1].flatMap { PurgeRequest($0.value) }
                    onHistoryKey(try historyKey())
                    status.phase = pendingPurge?.includesPayloads == true ? .purging : phase
                }
            )
        }
    }

    /// Continues an interrupted conversion or purge. Call it when all services have loaded.
    package func resume() {
        if status.phase == .converting { StoreConversion(self).start() }
        if pendingPurge != nil { watchPurge() }
    }

    /// Encrypts all later writes, and converts existing data in the background. `rows` are written in the same transaction.
    ///
    /// A new store has only a few rows, so its conversion ends before the completion runs.
    package func enable(with rows: [ConfigurationChange] = [], completion: @escaping StoreCompletion<Void>) {
        changes.run { [self] end in
            let finish = { (result: Result<Void, StoreError>) in end { completion(result) } }
            guard !isEnabled else {
                return rows.isEmpty ? finish(.success(())) : base.configure(rows, completion: finish)
            }
            let key: BlockCipher
            do throws(StoreError) { key = try historyKey() } catch { return finish(.failure(error)) }
            save(.converting, with: rows) { [self] result in
                guard case .success = result else { return finish(result) }
                status.phase = .converting
                onHistoryKey(key)
                guard !isNew else { return StoreConversion(self, completion: finish).start() }
                StoreConversion(self).start()
                finish(result)
            }
        }
    }

    /// Refuses a row that bypasses this store and would count as corrupt at the next start.
    package func refusal(ofDirect change: ConfigurationChange) -> StoreError? {
        guard isEnabled, change.value?.withUnsafeBytes(StoredPayload.isEncrypted) == false,
            !PlaintextRows.contains(change.key)
        else { return nil }
        return StoreError(.failed, "the row \(change.key) must be encrypted")
    }

    func save(
        _ phase: EncryptionStatus.Phase,
        with rows: [ConfigurationChange],
        completion: @escaping StoreCompletion<Void>
    ) {
        attempt(completion) { () throws(StoreError) in
            let value = try encrypt(Array(phase.rawValue.utf8), at: .configuration(Self.stateKey))
            let state = ConfigurationChange(key: Self.stateKey, value: value)
            base.configure(rows + [state], completion: completion)
        }
    }

    /// Runs `work`, and reports its error on a later turn, as the port requires.
    func attempt<Value>(_ completion: @escaping StoreCompletion<Value>, _ work: () throws(StoreError) -> Void) {
        do throws(StoreError) { try work() } catch {
            // Like a result of the store, it waits for no turn. Otherwise the result of a later read could overtake it.
            let report: StoreCompletion<Value> = clock.turns.continuing(completion)
            _ = clock.schedule(after: .zero, for: .node) { report(.failure(error)) }
        }
    }

    private func historyKey() throws(StoreError) -> BlockCipher {
        guard let values, let key = try? values.dataKey(.history) else {
            throw StoreError(.failed, "the node has no store key")
        }
        return BlockCipher(values.cipher, keys: [DataKeyID.history.number: key], current: DataKeyID.history.number)
    }
}

extension Result where Failure == StoreError {
    func tryMap<Value>(_ transform: (Success) throws(StoreError) -> Value) -> Result<Value, StoreError> {
        do throws(StoreError) { return .success(try transform(try get())) } catch { return .failure(error) }
    }
}
