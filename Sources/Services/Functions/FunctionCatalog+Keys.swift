import Delivery
import Encryption
import EventModel
import KeyManagement
import Queues
import Router
import RuleCatalog
import SansIO
import Scheduler
import ServiceKit
import StorePorts

extension EventRouter {
    /// The keys of the buses and schedules whose events reach a function of their account: as a target, or as the destination of
    /// such a function.
    package func sourceKeys(reaching function: FunctionAddress) -> [SourceKey] {
        let state: CatalogState = catalog.state
        var found: [SourceKey] = []
        var reaches: [FunctionAddress: Bool] = [:]
        for number in state.index.revisions(of: function.account).sorted() {
            guard let revision = state.revision(number),
                revision.target.arn.utf8.dropFirst(4).drop(while: { $0 != UInt8(ascii: ":") }).starts(
                    with: ":lambda:".utf8
                ),
                let key = SourceKey(of: revision, in: keys), !found.contains(key),
                let first = ARN(revision.target.arn).flatMap(FunctionReference.init)?.function
            else { continue }
            let isReached: Bool = reaches[first] ?? state.leads(from: first, to: function)
            reaches[first] = isReached
            if isReached { found.append(key) }
        }
        guard hasStoredResults(function) else { return found }
        return found + busKeys(of: function.account).filter { !found.contains($0) }
    }

    /// The same for the stored schedules, which have a target revision only once they have run.
    package func scheduleKeys(reaching function: FunctionAddress, completion: @escaping StoreCompletion<[SourceKey]>) {
        guard schedules.count(of: function.account) > 0, !keys.keys.keys(of: function.account).isEmpty else {
            return completion(.success([]))
        }
        var found: [SourceKey] = []
        schedules.visit(function.account) { [catalog] address, schedule in
            guard let key = schedule.boundKey, let target = schedule.members["Target"]?.object?["Arn"]?.string,
                let first = ARN(target).flatMap(FunctionReference.init)?.function, first.account == function.account,
                catalog.state.leads(from: first, to: function)
            else { return }
            found.append(SourceKey(key, of: address.arn))
        } completion: { result in
            completion(result.map { found })
        }
    }

    /// Results that wait or are kept go to the destination of that time, and may be of a bus that no longer feeds the function.
    private func hasStoredResults(_ function: FunctionAddress) -> Bool {
        let kept: QueueKey = QueueKey(
            keeping: .function(function.name),
            region: function.region,
            account: function.account
        )
        let results: [UInt64] = [ResultKind.success, .failure, .deadLetter].compactMap {
            catalog.state.functions[function]?.targetKey($0.rawValue)
        }
        return (queues.size(of: kept)?.count ?? 0) > 0 || results.contains { !targets.delivery.isDrained($0) }
    }

    private func busKeys(of account: AccountID) -> [SourceKey] {
        let classic: [SourceKey] = catalog.state.storedBuses(of: account).compactMap { bus in
            keys.key(of: bus.keyed).map { SourceKey($0, of: bus.arn) }
        }
        let retained: [SourceKey] = keys.keys.keys(of: account).flatMap { key in
            keyRing.resources(boundTo: key.kmsARN).compactMap(keys.serviceARN)
                .filter { RetainedBusARN($0) != nil }.map { SourceKey(key.kmsARN, of: $0) }
        }
        return classic + retained
    }
}

extension CatalogState {
    /// Whether a function is another one, or its results reach that through functions of their account.
    fileprivate func leads(from first: FunctionAddress, to last: FunctionAddress) -> Bool {
        var seen: Set<FunctionAddress> = [first]
        var open: [FunctionAddress] = [first]
        while let function = open.popLast() {
            for config in (functions[function]?.deployment?.invokeConfigs ?? [:]).values {
                for case let text? in [config.onSuccess, config.onFailure] {
                    guard let next = ARN(text).flatMap(FunctionReference.init)?.function, next.account == first.account,
                        seen.insert(next).inserted
                    else { continue }
                    open.append(next)
                }
            }
        }
        return seen.contains(last)
    }
}
