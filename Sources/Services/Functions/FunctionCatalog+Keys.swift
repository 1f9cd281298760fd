import EventModel
import KeyManagement
import Router
import RuleCatalog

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
        return found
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
