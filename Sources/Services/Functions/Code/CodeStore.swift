import Accounting
import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// The zips of functions, which stay on disk in parts. A zip is deleted once no version names it and no upload holds it.
package final class CodeStore {
    private static let zipsPerRegion: Int = 10_000
    private static let retryInterval: Duration = .seconds(30)

    package let inspector: CodeInspector
    let manifests: ResourceTable<CodeManifest>
    let context: RouterContext
    var isStopped: Bool = false
    /// The zips that are being uploaded or deleted.
    private var held: Set<ResourceKey> = []

    init(_ context: RouterContext, inspector: CodeInspector) {
        (self.context, self.inspector) = (context, inspector)
        manifests = ResourceTable(context.resourceStorage, quota: Self.zipsPerRegion)
        manifests.onReplace = { [ledger = context.ledger] key, old, new in
            ledger[key.account].store((new?.size ?? 0) - (old?.size ?? 0))
        }
    }

    /// Stores a zip durably, and keeps it at least until `use` has completed.
    package func store<Value>(
        _ zip: CodeInspector.Zip,
        for function: FunctionAddress,
        use: @escaping (FunctionCode, @escaping (Result<Value, DeploymentFault>) -> Void) -> Void,
        completion: @escaping (Result<Value, DeploymentFault>) -> Void
    ) {
        let code = FunctionCode(id: EventID.make(using: &context.generator), sha256: zip.sha256, size: zip.bytes.count)
        let key = key(code.id, of: function)
        held.insert(key)
        let finish = { [self] (result: Result<Value, DeploymentFault>) in
            held.remove(key)
            collect(function)
            completion(result)
        }
        manifests.put(key) { [context] _ throws(DeploymentFault) in
            if let excess = context.ledger[key.account].excess(storing: code.size) {
                throw .storageExceeded(excess.description)
            }
            return CodeManifest(size: code.size)
        } completion: { [self] (result: Result<CodeManifest, DeploymentFault>) in
            if case .failure(let fault) = result { return finish(.failure(fault)) }
            write(zip.bytes, at: key) { result in
                if case .failure(let error) = result { return finish(.failure(DeploymentFault(error))) }
                use(code, finish)
            }
        }
    }

    /// Reads one part of a zip; nil if there is no such part.
    package func read(
        part index: Int,
        of id: String,
        function: FunctionAddress,
        completion: @escaping StoreCompletion<[UInt8]?>
    ) {
        context.store.configuration(keys: [CodeManifest.key(ofPart: index, of: key(id, of: function))]) { result in
            completion(result.map { $0.first??.value })
        }
    }

    /// Deletes the unused zips of a function.
    func collect(_ function: FunctionAddress) {
        let names = manifests.names(of: function.account, region: function.region)
        let prefix = "\(function.name)/".utf8
        let own = names[names.orderedIndex { $0.utf8.lexicographicallyPrecedes(prefix) }...]
            .prefix { $0.utf8.starts(with: prefix) }
        let state = context.catalog.state
        // During a move the versions may not have arrived yet, and a record that cannot be decoded may name a zip.
        guard !own.isEmpty, !isStopped, state.accounts.contains(function.account),
            !state.paused.contains(function.account),
            context.catalog.undecodableRecord(of: function.account) == nil
        else { return }
        var used = Set(state.versions(of: function).values.map(\.code.id))
        if let latest = state.functions[function]?.deployment?.latest { used.insert(latest.code.id) }
        for name in own where !used.contains(String(name.dropFirst(prefix.count))) {
            delete(manifests.key(name, of: function.account, region: function.region), of: function)
        }
    }

    private func key(_ id: String, of function: FunctionAddress) -> ResourceKey {
        manifests.key("\(function.name)/\(id)", of: function.account, region: function.region)
    }

    /// Each part takes a turn of its own among the changes of all accounts.
    private func write(
        _ bytes: [UInt8],
        at key: ResourceKey,
        completion: @escaping (Result<Void, ResourceError>) -> Void
    ) {
        Array(CodeManifest(size: bytes.count).parts)[...].forEachInTurn(
            { [self] index, next in
                let part = Array(bytes[(index * CodeManifest.partBytes)...].prefix(CodeManifest.partBytes))
                commit([Self.change(ofPart: index, of: key, to: part)], of: key.account, completion: next)
            },
            completion: completion
        )
    }

    private func delete(_ key: ResourceKey, of function: FunctionAddress) {
        guard let manifest = manifests[key], let removal = try? manifests.prepare(nil, at: key),
            held.insert(key).inserted
        else { return }
        commit(manifest.parts.map { Self.change(ofPart: $0, of: key, to: nil) } + [removal], of: key.account) {
            [self] result in
            held.remove(key)
            guard case .failure = result else { return }
            _ = context.clock.schedule(after: Self.retryInterval, for: .account(function.account)) { [weak self] in
                self?.collect(function)
            }
        }
    }

    private static func change(ofPart index: Int, of key: ResourceKey, to value: [UInt8]?) -> PreparedWrite {
        PreparedWrite(change: ConfigurationChange(key: CodeManifest.key(ofPart: index, of: key), value: value)) {}
    }

    private func commit(
        _ writes: [PreparedWrite],
        of account: AccountID,
        completion: @escaping (Result<Void, ResourceError>) -> Void
    ) {
        let storage = context.resourceStorage
        storage.changes.run(for: account.number) { end in
            storage.commit(writes, of: account) { result in end { completion(result) } }
        }
    }
}
