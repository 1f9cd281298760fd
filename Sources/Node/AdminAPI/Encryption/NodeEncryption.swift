import Assembly
import EmbeddedStore
import Encryption
import Logging
import NIOCore
import RootKeys
import Router
import StorePorts

/// `/encryption`: shows the status, enables encryption, and rotates the root key. Belongs to the shard.
package final class NodeEncryption {
    package let keys: StoreKeyCache
    let node: AssembledNode
    var router: EventRouter { node.router }
    /// Completes with the other members of the cell that cannot unwrap a key, each with the reason.
    package var askMembers: (WrappedStoreKey, @escaping ([String]) -> Void) -> Void = { $1([]) }

    private let store: EmbeddedStore
    private let eventLoop: any EventLoop
    private let log: Logger
    private let checks: SharedRun<Void> = SharedRun()
    private var isChanging: Bool = false
    /// All attempts to enable encryption use the same key, because a failed write may have reached the disk.
    private var newKey: StoreKey?

    package init(
        _ keys: StoreKeyCache,
        node: AssembledNode,
        store: EmbeddedStore,
        eventLoop: any EventLoop,
        log: Logger
    ) {
        (self.keys, self.node, self.store, self.eventLoop, self.log) = (keys, node, store, eventLoop, log)
    }

    func serve(_ routes: AdminDispatcher) {
        routes.serve(\.encryption) { [self] in $1.send(view) }
        routes.serve(\.checkRootKey) { [self] _, reply in
            checks.join { [self] in
                reply.send(view)
            } start: { finish in
                eventLoop.makeFutureWithTask { [keys] in await keys.check() }.assumeIsolated().whenComplete { _ in
                    finish(())
                }
            }
        }
        routes.serve(\.encrypt) { [self] in change($0.force == true, $1, enable) }
        routes.serve(\.rotate) { [self] in change($0.force == true, $1, rotate) }
    }

    /// Wraps the store key with the present root key, for a rotation that has given this key to the members.
    package func rewrap(completion: @escaping ((any Error)?) -> Void) {
        guard !isChanging else { return completion(RootKeyFailure(Self.busy)) }
        isChanging = true
        rotate(force: true) { [self] error in
            isChanging = false
            completion(error.map { RootKeyFailure($0) })
        }
    }

    private static let busy: String = "another change of the root key is in progress"

    private typealias Completion = (_ error: String?) -> Void

    private func change(
        _ force: Bool,
        _ reply: AdminReply<EncryptionView>,
        _ operation: (Bool, @escaping Completion) -> Void
    ) {
        guard !isChanging else { return reply.refuse(Self.busy, status: 409) }
        isChanging = true
        operation(force) { [self] error in
            isChanging = false
            if let error { return reply.refuse(error, status: 409) }
            reply.send(view)
        }
    }

    private func enable(force: Bool, completion: @escaping Completion) {
        guard keys.status.wrapped == nil else { return completion(nil) }
        let key: StoreKey
        do { key = try newKey ?? .generate() } catch { return completion("\(error)") }
        newKey = key
        wrap(key, force: force, completion) { [router] row, stored in
            router.encryption.unlock(storeKey: key.bytes)
            router.encryption.enable(with: [row], completion: stored)
        }
    }

    private func rotate(force: Bool, completion: @escaping Completion) {
        guard let key = keys.status.key else {
            return completion("the store is not encrypted: run `busbar encryption enable`")
        }
        wrap(key, force: force, completion) { [router, store] row, stored in
            store.configure([row]) { result in
                // Files keep the replaced row, which the former root key opens.
                if case .success = result { router.encryption.purgeFiles() }
                stored(result)
            }
        }
    }

    /// Wraps a key with the current root key, has the other members verify the result, and writes it.
    private func wrap(
        _ key: StoreKey,
        force: Bool,
        _ completion: @escaping Completion,
        write: @escaping (ConfigurationChange, @escaping StoreCompletion<Void>) -> Void
    ) {
        eventLoop.makeFutureWithTask { [keys] in try await keys.wrap(key) }.assumeIsolated().whenComplete {
            [self] result in
            let wrapped: WrappedStoreKey
            do { wrapped = try result.get() } catch { return completion("nothing was changed: \(error)") }
            let ask: (WrappedStoreKey, @escaping ([String]) -> Void) -> Void = force ? { $1([]) } : askMembers
            ask(wrapped) { [self] problems in
                guard problems.isEmpty else {
                    return completion(
                        "nothing was changed, because not all members can use the root key. \(problems.joined(separator: ". "))"
                    )
                }
                write(ConfigurationChange(key: WrappedStoreKey.row, value: wrapped.encoded)) { [self] result in
                    if case .failure(let error) = result {
                        return completion("the key cannot be stored: \(error.message)")
                    }
                    keys.follow(wrapped, key: key)
                    log.notice("the store has a new root key", metadata: ["rootKey": "\(wrapped.rootKey)"])
                    completion(nil)
                }
            }
        }
    }
}
