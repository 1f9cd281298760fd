import Encryption
import EventModel
import SansIO
import ServiceKit
import StorePorts

/// What a request says about the key of a resource.
package struct KeyRequest {
    /// Nil keeps the current key, and an empty text removes it.
    let identifier: String?
    /// The identifier that the resource shows now.
    let former: String?
    let scope: KeyScope
    let user: KeyUser

    package init(_ identifier: String?, former: String?, for scope: KeyScope, by user: KeyUser) {
        self.identifier = identifier
        self.former = former
        self.scope = scope
        self.user = user
    }
}

package enum BindingFailure: Error {
    case key(KeyFault)
    case store(StoreError)
}

/// Binding resources to keys.
extension KeyCatalog {
    /// The ARN of the key that a resource has after a request; nil for the account key. An alias is resolved only here.
    package func choose(_ request: KeyRequest, current: String?, account: AccountID, region: String) throws(KeyFault)
        -> String?
    {
        let chosen = try resolve(request, current: current, account: account, region: region)
        guard chosen != current else { return current }
        let (scope, user) = (request.scope, request.user)
        // Stored data follows the resource to its new key, which must not be a way around the former one.
        if let current, let fault = fault(of: current, .receive, for: scope, by: user), !fault.isFinal { throw fault }
        guard let chosen else { return nil }
        // SQS checks senders and receivers instead.
        if case .queue = scope { return chosen }
        if case .logGroup(let group) = scope {
            if let fault = fault(of: chosen, .describe, for: scope, by: user) { throw fault }
            if let fault = fault(of: chosen, .send, forLogGroup: group, of: account, in: region) { throw fault }
            return chosen
        }
        if let fault = fault(of: chosen, .bind, for: scope, by: user) { throw fault }
        if case .bus(let bus) = scope,
            let fault = fault(of: chosen, .send, for: scope, by: .events(for: bus, of: account))
        {
            throw fault
        }
        return chosen
    }

    private func resolve(_ request: KeyRequest, current: String?, account: AccountID, region: String) throws(KeyFault)
        -> String?
    {
        guard let identifier = request.identifier else { return current }
        guard !identifier.isEmpty else { return nil }
        let shown: String = String(identifier.unicodeScalars.prefix(300))
        // An update may repeat what the resource shows, also if that would be refused today.
        let isUnchanged: Bool = identifier == request.former
        let name = ResourceKey(keyIdentifier: identifier, account: account, region: region)
        let address: ResourceKey? = name.flatMap(target)
        guard isStoreEncrypted else {
            if isUnchanged || current != nil && address?.kmsARN == current { return current }
            throw KeyFault(shown, .invalid("cannot be used, because \(Self.unencryptedStore)"))
        }
        if name?.isAliasOfAWS == true { return nil }
        guard let address else {
            if isUnchanged { return current }
            throw KeyFault(shown, .invalid("does not exist. Correct the name, or create the key and its alias first"))
        }
        guard address.account == account, address.region == region else {
            throw KeyFault(shown, .invalid("must belong to the account and the region of the resource"))
        }
        return address.kmsARN
    }

    /// Why an unencrypted store refuses keys, and the way out.
    package static let unencryptedStore: String =
        "the store of this cell is not encrypted, so a key would protect nothing. "
        + "Its operator can set encryption.rootKey, and run `busbar encryption enable`"

    package var isStoreEncrypted: Bool { encryption.status.phase != .off }

    /// Whether a stored resource shows a key that it does not have. Earlier releases accepted identifiers that name none.
    package static func isIneffective(_ identifier: String, isBound: Bool) -> Bool {
        let path: String = identifier.hasPrefix("arn:") ? ARN(identifier)?.resource ?? "" : identifier
        return !isBound && !identifier.isEmpty && !ResourceKey.aliasesOfAWS.contains(path)
    }

    /// Creates or updates a bus, a queue, an archive or a log group together with its binding.
    ///
    /// The binding is written first, so that a resource never shows a key that it does not have. If the change fails, the binding
    /// is restored. One that a crash leaves without a resource is dropped when the name is used again.
    ///
    /// - Parameters:
    ///   - resource: the resource.
    ///   - request: its key.
    ///   - applies: whether the change can succeed. A creation must not bind a resource that exists.
    ///   - failure: converts a failure to bind.
    ///   - change: writes the resource.
    ///   - completion: receives the outcome.
    package func bind<Value, Failure>(
        _ resource: KeyedResource,
        _ request: KeyRequest,
        if applies: @escaping () -> Bool,
        failure: @escaping (BindingFailure) -> Failure,
        change: @escaping (@escaping (Result<Value, Failure>) -> Void) -> Void,
        completion: @escaping (Result<Value, Failure>) -> Void
    ) {
        guard request.identifier?.isEmpty == false || key(of: resource) != nil else { return change(completion) }
        bindings.run(for: resource.account.number) { [self] end in
            let finish = { (result: Result<Value, Failure>) in end { completion(result) } }
            guard !storage.isPaused(resource.account) else {
                return finish(.failure(failure(.store(StoreError(.conflict, "the account is moving")))))
            }
            guard applies() else { return change(finish) }
            prepareBinding(resource) { [self] prepared in
                if case .failure(let error) = prepared { return finish(.failure(failure(.store(error)))) }
                rebind(resource, request, failure: failure, change: change, finish: finish)
            }
        }
    }

    private func rebind<Value, Failure>(
        _ resource: KeyedResource,
        _ request: KeyRequest,
        failure: @escaping (BindingFailure) -> Failure,
        change: @escaping (@escaping (Result<Value, Failure>) -> Void) -> Void,
        finish: @escaping (Result<Value, Failure>) -> Void
    ) {
        let chosen: String?
        let stored = key(of: resource)
        do throws(KeyFault) {
            let current = isInUse(resource) ? stored : nil
            chosen = try choose(request, current: current, account: resource.account, region: resource.region)
        } catch {
            return finish(.failure(failure(.key(error))))
        }
        guard chosen != stored else { return change(finish) }
        ring.bind(resource, to: chosen) { [self] bound in
            if case .failure(let error) = bound { return finish(.failure(failure(.store(error)))) }
            change { [self] result in
                guard case .failure = result else { return finish(result) }
                restore(resource, to: stored) { finish(result) }
            }
        }
    }

    /// Ends the binding of a deleted resource. That of a bus stays while it has waiting deliveries or kept letters.
    package func release(_ resource: KeyedResource, then: @escaping () -> Void) {
        bindings.run(for: resource.account.number) { [self] end in
            guard !isInUse(resource) else { return end(then) }
            if let arn = key(of: resource) { refusals.forget(arn) }
            restore(resource, to: nil) { end(then) }
        }
    }

    private func restore(_ resource: KeyedResource, to key: String?, then: @escaping () -> Void) {
        let finish = { [self] (result: Result<Void, StoreError>) in
            if case .failure(let error) = result {
                let fields = [
                    "account": "\(resource.account)", resource.kind.rawValue: resource.name, "reason": error.reason,
                ]
                warn("the binding of a resource to its key could not be reverted", fields)
            }
            then()
        }
        guard isInUse(resource) else { return ring.release(resource, completion: finish) }
        ring.bind(resource, to: key, completion: finish)
    }
}
