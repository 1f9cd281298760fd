import EmbeddedStore
import Encryption
import EventModel
import Logging
import NIOCore
import RootKeys
import Router
import SansIO
import StorePorts

/// `/encryption`: shows the status, enables encryption, and rotates the root key. Belongs to the shard.
final class NodeEncryption {
    let keys: StoreKeyCache
    let router: EventRouter
    /// Completes with the other members of the cell that cannot unwrap a key, each with the reason.
    var askMembers: (WrappedStoreKey, @escaping ([String]) -> Void) -> Void = { $1([]) }

    private let store: EmbeddedStore
    private let eventLoop: any EventLoop
    private let log: Logger
    private let checks: SharedRun<Void> = SharedRun()
    private var isChanging: Bool = false
    /// All attempts to enable encryption use the same key, because a failed write may have reached the disk.
    private var newKey: StoreKey?

    init(_ keys: StoreKeyCache, router: EventRouter, store: EmbeddedStore, eventLoop: any EventLoop, log: Logger) {
        (self.keys, self.router, self.store, self.eventLoop, self.log) = (keys, router, store, eventLoop, log)
    }

    /// Returns false for other routes.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        switch AdminRoutes.route(of: request) {
        case "GET /encryption": reply.send(AdminResponse.json(view))
        case "GET /encryption/check":
            checks.join { [self] in
                reply.send(AdminResponse.json(view))
            } start: { finish in
                eventLoop.makeFutureWithTask { [keys] in await keys.check() }.assumeIsolated().whenComplete { _ in
                    finish(())
                }
            }
        case "POST /encryption/enable": change(request, reply, enable)
        case "POST /encryption/rotate": change(request, reply, rotate)
        default: return false
        }
        return true
    }

    private typealias Completion = (_ error: String?) -> Void

    private func change(
        _ request: HTTPRequest,
        _ reply: any HTTPReply,
        _ operation: (Bool, @escaping Completion) -> Void
    ) {
        guard let body = request.jsonBody, body.members.allSatisfy({ $0.key == "force" && $0.value.bool != nil }) else {
            return MaintenanceEndpoints.refuse(
                #"the body must be {} or {"force": true}, sent as application/json"#,
                reply
            )
        }
        guard !isChanging else {
            return MaintenanceEndpoints.refuse("another change of the root key is in progress", status: 409, reply)
        }
        isChanging = true
        operation(body["force"]?.bool == true) { [self] error in
            isChanging = false
            if let error { return MaintenanceEndpoints.refuse(error, status: 409, reply) }
            reply.send(AdminResponse.json(view))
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
            askMembers(wrapped) { [self] problems in
                guard force || problems.isEmpty else {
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
