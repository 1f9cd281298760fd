import Foundation
import Logging
import NodeSettings
import Synchronization

/// Keeps the store key in memory in every role, and makes all calls to the holder of the root key, one at a time.
///
/// Once it has the key, the node does not depend on the holder. It still unwraps every minute, to warn before a restart fails.
package final class StoreKeyCache: Sendable {
    package struct Status: Sendable {
        /// What the store has; nil if it is not encrypted, or not read yet.
        package var wrapped: WrappedStoreKey?
        /// Why the last check has failed.
        package var failure: RootKeyFailure?
        /// Whether it needed one of the previous root keys.
        package var usesPreviousKey: Bool = false
        package var calls: UInt64 = 0
        fileprivate var cached: StoreKey?
        /// Where the last successful check has found the root key, if that is the current one and in a file.
        fileprivate var keyFile: String?
        fileprivate var nextCheck: ContinuousClock.Instant = .now

        /// The key of the store, if it is in memory.
        package var key: StoreKey? { cached?.id == wrapped?.keyID ? cached : nil }

        /// The root key of the store, for operators. ``wrapped`` names the place that it had at the last rotation.
        package var rootKey: String? { keyFile ?? wrapped?.rootKey }
    }

    private struct Check {
        let key: StoreKey
        let isPrevious: Bool
        let keyFile: String?
        let fileError: RootKeyFailure?
    }

    private let state: Mutex<Status>
    private let ring: Mutex<RootKeyRing>
    private let queue: DispatchQueue = DispatchQueue(label: "busbar-root-key")
    private let file: String?
    private let proxy: ProxySettings
    private let dataDirectory: String
    private let log: Logger

    private static let checkInterval: Duration = .seconds(60)
    package static let retryInterval: Duration = .seconds(2)

    /// `file` is the configuration file. `inherited` is the key that the former image of this process had.
    package init(_ configuration: NodeConfiguration, file: String?, inherited: StoreKey? = nil, log: Logger) {
        dataDirectory = configuration.dataDirectory
        state = Mutex(Status(cached: inherited))
        ring = Mutex(RootKeyRing(configuration.encryption, proxy: configuration.proxy, dataDirectory: dataDirectory))
        // A pipe can be read only once.
        self.file = file.flatMap { TextFile.isRegular($0) ? $0 : nil }
        (proxy, self.log) = (configuration.proxy, log)
    }

    package var status: Status { state.withLock { $0 } }

    /// Records what the store has now. Unless the caller has just wrapped `key`, a check is due.
    package func follow(_ wrapped: WrappedStoreKey?, key: StoreKey? = nil) {
        state.withLock { status in
            guard status.wrapped != wrapped else { return }
            status = Status(wrapped: wrapped, calls: status.calls, cached: key ?? status.cached)
            if key != nil { status.nextCheck += Self.checkInterval }
        }
    }

    /// Makes a check due, because the node has other root keys now.
    package func checkSoon() { state.withLock { $0.nextCheck = .now } }

    /// Checks when it is due, until the task is cancelled.
    package func monitor() async {
        while (try? await Task.sleep(for: .milliseconds(200))) != nil {
            if status.nextCheck <= .now { await check() }
        }
    }

    /// Unwraps the store key as a restart would, and updates the status.
    package func check() async {
        guard let wrapped = status.wrapped else { return }
        let result: Result<Check, RootKeyFailure> = await call { ring, fileError throws(RootKeyFailure) in
            // With errors in the file, the last good settings still get the key, but a restart would fail.
            let found = try ring.unwrap(wrapped)
            let keyFile: String? = found.isPrevious ? nil : try ring.nameOfKeyFile()
            return Check(key: found.key, isPrevious: found.isPrevious, keyFile: keyFile, fileError: fileError)
        }
        let (before, after) = state.withLock { status -> (RootKeyFailure?, RootKeyFailure?) in
            guard status.wrapped == wrapped else { return (nil, nil) }
            let before = status.failure
            switch result {
            case .success(let value):
                status.cached = value.key
                status.usesPreviousKey = value.isPrevious
                status.keyFile = value.keyFile
                status.failure = value.fileError
            case .failure(let failure): status.failure = failure
            }
            status.nextCheck = .now + (status.key == nil ? Self.retryInterval : Self.checkInterval)
            return (before, status.failure)
        }
        guard before?.isTemporary != after?.isTemporary else { return }
        guard let after else { return log.notice("the root key can be used again") }
        log.error("the root key cannot be used", metadata: ["reason": "\(after)"])
    }

    /// The key of the store, from memory if possible; nil if the store is not encrypted.
    package func key() async throws(RootKeyFailure) -> StoreKey? {
        if status.key == nil { await check() }
        let status = status
        if status.key == nil, let failure = status.failure { throw failure }
        return status.key
    }

    /// Wraps a key with the current root key. The caller stores the result.
    package func wrap(_ key: StoreKey) async throws(RootKeyFailure) -> WrappedStoreKey {
        try await call { ring, fileError throws(RootKeyFailure) in
            if let fileError { throw fileError }
            return try ring.wrap(key)
        }.get()
    }

    /// Checks that this node could unwrap what the leader is about to store.
    package func verify(_ candidate: WrappedStoreKey) async throws(RootKeyFailure) {
        try await call { ring, fileError throws(RootKeyFailure) in
            if let fileError { throw fileError }
            _ = try ring.unwrap(candidate)
        }.get()
    }

    /// Uses the root keys that the file names now, because those are what a restart would use. If it has errors, the last good
    /// settings remain, and `body` gets the error.
    private func call<Value: Sendable>(
        _ body: @escaping @Sendable (RootKeyRing, RootKeyFailure?) throws(RootKeyFailure) -> Value
    ) async -> Result<Value, RootKeyFailure> {
        await withCheckedContinuation { continuation in
            queue.async { [self] in
                let fileError = reload()
                state.withLock { $0.calls += 1 }
                continuation.resume(
                    returning: ring.withLock { ring in Result { () throws(RootKeyFailure) in try body(ring, fileError) }
                    }
                )
            }
        }
    }

    private func reload() -> RootKeyFailure? {
        guard let file else { return nil }
        let settings: EncryptionSettings?
        do {
            settings = try EncryptionSettings.load(from: file)
        } catch let error as ConfigurationFile.Invalid {
            // On one line, because commands escape the line breaks in a node's response.
            return RootKeyFailure("\(file): \(error.problems.joined(separator: "; "))")
        } catch {
            return RootKeyFailure("\(error)")
        }
        ring.withLock {
            if $0.settings != settings { $0 = RootKeyRing(settings, proxy: proxy, dataDirectory: dataDirectory) }
        }
        return nil
    }
}
