import SansIO
import StorePorts
import Synchronization

/// What a ``BackupKeyring`` lets the threads of the uploader know.
package final class SharedBackupKeys: Sendable {
    struct Content: Equatable, Sendable {
        /// Nil while the store may have a generation that is not known here. Nothing may be sealed then.
        var keys: BackupKeys?
        var escrow: [UInt8]?
    }

    let content: Mutex<Content>

    /// With fixed keys; nil if a keyring is yet to load them.
    package init(_ keys: BackupKeys?) { content = Mutex(Content(keys: keys, escrow: nil)) }

    /// Whether it is certain that no kit has been replaced until now.
    package var isFirstGeneration: Bool { content.withLock { $0.keys?.generation == 0 } }
}

/// The only writer of ``BackupKeys/row``. It belongs to the shard of a serving store.
///
/// The change that writes a generation's secret must not be uploaded under the generation before it. So uploads wait from before that
/// write until its outcome is known.
package final class BackupKeyring {
    private struct Edit {
        let apply: (inout BackupKeys) -> StoreError?
        let completion: StoreCompletion<Void>
    }

    package private(set) var keys: BackupKeys = BackupKeys()
    package let shared: SharedBackupKeys = SharedBackupKeys(nil)

    private let store: any StorePort
    private let cipher: any CipherPort
    /// The first one is running.
    private var edits: [Edit] = []

    package init(store: any StorePort, cipher: any CipherPort) {
        self.store = store
        self.cipher = cipher
    }

    /// Reads the row. Nothing is uploaded before.
    package func load(completion: @escaping StoreCompletion<Void>) { edit(completion) { _ in nil } }

    /// Lets one more kit read the backup, also its past.
    package func add(recipient: [UInt8], completion: @escaping StoreCompletion<Void>) {
        edit(completion) { keys in
            guard recipient.count == RecipientKey.byteCount else { return Self.invalidRecipient }
            guard !keys.recipients.contains(recipient) else { return nil }
            guard keys.recipients.count < BackupKeys.maximumRecipients else {
                return StoreError(.tooLarge, "the backup has \(keys.recipients.count) kits: run `busbar kit replace`")
            }
            keys.recipients.append(recipient)
            return nil
        }
    }

    /// Begins a generation that only this kit can read, unless it has one already. No root key opens it before ``admitRootKey(completion:)``.
    package func replace(recipientsBy recipient: [UInt8], now: Timestamp, completion: @escaping StoreCompletion<Void>) {
        edit(completion) { [cipher] keys in
            guard recipient.count == RecipientKey.byteCount else { return Self.invalidRecipient }
            // Only a replacement puts a kit first once there is a generation.
            guard keys.generation == 0 || keys.recipients.first != recipient else { return nil }
            guard let secret: [UInt8] = cipher.randomBytes(BackupGeneration.secretBytes), keys.generation < .max else {
                return StoreError(.failed, "no new backup key can be made")
            }
            let number: UInt64 = max(keys.generation + 1, UInt64(clamping: now.milliseconds))
            keys.generations.append(BackupGeneration(number: number, secret: secret))
            keys.recipients = [recipient]
            keys.isOpenToRootKey = false
            return nil
        }
    }

    /// Lets a root key in a file open the backup again. Call it once that is a key which no replaced kit has.
    package func admitRootKey(completion: @escaping StoreCompletion<Void>) {
        edit(completion) { keys in
            keys.isOpenToRootKey = true
            return nil
        }
    }

    /// Gives the uploader what a kit needs before it can open a store.
    package func setEscrow(_ sealed: [UInt8]) { shared.content.withLock { $0.escrow = sealed } }

    private static var invalidRecipient: StoreError { StoreError(.failed, "the public key of the kit is malformed") }

    private func edit(
        _ completion: @escaping StoreCompletion<Void>,
        _ apply: @escaping (inout BackupKeys) -> StoreError?
    ) {
        edits.append(Edit(apply: apply, completion: completion))
        if edits.count == 1 { runFirst() }
    }

    private func runFirst() {
        guard let first: Edit = edits.first else { return }
        read { [self] result in
            if case .failure = result { return finish(result) }
            var edited: BackupKeys = keys
            if let refusal: StoreError = first.apply(&edited) { return finish(.failure(refusal)) }
            guard edited != keys else { return finish(.success(())) }
            write(edited)
        }
    }

    private func write(_ edited: BackupKeys) {
        if edited.generation != keys.generation { shared.content.withLock { $0.keys = nil } }
        store.configure([edited.change]) { [self] written in
            // A write that has failed may have had its effect.
            read { [self] reading in finish(written.flatMap { reading }) }
        }
    }

    private func read(completion: @escaping StoreCompletion<Void>) {
        store.configuration(keys: [BackupKeys.row]) { [self] result in
            switch result {
            case .failure(let error): completion(.failure(error))
            case .success(let rows):
                let row: ConfigurationEntry? = rows.first ?? nil
                guard let found: BackupKeys = row == nil ? BackupKeys() : BackupKeys(row: row?.value ?? []) else {
                    return completion(.failure(StoreError(.corrupt, "the row \(BackupKeys.row) cannot be read")))
                }
                keys = found
                shared.content.withLock { $0.keys = found }
                completion(.success(()))
            }
        }
    }

    private func finish(_ result: Result<Void, StoreError>) {
        let done: Edit = edits.removeFirst()
        // An edit that the completion adds to an empty queue starts by itself.
        let hasMore: Bool = !edits.isEmpty
        done.completion(result)
        if hasMore { runFirst() }
    }
}
