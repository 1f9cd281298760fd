import EventModel
import Router
import ServiceKit
import StorePorts

/// PutPartnerEvents on the partner's side: routes each entry to the customer of its source.
package struct PartnerEvents {
    package static let maximumEntries: Int = 20
    /// The size of entries at which a request is divided. Escapes can make its body six times as long.
    private static let requestBytes: Int = 256 << 10

    let registry: PartnerRegistry
    let sources: PartnerSources
    let link: CustomerLink

    /// Completes with a result for each entry, or with nil if the `Idempotency-Key` belongs to another request.
    ///
    /// Each customer remembers its own entries. Another request may have other customers, so the partner remembers the key.
    package func put(
        _ entries: [PutEventsEntry],
        by partner: AccountID,
        region: String,
        token: CallToken?,
        completion: @escaping ([PutEventsResult]?) -> Void
    ) {
        guard let token, token.attempt == 0 else {
            return send(entries, partner, region, token, completion: completion)
        }
        switch link.router.callMemory.begin(token, by: partner, in: partner, entries: 1) {
        case .keyReused: completion(nil)
        case .wait(let first):
            first.whenEnded { put(entries, by: partner, region: region, token: token, completion: completion) }
        case .run(let attempt):
            send(entries, partner, region, token) { results in
                if !results.allSatisfy(\.isRefused) { attempt.succeed([0]) }
                completion(results)
                attempt.end()
            }
        }
    }

    /// EventBridge acknowledges and discards the events of a pending source (spec: control §4.11).
    private func result(ofDropped result: PutEventsResult, _ request: PartnerRequest) -> PutEventsResult {
        guard case .accepted(let id) = result, !link.router.isStrict else { return result }
        let text: String =
            "Event source \(request.key.name) is pending: account \(request.offer.customer) has not accepted it, or has "
            + "deactivated it."
        return .refused(code: EntryCode.invalidState, message: text + link.router.advice(onEvent: id))
    }

    /// A customer that is throttled or unreachable fails only its own entries.
    private func send(
        _ entries: [PutEventsEntry],
        _ partner: AccountID,
        _ region: String,
        _ token: CallToken?,
        completion: @escaping ([PutEventsResult]) -> Void
    ) {
        var results = [PutEventsResult?](repeating: nil, count: entries.count)
        var batches: [(request: PartnerRequest, indices: [Int])] = []
        for (index, entry) in entries.enumerated() {
            let key = sources.key(entry.source, of: partner, region: region)
            if let fault = entry.fault {
                results[index] = fault
            } else if let last = batches.lastIndex(where: { $0.request.key == key }),
                batches[last].request.entries.size + entry.size <= Self.requestBytes
            {
                batches[last].request.entries.append(entry)
                batches[last].indices.append(index)
            } else if !registry.account(partner, owns: entry.source) {
                results[index] = .refused(code: EntryCode.notAuthorized, message: "Not authorized for the source.")
            } else if let offer = sources.table[key]?.current {
                let request = PartnerRequest(key: key, offer: offer, entries: [entry], token: token?.part(from: index))
                batches.append((request, [index]))
            } else {
                results[index] = .refused(code: EntryCode.notFound, message: PartnerError.notFound(key.name).message)
            }
        }
        var missing = batches.count
        guard missing > 0 else { return completion(results.compactMap(\.self)) }
        for (request, indices) in batches {
            link.sendEvents(request) { response in
                if case .refused(EntryCode.notFound, _)? = response.results.first { sources.recheck(request.key) }
                for (index, result) in zip(indices, response.results) {
                    results[index] = response.isDropped ? self.result(ofDropped: result, request) : result
                }
                missing -= 1
                if missing == 0 { completion(results.compactMap(\.self)) }
            }
        }
    }
}

/// The error codes of single entries.
package enum EntryCode {
    package static let throttled: String = "ThrottlingException"
    static let notAuthorized: String = "NotAuthorizedForSourceException"
    static let accessDenied: String = "AccessDeniedException"
    static let notFound: String = "ResourceNotFoundException"
    static let invalidState: String = "InvalidStateException"
    static let internalFailure: String = "InternalFailure"

    static func code(of failure: PutEventsFailure) -> String {
        if case .store(let error) = failure, error.code != .full { internalFailure } else { throttled }
    }
}
