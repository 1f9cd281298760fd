import EventModel
import ServiceKit
import StorePorts

/// Says that an account wants no letters to be kept, in any region.
struct KeepOptOut: ResourceRecord {
    static let kind: ResourceKey.Kind = ResourceKey.Kind("keep-opt-out")
    static let restoration: Restoration = .goesBack
    static let pluralName: String = "opt-outs from kept letters"

    init() {}
    init?(_ object: JSONObject) {}

    var object: JSONObject { [:] }
}

extension KeptLetters {
    package func hasOptedOut(_ account: AccountID) -> Bool { optOuts[optOutKey(of: account)] != nil }

    /// Stores an account's choice. The letters that it already has stay until they expire or are purged.
    package func setOptOut(
        _ isOptedOut: Bool,
        of account: AccountID,
        completion: @escaping (Result<Void, ResourceError>) -> Void
    ) {
        let finish: (Result<KeepOptOut, ResourceError>) -> Void = { result in
            if case .failure(.notFound) = result { return completion(.success(())) }
            completion(result.map { _ in })
        }
        guard isOptedOut else { return optOuts.delete(optOutKey(of: account), completion: finish) }
        optOuts.put(
            optOutKey(of: account),
            usesReserve: true,
            { _ throws(ResourceError) in KeepOptOut() },
            completion: finish
        )
    }

    private func optOutKey(of account: AccountID) -> ResourceKey { optOuts.key("all", of: account) }
}
