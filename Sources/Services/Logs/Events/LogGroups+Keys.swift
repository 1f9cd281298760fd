import Encryption
import EventModel
import KeyManagement
import Router
import ServiceKit
import StorePorts

/// The keys of log groups (spec: logs §8). A binding names the ID of its group, so a later group of the same name inherits nothing.
extension LogGroups {
    func connectKeys() {
        context.keys.serviceARN = { [weak self] in LogStorage.row(of: $0).flatMap { self?.owners[$0]?.logsARN } }
    }

    /// The groups of an account whose owner has asked for a key.
    package func groupsWithKeys(of account: AccountID, where test: (_ identifier: String, _ isBound: Bool) -> Bool)
        -> [String]
    {
        table.keys(of: account).filter { key in
            table[key]?.keyIdentifier.map { test($0, boundKey(of: key) != nil) } ?? false
        }.map(\.logsARN)
    }

    /// Stores a ``newGroup()``, and binds it to the key that it names.
    package func create(_ group: LogGroup, at key: ResourceKey, by user: KeyUser, completion: @escaping Completion) {
        context.keys.bind(
            Self.keyed(group, at: key),
            KeyRequest(group.keyIdentifier, former: nil, for: .logGroup(key.logsARN), by: user),
            if: { [table] in table[key] == nil },
            failure: Self.fault,
            change: { [self] in insert(group, at: key, completion: $0) },
            completion: completion
        )
    }

    /// Gives a group another key, or with nil its account's key.
    package func setKey(
        of key: ResourceKey,
        to identifier: String?,
        by user: KeyUser,
        completion: @escaping Completion
    ) {
        guard let group = table[key] else { return completion(.failure(.resource(.notFound(key)))) }
        let store: (@escaping Completion) -> Void = { [table] finish in
            table.put(key) { current throws(LogFault) in
                guard var changed = current, changed.id == group.id else { throw .resource(.notFound(key)) }
                changed.keyIdentifier = identifier
                return changed
            } completion: { result in
                finish(result.map { _ in })
            }
        }
        context.keys.bind(
            Self.keyed(group, at: key),
            KeyRequest(identifier ?? "", former: group.keyIdentifier, for: .logGroup(key.logsARN), by: user),
            if: { [table] in table[key]?.id == group.id },
            failure: Self.fault,
            change: store,
            completion: completion
        )
    }

    /// Refuses a reader unless both it and the service can decrypt with the group's key.
    package func requireKey(toRead key: ResourceKey, by user: KeyUser) throws(LogFault) {
        guard let arn = boundKey(of: key) else { return }
        if let fault = serviceFault(of: arn, .receive, for: key) { throw .key(fault) }
        if let fault = context.keys.fault(of: arn, .receive, for: .logGroup(key.logsARN), by: user) {
            throw .key(fault)
        }
    }

    /// Why the key of a group keeps events out. As for a bus, writers need no permission of their own for it.
    func writingFault(of key: ResourceKey) -> KeyFault? {
        guard let arn = boundKey(of: key), let fault = serviceFault(of: arn, .send, for: key) else { return nil }
        context.keys.note(fault, holding: key.logsARN)
        return fault
    }

    /// The key that deliveries to a group need; nil if it has none.
    func neededKey(of key: ResourceKey) -> NeededKey? {
        boundKey(of: key).map { NeededKey($0, fault: serviceFault(of: $0, .send, for: key)) }
    }

    private func boundKey(of key: ResourceKey) -> String? {
        table[key].flatMap { context.keys.key(of: Self.keyed($0, at: key)) }
    }

    private func serviceFault(of arn: String, _ access: KeyAccess, for key: ResourceKey) -> KeyFault? {
        context.keys.fault(of: arn, access, forLogGroup: key.logsARN, of: key.account, in: key.region)
    }

    private static func keyed(_ group: LogGroup, at key: ResourceKey) -> KeyedResource {
        LogStorage.keyed(storageKey(group, at: key))
    }

    private static func fault(_ failure: BindingFailure) -> LogFault {
        switch failure {
        case .store(let error): .resource(.store(error))
        case .key(let fault): if case .denied = fault.reason { .key(fault) } else { .invalid(fault.detail) }
        }
    }
}
